package cluster

import (
	"context"
	"math/bits"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rondokv/rondo/cluster/dynamo"
)

const (
	// tickEvery is the shortest time between two ticks.
	tickEvery = 4 * time.Millisecond
	// tickRest is the longest time between two ticks. A standstill shows only in a tick that is late.
	tickRest = 100 * time.Millisecond
)

// ticker gives the partitions their ticks, and watches long steps. It looks only at partitions that have a timer, and rests until a tick is
// needed. So its cost follows the node's work, and not the number of partitions.
//
// No need is lost. Other goroutines first change their state, and then call need. A tick first begins a rest, and then looks at that state.
type ticker struct {
	node  *Node
	armed []atomic.Uint64 // a bit for each partition that may have a timer

	restsUntil atomic.Int64 // a dynamo.Time; 0: the next tick comes as early as it can. Written with mu held

	mu    sync.Mutex
	timer *time.Timer
	last  dynamo.Time // when the latest tick began
}

func (t *ticker) init(n *Node) {
	t.node, t.armed, t.timer = n, make([]atomic.Uint64, (len(n.partitions)+63)/64), time.NewTimer(tickEvery)
}

// arm must be called after the timer of a partition was changed.
func (t *ticker) arm(partition int, at dynamo.Time) {
	if at == 0 {
		return
	}
	if word, bit := &t.armed[partition/64], uint64(1)<<(partition%64); word.Load()&bit == 0 {
		word.Or(bit)
	}
	t.need(at)
}

// need asks for a tick at a time, or as soon after it as tickEvery allows.
func (t *ticker) need(at dynamo.Time) {
	if int64(at) < t.restsUntil.Load() {
		t.shortenRest(at)
	}
}

func (t *ticker) shortenRest(at dynamo.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if int64(at) >= t.restsUntil.Load() {
		return
	}
	if earliest := t.last + dynamo.Time(tickEvery); at <= earliest {
		at = earliest
		t.restsUntil.Store(0)
	} else {
		t.restsUntil.Store(int64(at))
	}
	t.timer.Reset(time.Duration(at - t.node.Time()))
}

func (t *ticker) beginRest(now dynamo.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.last = now
	t.restsUntil.Store(int64(now) + int64(tickRest))
	t.timer.Reset(tickRest)
}

// run ticks until ctx ends. It never waits for a partition or for the disk, because all deadlines of the node depend on it.
func (t *ticker) run(ctx context.Context) {
	n := t.node
	defer t.timer.Stop()
	var batches []stored
	for {
		select {
		case <-ctx.Done():
			return
		case <-t.timer.C:
		}
		if n.alone.Load() {
			n.standstill.ticked.Store(0)
			if !n.rest(ctx) {
				return
			}
		}
		now := n.Time()
		t.beginRest(now)
		n.wake(now)
		n.standstill.ticked.Store(int64(now))
		n.busyNodes.tick(now)
		n.inbox.tick(now)
		for i := range t.armed {
			for word := t.armed[i].Load(); word != 0; word &= word - 1 {
				batches = t.tick(&n.partitions[i*64+bits.TrailingZeros64(word)], now, batches)
			}
		}
		n.commitWaiters.hand(batches)
		clear(batches)
		batches = batches[:0]
	}
}

// tick steps a partition if its timer is due, and appends the batches that it stores.
func (t *ticker) tick(p *partition, now dynamo.Time, batches []stored) []stored {
	switch at := dynamo.Time(p.timer.Load()); {
	case at == 0:
		t.armed[p.number/64].And(^(uint64(1) << (p.number % 64)))
	case at > now:
	case p.mu.TryLock():
		batches = p.stepLocked(now, batches, p.core.Tick)
		p.mu.Unlock()
	default:
		p.whenFree(&p.ticking, func() []stored { return p.stepLocked(t.node.Time(), nil, p.core.Tick) })
	}
	t.arm(p.number, dynamo.Time(p.timer.Load())) // also for a timer that was set just before the bit was cleared
	return batches
}
