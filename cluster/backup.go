package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/operation/recovery"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/view"
	"github.com/rondokv/rondo/cluster/view/ask"
	"github.com/rondokv/rondo/datatype/object"
)

// quietPoll is how often a pause looks at the registers.
const quietPoll = 2 * time.Millisecond

// pauseSet is the pauses of a node, as of a backup and an export. The partitions are paused until the last one ends.
type pauseSet struct {
	mu   sync.Mutex // held while the partitions learn of a change
	open []*Pause

	fence Fence // the pause of a restore, which refuses writes instead of delaying them
}

// Pause keeps a node from writing at QUORUM and above, for a backup or a snapshot: see dynamo.Partition.Pause. One goroutine uses it.
type Pause struct {
	view          *view.View
	partitions    *partitionTable // pointers keep Pause comparable, as it was released
	commitWaiters *commitWaiters
	all           *pauseSet

	lease     time.Duration
	until     timing.Time
	recovered uint64 // at Copying
	closed    int    // how many partitions the pause has left out
}

// PauseTransactions begins a pause. It ends by itself after the lease.
func (n *Node) PauseTransactions(lease time.Duration) *Pause {
	ps := &Pause{view: n.view, partitions: &n.partitions, commitWaiters: &n.commitWaiters, all: &n.pauses, lease: lease}
	ps.all.mu.Lock()
	defer ps.all.mu.Unlock()
	ps.until = n.Time() + timing.Time(lease)
	ps.all.open = append(ps.all.open, ps)
	ps.closed = n.partitions.closed()
	ps.step(func(core *dynamo.Partition, now timing.Time) { core.Pause(now, ps.until) })
	return ps
}

func (ps *Pause) step(do func(*dynamo.Partition, timing.Time)) {
	ps.partitions.eachLocked(func(p *partition) {
		ps.commitWaiters.hand(p.stepLocked(ps.view.Time(), nil, func(now timing.Time) { do(p.core, now) }))
	})
}

// AwaitQuiet waits until each partition of the node has been quiet once. REQUIRES: all nodes are paused.
func (ps *Pause) AwaitQuiet(ctx context.Context) error {
	quiet := make([]bool, len(*ps.partitions))
	poll := time.NewTicker(quietPoll)
	defer poll.Stop()
	for {
		open := 0
		ps.partitions.eachLocked(func(p *partition) {
			quiet[p.number] = quiet[p.number] || p.core.Quiet()
			open += one(!quiet[p.number])
		})
		switch {
		case open == 0:
			return nil
		case ps.view.Time() >= ps.until:
			return fmt.Errorf("%d partitions still had open transactions after %v", open, ps.lease)
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-poll.C:
		}
	}
}

// Copying is called just before the node's rows are copied.
func (ps *Pause) Copying() { ps.recovered = ps.countRecovered() }

func (ps *Pause) countRecovered() (sum uint64) {
	ps.partitions.eachLocked(func(p *partition) { sum += p.core.Recovered() })
	return sum
}

// Kept returns nil if the pause has held until now. REQUIRES: Copying.
func (ps *Pause) Kept() error {
	switch {
	case ps.partitions.closed() != ps.closed:
		return errors.New("a partition has opened during the pause: try again")
	case ps.countRecovered() != ps.recovered:
		return errors.New("a transaction of a former primary was committed during the copy")
	case ps.view.Time() >= ps.until:
		return fmt.Errorf("the nodes took more than %v to begin their copies", ps.lease)
	}
	return nil
}

// End lets writes go on, unless the node has another pause.
func (ps *Pause) End() {
	ps.all.mu.Lock()
	defer ps.all.mu.Unlock()
	ps.all.open = slices.DeleteFunc(ps.all.open, func(other *Pause) bool { return other == ps || other.until <= ps.view.Time() })
	if len(ps.all.open) == 0 {
		ps.step((*dynamo.Partition).Unpause)
	}
}

// barrierOp settles the earlier transactions of the partition of its slot.
type barrierOp struct{}

var _ request.Op = barrierOp{}

// barrierBody is a forwarded barrier. No flush has this database.
const barrierBody = "\x00\xff"

func (o barrierOp) Needs() request.Needs                             { return request.Needs{Barrier: true, Forward: o} }
func (barrierOp) Outcome() request.Outcome                           { return request.Outcome{} }
func (barrierOp) Reads() object.ReadSet                              { return object.ReadSet{} }
func (barrierOp) Eval(*object.Input, *object.View, *object.Mutation) {}
func (barrierOp) AppendBody(dst []byte) []byte                       { return append(dst, barrierBody...) }
func (barrierOp) AppendReply(dst []byte) []byte                      { return dst }
func (barrierOp) TakeReply([]byte)                                   {}

// newBarrier returns the call of a barrier.
func newBarrier(slot object.Slot) *Call {
	return &Call{Request: request.Request{Op: barrierOp{}, Slot: slot, ReadLevel: quorum.Choice{Level: quorum.Linear}}}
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
				_, unavailable := errors.AsType[*quorum.UnavailableError](c.Err)
				switch {
				case c.Err == nil:
				case try < barrierTries:
					window = append(window, c.Slot)
				case unavailable && !recovery.Transient(c.Err):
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
		calls[i].Deadline = n.Time() + max(n.timeout, timing.Time(ask.Timeout))
		n.Start(calls[i])
	}
	n.Finish(calls)
	return calls
}

// OldestEntry returns the stamp of the oldest open transaction in the partition of a slot; 0 if none is known.
func (n *Node) OldestEntry(slot object.Slot) object.HLC {
	p := n.partitions.of(slot)
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.core.OldestEntry()
}

// AppliedBefore returns a time before which this node has stored all writes that it has stamped or voted for, unless they were aborted.
// It is 0 while a register is unreadable.
func (n *Node) AppliedBefore() object.HLC {
	before := n.clock.Read()
	n.partitions.everyLocked(func(p *partition) {
		if !p.open.Load() || p.core.RegisterLost() {
			before = 0
		} else if oldest := p.core.OldestEntry(); oldest != 0 {
			before = min(before, oldest)
		}
	})
	return before
}
