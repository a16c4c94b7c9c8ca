package executor

import (
	"math"

	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/server/topology"
)

// writtenPartitions are the partitions that a connection has written since its last WAITAOF.
type writtenPartitions struct {
	bits  []uint64 // by partition
	width int      // slots of a partition
	epoch uint64   // before the first of the writes; 0: any member may have them
	open  bool     // false: the next write starts a new set
}

func (w *writtenPartitions) add(t *topology.Topology, slot object.Slot) {
	if !w.open {
		w.bits = append(w.bits[:0], make([]uint64, (t.Partitions()+63)/64)...)
		w.width, w.epoch, w.open = object.SlotCount/t.Partitions(), t.Epoch, true
	}
	p := int(slot) / w.width
	w.bits[p/64] |= 1 << (p % 64)
}

// addAnyMember records that the last added write may depend on a node that is no replica of its partition.
func (w *writtenPartitions) addAnyMember() { w.epoch = 0 }

// LogFlush records a flush at the connection's level, which may have written every partition.
func (x *Executor) LogFlush(succeeded bool) {
	if x.Topology.Standalone() {
		return
	}
	x.writes.begin(x.Since)
	w, held := &x.writes.partitions, anywhere(0)
	if succeeded {
		held.All = math.MaxInt
	}
	for slot := 0; slot < object.SlotCount; slot += w.width {
		w.add(x.Topology, object.Slot(slot))
		held = held.and(holdersAt(x.Topology, x.Levels.Current().Write, object.Slot(slot)))
	}
	x.writes.add(0, nil, held, false)
}

// TakeWritten returns one slot of each partition that the connection has written since the last call, and the epoch before these writes.
// The epoch is 0 if a write may depend on any member. Without such writes it repeats its last result.
func (x *Executor) TakeWritten() (slots []object.Slot, epoch uint64) {
	w := &x.writes.partitions
	for p := range 64 * len(w.bits) {
		if w.bits[p/64]&(1<<(p%64)) != 0 {
			slots = append(slots, object.Slot(p*w.width))
		}
	}
	w.open = false
	return slots, w.epoch
}
