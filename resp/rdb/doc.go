// Package rdb reads and writes RDB files, and values in the format of Redis's DUMP. It is pure.
//
// Decode reads every encoding that Redis 5 to 8.12 and Valkey 7 to 9.2 write for strings, lists, sets, sorted sets, hashes and streams.
// It also reads JSON documents, and the Bloom filters of Rondo (module.go).
// The other types of these servers, which include sets whose members have TTLs, can only be skipped (skip.go).
// A later version is read too, up to the first unknown type or opcode.
// Value.AppendPayload writes the oldest encoding that can hold the value, so that the most servers accept it.
//
// The input comes from clients, so the package must never panic, and never allocate by a length that the payload only claims.
// So Decode reads twice: the first pass checks and measures the value and keeps none of it, and the second builds it.
// Only the text of a CBOR document is measured while it is built.
//
// File and Parts run the same decoder in one pass, and return a large value in parts. Their memory is that of one part, one element and the
// packed structure around it. They cannot see that an element is in two parts. file.go has the bytes of a file.
//
// # Bytes
//
//	payload = type u8 | value | version u16 | CRC-64 of all before it      fixed numbers are little-endian unless marked be
//	length  = 00 and 6 bits | 01 and 14 bits be | 0x80 u32 be | 0x81 u64 be
//	string  = length | bytes
//	        = 0xc0 i8 | 0xc1 i16 | 0xc2 i32                                the integer in decimal
//	        = 0xc3 | length compressed | length | LZF
//
// The constants of the types say what follows each type byte. packed.go has the ziplist, the listpack and the intset, and stream.go the stream.
//
// Except for hash templates, modules, the additions of Redis 8.12 and Valkey 9.2, and the hashes of release candidates, the layouts were taken from payloads of running servers, which testdata keeps.
// The page "RDB dump data format" in the wiki of
// github.com/leonchen83/redis-replicator describes the format up to version 10.
package rdb
