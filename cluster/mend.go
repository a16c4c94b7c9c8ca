package cluster

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/cluster/hlc"
)

const (
	// mendRest is how long the mender sleeps while all that it looks after waits for something.
	mendRest = 10 * time.Millisecond
	// mendShare: it works for one part of its time, and rests for so many. Clients come first.
	mendShare = 4
	// maxRounds bounds the rounds that a node conducts at once. Most of their time they wait.
	maxRounds = 128
	// roundsTogether: so many partitions are looked at each time.
	roundsTogether = 16
	// purgeInterval is how often a standalone node looks for the rows of flushed databases.
	purgeInterval = time.Second
)

// mender brings replicas level and lets them forget what is dead: it begins the rounds of the partitions whose primary this node is, each once an
// interval, and does the node's part in the rounds of others.
type mender struct {
	interval time.Duration // 0: it begins none by itself
	wake     chan struct{}

	mu     sync.Mutex
	active []int // partitions that have something to copy or to remove
	asked  []int // partitions of which a round was asked for, in order
	begun  []int // those of them of which it has begun
}

func newMender(interval time.Duration) mender {
	return mender{interval: interval, wake: make(chan struct{}, 1)}
}

// add lets the mender look after a partition.
func (m *mender) add(partition int) {
	m.mu.Lock()
	m.active = append(m.active, partition)
	m.mu.Unlock()
	poke(m.wake)
}

// Repair asks for a round of each of some partitions now, as far as this node is their primary. It returns of how many. A standalone
// node has no replicas to compare, and begins none.
func (n *Node) Repair(partitions []int) (count int) {
	if n.alone.Load() {
		return 0
	}
	m := &n.mender
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, i := range partitions {
		if i < 0 || i >= len(n.partitions) || !n.isPrimary(n.firstSlot(i)) {
			continue
		}
		if count++; !slices.Contains(m.asked, i) {
			m.asked = append(m.asked, i)
		}
	}
	poke(m.wake)
	return count
}

// RepairsLeft returns how many of the rounds that were asked for have not ended yet.
func (n *Node) RepairsLeft() int {
	n.mender.mu.Lock()
	defer n.mender.mu.Unlock()
	return len(n.mender.asked) + len(n.mender.begun)
}

// rota is when the rounds of this node's partitions are due; used by the mender's goroutine only.
type rota struct {
	next    int         // the partition that is looked at next
	due     time.Time   // when
	begun   []time.Time // by partition: its last round
	running []int
	purged  time.Time // when a standalone node has last looked for flushed rows
}

// mend is the mender's goroutine.
func (n *Node) mend(ctx context.Context) {
	if n.mender.interval > 0 {
		n.run(func() { runCatchUp(ctx, n) })
	}
	r := rota{begun: make([]time.Time, len(n.partitions)), due: time.Now()}
	pace := bucket{rate: float64(n.rate)}
	t := time.NewTimer(0)
	defer t.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-n.mender.wake:
		case <-t.C:
		}
		began := time.Now()
		rest := n.beginRounds(&r, began)
		if wait := pace.wait(began); wait > 0 {
			t.Reset(min(wait, rest))
			continue
		}
		busy, bytes := n.mendSome(ctx)
		pace.take(bytes)
		if busy {
			rest = max(time.Since(began)*mendShare, time.Millisecond)
		} else if len(r.running) > 0 || n.mender.some() {
			rest = min(rest, mendRest)
		}
		t.Reset(rest)
	}
}

// cancel drops the requests for rounds.
func (m *mender) cancel() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.asked, m.begun = nil, nil
}

func (m *mender) some() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return len(m.active) > 0
}

// mendSome takes each partition that has something to do one step further. busy reports whether any had; bytes is what was copied.
func (n *Node) mendSome(ctx context.Context) (busy bool, bytes uint64) {
	m := &n.mender
	m.mu.Lock()
	active := slices.Clone(m.active)
	m.mu.Unlock()
	var unsynced []int
	for _, i := range active {
		if ctx.Err() != nil {
			return false, bytes
		}
		p := &n.partitions[i]
		var batches []stored
		p.mu.Lock()
		s := p.core.Transfer()
		switch {
		case !p.core.Mends() || p.alone && s.Role != dynamo.TransferForget: // there is no other replica to copy from
			p.mends = false
			m.mu.Lock()
			m.active = slices.DeleteFunc(m.active, func(a int) bool { return a == i })
			m.mu.Unlock()
		case s.Unsynced:
			unsynced = append(unsynced, i)
		case !s.Busy:
			p.present = n.clock.Physical()
			now := n.Time()
			p.moveLocked(now)
			batches = p.readyLocked(now, nil)
			if after := p.core.Transfer(); after.Bytes > s.Bytes {
				bytes += after.Bytes - s.Bytes
			}
			busy = true
		}
		p.mu.Unlock()
		n.settle(batches, "what a repair has changed is not durable")
	}
	if len(unsynced) > 0 {
		n.synced(unsynced)
	}
	return busy, bytes
}

// synced makes durable what some partitions have copied.
func (n *Node) synced(partitions []int) {
	if err := n.store.Sync(); err != nil {
		n.log.Warn("replicas are not level yet", "reason", err)
		return
	}
	for _, i := range partitions {
		p := &n.partitions[i]
		p.mu.Lock()
		p.present = n.clock.Physical()
		now := n.Time()
		p.core.Synced(now)
		batches := p.readyLocked(now, nil)
		p.mu.Unlock()
		n.settle(batches, "what a repair has changed is not durable")
	}
}

// beginRounds begins the rounds that are due, and returns how long until the next one is.
func (n *Node) beginRounds(r *rota, now time.Time) time.Duration {
	r.running = slices.DeleteFunc(r.running, func(i int) bool {
		p := &n.partitions[i]
		p.mu.Lock()
		defer p.mu.Unlock()
		return !p.core.Round()
	})
	m := &n.mender
	if n.alone.Load() { // it needs no round to purge
		m.cancel() // the ring may have shrunk while repairs were waiting
		if now.Sub(r.purged) >= purgeInterval {
			r.purged = now
			for i := range n.partitions {
				n.partitions[i].beginPurge()
			}
		}
		return purgeInterval
	}
	m.mu.Lock()
	m.begun = slices.DeleteFunc(m.begun, func(i int) bool { return !slices.Contains(r.running, i) })
	m.mu.Unlock()
	for len(r.running) < maxRounds {
		m.mu.Lock()
		if len(m.asked) == 0 {
			m.mu.Unlock()
			break
		}
		i := m.asked[0]
		m.asked, m.begun = m.asked[1:], append(m.begun, i)
		m.mu.Unlock()
		n.beginRound(r, i, now)
	}
	if m.interval <= 0 {
		return time.Second
	}
	if now.Before(r.due) {
		return r.due.Sub(now)
	}
	gap := m.interval / time.Duration(len(n.partitions))
	now = now.Add(gap * time.Duration(roundsTogether)) // those that are due soon begin now, too: an idle clock wakes less often
	for looked := 0; !now.Before(r.due) && looked < len(n.partitions) && len(r.running) < maxRounds; looked++ {
		i := r.next
		r.next, r.due = (i+1)%len(n.partitions), r.due.Add(gap)
		if now.Sub(r.begun[i]) >= m.interval/2 && n.isPrimary(n.firstSlot(i)) {
			n.beginRound(r, i, now)
		}
		if n.cached {
			n.partitions[i].beginPurge()
		}
	}
	if r.due.Before(now) {
		r.due = now // it cannot keep up
	}
	return max(r.due.Sub(now), time.Millisecond)
}

// beginPurge begins a purge that needs no round, if one is due.
func (p *partition) beginPurge() {
	if p.unreadable != nil {
		return
	}
	p.mu.Lock()
	p.present = p.node.clock.Physical()
	p.core.BeginPurge()
	batches := p.readyLocked(p.node.Time(), nil)
	p.scheduleRepairLocked()
	p.mu.Unlock()
	p.node.settle(batches, "dead rows are not purged")
}

func (n *Node) beginRound(r *rota, i int, at time.Time) {
	p := &n.partitions[i]
	if p.unreadable != nil || slices.Contains(r.running, i) {
		return
	}
	if !n.clock.HasRoom(n.clock.Physical()) { // a round has a time, which no clock may fall behind
		if err := n.clock.MakeRoom(hlc.Margin); err != nil {
			n.log.Warn("a repair has not begun", "reason", err)
			return
		}
	}
	p.mu.Lock()
	p.present = n.clock.Physical()
	now := n.Time()
	p.core.BeginRound(now)
	batches := p.readyLocked(now, nil)
	if p.core.Round() {
		r.running = append(r.running, i)
		r.begun[i] = at
	}
	p.mu.Unlock()
	n.settle(batches, "a repair has not begun")
}
