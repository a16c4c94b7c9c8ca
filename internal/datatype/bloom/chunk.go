package bloom

import (
	"strconv"

	"github.com/rondokv/rondo/engine/object"
)

// FirstChunk is the iterator that comes with the first chunk, which has all layers and no block. Each later chunk has one layer and
// some of its blocks. An iterator names the next block: FirstChunk + (the place of its layer << 32 | its index). It is exact in a double.
const FirstChunk = 1

// chunkBlocks is the most blocks in a chunk.
const chunkBlocks = 1024

// Chunk is BF.SCANDUMP: it returns the chunk at an iterator and the next iterator. A scan begins and ends with the iterator 0.
// scan returns the live rows of a run. REQUIRES: iterator is not negative.
func Chunk(layers []Layer, iterator int64, scan func(object.Run) []Row) (next int64, chunk []byte) {
	if iterator == 0 {
		rows := make([]Row, len(layers))
		for i := range layers {
			rows[i] = layers[i].row()
		}
		return FirstChunk, AppendDump(nil, rows)
	}
	place, index := (iterator-FirstChunk)>>32, uint32(iterator-FirstChunk)
	if place >= int64(len(layers)) {
		return 0, nil
	}
	l := &layers[place]
	blocks := scan(object.Run{From: l.appendBlockSub(nil, index), To: l.appendBlockSub(nil, l.Blocks), Most: chunkBlocks})
	next = (place + 1) << 32
	if len(blocks) == chunkBlocks {
		next = place<<32 + int64(blockNameOf(blocks[len(blocks)-1].Sub).index) + 1
	}
	return FirstChunk + next, AppendDump(nil, append([]Row{l.row()}, blocks...))
}

func (l *Layer) row() Row { return Row{Sub: l.sub, Value: strconv.AppendInt(nil, l.Count, 10)} }
