// Package ledger records which keys of the target belong to one import, so that several sources can be merged.
//
// An import claims a key before it writes the key, and releases it when the key is gone. It can claim only a key that the target lacks.
// A claim is durable before the write is sent, so after a crash the ledger still has every key that the import has written.
//
// The ledger is a Pebble database, and its memory does not grow with the keys. An entry has no value:
//
//	entry = the target's database, u32 big-endian | the key's name
package ledger
