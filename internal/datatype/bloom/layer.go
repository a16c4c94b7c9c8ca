package bloom

import (
	"encoding/binary"
	"math"

	"github.com/zeebo/xxh3"

	"github.com/rondokv/rondo/engine/object"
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
