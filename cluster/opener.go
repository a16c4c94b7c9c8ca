package cluster

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/rondokv/rondo/internal/stdx"
)

const (
	// reopenPause is the shortest pause between two tries to open the closed partitions, and slowestReopen the longest.
	reopenPause, slowestReopen = 250 * time.Millisecond, 30 * time.Second
	// reopenRest lengthens the pause by a multiple of the time that a try has taken.
	reopenRest = 20
)

// openError says why a partition did not open.
type openError struct {
	partition int
	cause     error
}

func (e *openError) Error() string { return fmt.Sprintf("open partition %d: %v", e.partition, e.cause) }
func (e *openError) Unwrap() error { return e.cause }

// ClosedPartitions returns how many partitions the node does not serve, because it cannot read their state. The number never rises.
func (n *Node) ClosedPartitions() int { return n.partitions.closed() }

// opener opens the partitions, and retries the partitions whose state cannot be read, as in an outage of the tier.
type opener struct {
	healer *healer
	log    *slog.Logger
	closed []*partition // belongs to run once the node runs

	// flushing is shared by flushes that write the rows of closed partitions without their mutexes. It is taken before any of those.
	flushing sync.RWMutex
}

// openAll makes the first try, before the node runs.
func (o *opener) openAll(all partitionTable) {
	for i := range all {
		p := &all[i]
		p.mu.Lock()
		if err := o.openLocked(p); err != nil {
			p.unreadable, o.closed = &openError{i, err}, append(o.closed, p)
		}
		p.mu.Unlock()
	}
	if len(o.closed) > 0 {
		o.log.Error("a partition is not served", "partitions", len(o.closed), "error", o.closed[0].unreadable,
			"next", "the node keeps trying. If a file is damaged, stop the node and replace it")
	}
}

func (o *opener) openLocked(p *partition) error {
	p.present = p.node.clock.Physical()
	err := p.core.Open()
	if err != nil && !p.dark && p.darken(err) {
		err = p.core.Open()
	}
	p.open.Store(err == nil)
	return err
}

// run returns when all partitions are open, or ctx ends.
func (o *opener) run(ctx context.Context) {
	for pause := reopenPause; len(o.closed) > 0; {
		if stdx.Sleep(ctx, pause) != nil {
			return
		}
		began := time.Now()
		o.closed = slices.DeleteFunc(o.closed, func(p *partition) bool { return ctx.Err() == nil && o.retry(p) })
		pause = min(reopenPause+reopenRest*time.Since(began), slowestReopen)
		if len(o.closed) == 0 {
			o.log.Info("all partitions are served again")
		}
	}
}

// retry reports whether the partition has opened. It then does the work that the start has done for the other partitions.
func (o *opener) retry(p *partition) bool {
	o.flushing.Lock()
	defer o.flushing.Unlock()
	p.mu.Lock()
	defer p.mu.Unlock()
	if err := o.openLocked(p); err != nil {
		return false
	}
	n := p.node
	o.healer.loseAgainLocked(p, n.scrubber.Found)
	n.commitWaiters.hand(p.stepLocked(n.Time(), nil, p.core.Tick))
	n.mover.Rescan()
	return true
}
