// Package causal turns the context of a key's siblings into the text that clients get from GETCTX, and reads that text back.
//
// A write removes every value that its context covers, even a value that is written later. So a context that this cluster did not make
// for this key must never be accepted. The text is base64url, without padding, of these bytes:
//
//	context = version u8 (1) | dot ... | seal, 16 bytes
//	dot     = hlc u64 | node uvarint | incarnation uvarint | seq uvarint     sorted by actor, which is the first three fields
//	seal    = HMAC-SHA-256(sealing key, db u8 | name length u64 | name | version | dot ...), its first 16 bytes
//
// Integers of fixed size are big-endian. The sealing key is the SHA-256 of "rondo context" and the cluster's secret. Every context has
// exactly one text. The seal hides nothing, and a context does not expire.
package causal
