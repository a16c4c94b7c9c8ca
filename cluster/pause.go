package cluster

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/cluster/internal/view"
)

// quietPoll is how often a pause looks at the registers.
const quietPoll = 2 * time.Millisecond

// Pause keeps the transactions of a node from writing, for a backup: see dynamo.Partition.Pause. A node has one Pause at a time, and one
// goroutine uses it.
type Pause struct {
	view          *view.View
	partitions    *partitionTable // pointers keep Pause comparable, as it was released
	commitWaiters *commitWaiters

	lease     time.Duration
	until     dynamo.Time
	recovered uint64 // at Copying
	closed    int    // how many partitions the pause has left out
}

// PauseTransactions begins a pause. It ends by itself after the lease.
func (n *Node) PauseTransactions(lease time.Duration) *Pause {
	ps := &Pause{view: n.view, partitions: &n.partitions, commitWaiters: &n.commitWaiters, lease: lease, until: n.Time() + dynamo.Time(lease)}
	ps.closed = n.partitions.closed()
	ps.step(func(core *dynamo.Partition, now dynamo.Time) { core.Pause(now, ps.until) })
	return ps
}

func (ps *Pause) step(do func(*dynamo.Partition, dynamo.Time)) {
	ps.partitions.eachLocked(func(p *partition) {
		ps.commitWaiters.hand(p.stepLocked(ps.view.Time(), nil, func(now dynamo.Time) { do(p.core, now) }))
	})
}

// AwaitQuiet waits until each register of the node has been empty once. REQUIRES: all nodes are paused.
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
		return errors.New("a partition has opened during the pause: make another backup")
	case ps.countRecovered() != ps.recovered:
		return errors.New("a transaction of a former primary was committed during the copy")
	case ps.view.Time() >= ps.until:
		return fmt.Errorf("the nodes took more than %v to begin their copies", ps.lease)
	}
	return nil
}

// End lets transactions go on.
func (ps *Pause) End() { ps.step((*dynamo.Partition).Unpause) }
