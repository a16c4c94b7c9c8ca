package cluster

import (
	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/engine/object"
)

// barrierOp settles the earlier transactions of the partition of its slot.
type barrierOp struct{}

var _ dynamo.Barrier = barrierOp{}

// barrierBody is a forwarded barrier. No flush has this database.
const barrierBody = "\x00\xff"

func (barrierOp) IsBarrier()                                         {}
func (barrierOp) Reads() object.ReadSet                              { return object.ReadSet{} }
func (barrierOp) Eval(*object.Input, *object.View, *object.Mutation) {}
func (barrierOp) AppendBody(dst []byte) []byte                       { return append(dst, barrierBody...) }
func (barrierOp) AppendReply(dst []byte) []byte                      { return dst }
func (barrierOp) TakeReply([]byte)                                   {}

// newBarrier returns the call of a barrier.
func newBarrier(slot object.Slot) *Call {
	return &Call{Request: dynamo.Request{Op: barrierOp{}, Slot: slot, ReadLevel: Level{Level: LevelLinear}}}
}
