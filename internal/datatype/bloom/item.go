package bloom

import (
	"iter"
	"math/bits"
	"math/rand/v2"

	"github.com/zeebo/xxh3"
)

const (
	bitNumberLen = 11 // in bits
	blockBits    = 1 << bitNumberLen
	// BlockBytes is the length of a block's value.
	BlockBytes = blockBits / 8
)

// item is the hash of an item. Stored filters depend on everything that is derived from it here.
type item xxh3.Uint128

func hashItem(b []byte) item { return item(xxh3.Hash128(b)) }

// blockAt returns the index of an item's block, from the high half of its hash. It keeps the order of these halves.
func blockAt(high uint64, blocks uint32) uint32 {
	index, _ := bits.Mul64(high, uint64(blocks))
	return uint32(index)
}

// bits yields the item's first n bits within a block, each as the index of a byte and a mask. The bits are independent of each other.
// Double hashing would give only 2^22 patterns in a block, which are too few for a low error rate.
func (it item) bits(n uint8) iter.Seq2[uint64, byte] {
	return func(yield func(uint64, byte) bool) {
		source, word := rand.NewPCG(it.Hi, it.Lo), uint64(0)
		for i := range n {
			if i%(64/bitNumberLen) == 0 {
				word = source.Uint64()
			}
			if !yield(word%blockBits/8, 1<<(word%8)) {
				return
			}
			word >>= bitNumberLen
		}
	}
}

func (it item) in(block []byte, hashes uint8) bool {
	if len(block) != BlockBytes {
		return false
	}
	for at, mask := range it.bits(hashes) {
		if block[at]&mask == 0 {
			return false
		}
	}
	return true
}

func (it item) addTo(block []byte, hashes uint8) {
	for at, mask := range it.bits(hashes) {
		block[at] |= mask
	}
}
