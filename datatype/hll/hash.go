package hll

import (
	"encoding/binary"
	"math/bits"
)

// place returns the register of an element, and its rank from 1 to 51.
func place(element []byte) (index int, rank uint8) {
	h := murmur64A(element)
	return int(h % registers), uint8(bits.TrailingZeros64(h>>indexBits|1<<rankBits)) + 1
}

func murmur64A(b []byte) uint64 {
	const seed, multiplier, shift = 0xadc83b19, 0xc6a4a7935bd1e995, 47
	h := seed ^ uint64(len(b))*multiplier
	for ; len(b) >= 8; b = b[8:] {
		k := binary.LittleEndian.Uint64(b) * multiplier
		h = (h ^ (k^k>>shift)*multiplier) * multiplier
	}
	if len(b) > 0 {
		var tail [8]byte
		copy(tail[:], b)
		h = (h ^ binary.LittleEndian.Uint64(tail[:])) * multiplier
	}
	h = (h ^ h>>shift) * multiplier
	return h ^ h>>shift
}
