package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/rondokv/rondo/cluster/ask"
	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/engine/object"
)

// barrierOp settles the earlier transactions of the partition of its slot.
type barrierOp struct{}

var _ Operation = barrierOp{}

// barrierBody is a forwarded barrier. No flush has this database.
const barrierBody = "\x00\xff"

func (o barrierOp) Needs() Needs                                     { return Needs{Barrier: true, Forward: o} }
func (barrierOp) Outcome() Outcome                                   { return Outcome{} }
func (barrierOp) Reads() object.ReadSet                              { return object.ReadSet{} }
func (barrierOp) Eval(*object.Input, *object.View, *object.Mutation) {}
func (barrierOp) AppendBody(dst []byte) []byte                       { return append(dst, barrierBody...) }
func (barrierOp) AppendReply(dst []byte) []byte                      { return dst }
func (barrierOp) TakeReply([]byte)                                   {}

// newBarrier returns the call of a barrier.
func newBarrier(slot object.Slot) *Call {
	return &Call{Request: dynamo.Request{Op: barrierOp{}, Slot: slot, ReadLevel: Level{Level: LevelLinear}}}
}

const (
	// barrierWindow is how many partitions are settled at once, and barrierTries how often a partition is tried.
	barrierWindow = 64
	barrierTries  = 3
)

// SettleTransactions runs a barrier in each partition of which the node is a replica. Afterwards a majority of the replicas has the rows of
// every transaction that was committed before the call.
//
// It passes over the partitions that have no live majority, and returns how many they are.
func (n *Node) SettleTransactions(ctx context.Context) (unreachable int, err error) {
	if n.view.Alone() {
		return 0, nil
	}
	var slots []object.Slot
	for i := range n.partitions {
		if slot := n.partitions.firstSlot(i); slices.Contains(n.Ring().Lookup(ring.Slot(slot)), ring.NodeID(n.id)) {
			slots = append(slots, slot)
		}
	}
	for window := range slices.Chunk(slots, barrierWindow) {
		for try := 1; len(window) > 0; try++ {
			if err := ctx.Err(); err != nil {
				return unreachable, err
			}
			calls := n.runBarriers(window)
			window = nil
			for _, c := range calls {
				_, unavailable := errors.AsType[*UnavailableError](c.Err)
				switch {
				case c.Err == nil:
				case try < barrierTries:
					window = append(window, c.Slot)
				case unavailable && !Transient(c.Err):
					unreachable++
				default:
					return unreachable, fmt.Errorf("settle the transactions of slot %d: %w", c.Slot, c.Err)
				}
			}
		}
	}
	return unreachable, nil
}

// runBarriers runs a barrier at each slot, and returns the finished calls.
func (n *Node) runBarriers(slots []object.Slot) []*Call {
	calls := make([]*Call, len(slots))
	for i, slot := range slots {
		calls[i] = newBarrier(slot)
		calls[i].Deadline = n.Time() + max(n.timeout, dynamo.Time(ask.Timeout))
		n.Start(calls[i])
	}
	n.Finish(calls)
	return calls
}
