package blocksum

import "hash/crc32"

// OfChunk returns the checksum of a chunk in a log or a manifest. b reaches from the chunk's type to its end.
func OfChunk(b []byte) uint32 {
	c := crc32.Checksum(b, crc32.MakeTable(crc32.Castagnoli))
	return (c>>15 | c<<17) + 0xa282ead8
}
