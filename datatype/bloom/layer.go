package bloom

import (
	"encoding/binary"
	"iter"
	"math"
	"math/bits"
	"math/rand/v2"

	"github.com/zeebo/xxh3"

	"github.com/rondokv/rondo/datatype/object"
)

// The limits of a filter.
const (
	MinErrorRate = 1e-20
	MaxCapacity  = 1 << 30 // of one layer
	MaxExpansion = 1 << 15
	MaxLayers    = 1 << 10 // a merge may leave more
)

const (
	layerSubLen = 1 + 8 + 2 + 2 + 4 + 4 + 1 + 8
	blockSubLen = 1 + 8 + 4
)

// Options are the parameters of a filter.
type Options struct {
	ErrorRate float64 // of the whole filter: from MinErrorRate, and below 1
	Capacity  uint32  // of a layer, from 1 to MaxCapacity
	Expansion uint16  // how many times larger the next layer is; 0: the filter does not scale
}

// DefaultOptions returns the options of a filter that BF.ADD creates.
func DefaultOptions() Options { return Options{ErrorRate: 0.01, Capacity: 100, Expansion: 2} }

// Layer is one Bloom filter of a fixed size. Redis calls it a sub-filter.
type Layer struct {
	Options
	Level  uint16 // how often the filter had grown when it got this layer
	Blocks uint32
	Hashes uint8
	Count  int64 // of the items that were added

	sub []byte
	id  uint64 // names the layer in the subs of its blocks

	// What an Access is going to write.
	touched bool
	added   int64
}

// newLayer sizes a layer. Layers of different creators share no rows, so the sides of a split do not overfill each other's new layers.
func newLayer(o Options, level uint16, creator object.NodeID) Layer {
	l := Layer{Options: o, Level: level}
	l.Blocks, l.Hashes = sizeFor(o.Capacity, l.Rate()*margin)
	be := binary.BigEndian
	sub := append(make([]byte, 0, layerSubLen), object.SubBloomLayer)
	sub = be.AppendUint16(be.AppendUint64(sub, ^math.Float64bits(o.ErrorRate)), o.Expansion)
	sub = be.AppendUint32(be.AppendUint16(sub, level), o.Capacity)
	l.sub = be.AppendUint64(append(be.AppendUint32(sub, l.Blocks), l.Hashes), uint64(creator))
	l.id = xxh3.Hash(l.sub)
	return l
}

// parseLayer decodes the row of a layer; false if it is none. It keeps sub.
func parseLayer(sub, value []byte) (Layer, bool) {
	if len(sub) != layerSubLen || sub[0] != object.SubBloomLayer {
		return Layer{}, false
	}
	be := binary.BigEndian
	count, ok := object.ParseCanonical(value)
	o := Options{ErrorRate: math.Float64frombits(^be.Uint64(sub[1:])), Expansion: be.Uint16(sub[9:]), Capacity: be.Uint32(sub[13:])}
	l := Layer{Options: o, Level: be.Uint16(sub[11:]), Blocks: be.Uint32(sub[17:]), Hashes: sub[21], Count: count}
	l.sub, l.id = sub, xxh3.Hash(sub)
	return l, ok && o.valid() && l.Level < MaxLayers && l.Blocks > 0 && l.Hashes > 0 && l.Hashes <= maxHashes
}

func (o Options) valid() bool {
	return o.ErrorRate >= MinErrorRate && o.ErrorRate < 1 && o.Capacity > 0 && o.Capacity <= MaxCapacity && o.Expansion <= MaxExpansion
}

// Bytes returns the length of all blocks of the layer, including the blocks that have no row yet.
func (l *Layer) Bytes() int64 { return int64(l.Blocks) * BlockBytes }

func (l *Layer) appendBlockSub(dst []byte, index uint32) []byte {
	return binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint64(append(dst, object.SubBloomBlock), l.id), index)
}

// blockName is the decoded sub of a block.
type blockName struct {
	layer uint64
	index uint32
}

func blockNameOf(sub []byte) blockName {
	return blockName{binary.BigEndian.Uint64(sub[1:]), binary.BigEndian.Uint32(sub[9:])}
}

// LayerRun returns the run of a filter's layers.
func LayerRun() object.Run {
	bounds := []byte{object.SubBloomLayer, object.SubBloomLayer + 1}
	return object.Run{From: bounds[:1:1], To: bounds[1:]}
}

// AppendLayers appends the layers of a filter. The last layer decides how the filter grows: of the layers with the lowest error rate and
// then the greatest expansion, it has the highest level. REQUIRES: the view has LayerRun.
func AppendLayers(dst []Layer, k *object.KeyState) []Layer {
	run := LayerRun()
	for sub, value := range k.InRun(&run) {
		if l, ok := parseLayer(sub, value); ok {
			dst = append(dst, l)
		}
	}
	return dst
}

const (
	// margin is the part of the error rate that layers are sized for. The rest allows for chance, and for the approximation in blockRate.
	margin = 0.75
	// maxSizedRate is the highest error rate that a filter is sized for.
	maxSizedRate = 0.25
	// maxHashes limits the bits of an item. More bits would fill a block with very few items.
	maxHashes = 40
)

// Rate returns the layer's share of the filter's error rate. The shares of a scaling filter are 1/2, 1/6, 1/12 and so on, and their sum is 1.
func (l *Layer) Rate() float64 {
	rate := min(l.ErrorRate, maxSizedRate)
	if l.Expansion == 0 {
		return rate
	}
	n := float64(l.Level)
	return rate / ((n + 1) * (n + 2))
}

// sizeFor returns how many blocks and hashes keep an error rate with capacity items.
func sizeFor(capacity uint32, rate float64) (blocks uint32, hashes uint8) {
	items, ideal := float64(capacity), -math.Log2(rate)
	k := min(math.Round(ideal), maxHashes)
	if blockRate(items, k) <= rate {
		return 1, uint8(k)
	}
	n := math.Ceil(items * ideal / math.Ln2 / blockBits) // enough if all blocks had the same number of items
	for layerRate(items/n, k) > rate {
		n = math.Ceil(n * 1.02)
	}
	return uint32(n), uint8(k)
}

// blockRate returns the error rate of a block that holds so many items.
func blockRate(items, hashes float64) float64 {
	return math.Pow(-math.Expm1(-items*hashes/blockBits), hashes)
}

// layerRate returns the error rate of a layer with a mean number of items in a block. That number has a Poisson distribution.
func layerRate(mean, hashes float64) (rate float64) {
	share := math.Exp(-mean)
	for items := 1.0; items < mean+12*math.Sqrt(mean)+2*hashes; items++ {
		share *= mean / items
		rate += share * blockRate(items, hashes)
	}
	return rate
}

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
