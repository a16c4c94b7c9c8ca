package blocksum

import (
	"encoding/binary"
	"hash/crc32"
	"math/bits"

	"github.com/cockroachdb/pebble/v2/sstable/block"
)

// Matches reports whether a block is intact. stored is the block with its trailer.
func Matches(sum *block.Checksummer, stored []byte) bool {
	n := len(stored) - block.TrailerLen
	return sum.Checksum(stored[:n], stored[n]) == binary.LittleEndian.Uint32(stored[n+1:])
}

// OfChunk returns the checksum of a chunk in a log or a manifest. b reaches from the chunk's type to its end.
func OfChunk(b []byte) uint32 {
	c := crc32.Checksum(b, crc32.MakeTable(crc32.Castagnoli))
	return (c>>15 | c<<17) + crcDelta
}

// crcDelta is what Pebble adds to a rotated CRC before it stores it.
const crcDelta = 0xa282ead8

// FlippedBit returns the single bit whose flip explains a wrong CRC-32C. stored is the block with its trailer.
//
// A CRC is linear, so the difference of the two sums depends only on the bit's distance from the end. Other damage looks like a flip
// with a probability of the block's bits in 2^32.
func FlippedBit(stored []byte) (at int, mask byte, found bool) {
	n := len(stored) - crc32.Size
	want := bits.RotateLeft32(binary.LittleEndian.Uint32(stored[n:])-crcDelta, 15)
	difference := want ^ crc32.Checksum(stored[:n], crc32.MakeTable(crc32.Castagnoli))
	for bit, effect := 8*n-1, uint32(1); bit >= 0; bit-- {
		effect = effect>>1 ^ (effect&1)*crc32.Castagnoli
		if effect == difference {
			return bit / 8, 1 << (bit % 8), true
		}
	}
	return 0, 0, false
}
