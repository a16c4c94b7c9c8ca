package engine

import (
	"sync/atomic"

	"github.com/rondokv/rondo/engine/internal/layout"
	"github.com/rondokv/rondo/engine/object"
)

// deadBytes is a high estimate of the bytes that writes have replaced or deleted, so that a few writes cause no survey.
// Each write counts as the largest row that was read or written, because a row is usually read before it is replaced.
type deadBytes struct{ largest, total atomic.Int64 }

// saw notes a row's size, with its detached string. A race may lose an update, and the next large row repeats it.
func (d *deadBytes) saw(key, row []byte) { d.sawBytes(key, len(row)+object.PeekDetached(row)) }

func (d *deadBytes) sawBytes(key []byte, rowBytes int) {
	if size := int64(len(key) + rowBytes); size > d.largest.Load() && key[0] == object.SpaceData {
		d.largest.Store(size)
	}
}

// add counts the writes of a batch. Rows that are deleted by range or without a read may have any size.
func (d *deadBytes) add(ws []object.Write) {
	var sum int64
	for i := range ws {
		switch w := &ws[i]; {
		case object.IsSide(w.Key), layout.IsRegister(w.Key):
		case w.End != nil:
			sum += reclaimLeast
		case w.Row == nil:
			sum += max(d.largest.Load(), layout.BlockSize)
		default:
			d.saw(w.Key, w.Row)
			sum += d.largest.Load()
		}
	}
	d.total.Add(sum)
}
