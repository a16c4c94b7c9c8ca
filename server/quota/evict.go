package quota

import (
	"cmp"
	"slices"
	"time"
)

const (
	// A client is stalled if the server has waited for it for stallTime, and it has moved less than stallBytes meanwhile. That outlasts
	// a pause of its garbage collector, and a few lost packets.
	stallTime  = 2 * time.Second
	stallBytes = 64 << 10
	// probeEvery is how often a client is asked for its progress, which takes system calls.
	probeEvery = 250 * time.Millisecond
	// sweepEvery is how long pushes can grow beyond the ceiling.
	sweepEvery = 25 * time.Millisecond
)

// stallWatch finds out whether one client is stalled.
type stallWatch struct {
	probed, moved time.Time // when the client was last asked, and when it last made progress
	bytes         int64     // its count at moved
}

func (w *stallWatch) note(now time.Time, bytes int64, awaited bool) {
	// The count may fall, since a write is counted only when it is complete.
	if !awaited || w.moved.IsZero() || max(bytes-w.bytes, w.bytes-bytes) >= stallBytes {
		w.moved, w.bytes = now, bytes
	}
	w.probed = now
}

func (w *stallWatch) stalled() bool { return w.probed.Sub(w.moved) >= stallTime }

// Run evicts clients until done is closed. From then on no client waits.
func (p *Pool) Run(done <-chan struct{}) {
	defer p.stop()
	var sweep <-chan time.Time
	for {
		select {
		case <-done:
			return
		case <-p.tight:
		case <-sweep:
		}
		p.probe(time.Now())
		victims, tight := p.choose()
		for _, a := range victims {
			a.client.Evict()
		}
		if sweep = nil; tight {
			sweep = time.After(sweepEvery)
		}
	}
}

func (p *Pool) stop() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.stopped = true
	p.settleLocked()
}

// probe asks the holders that are due for their progress.
func (p *Pool) probe(now time.Time) {
	var due []*Account
	p.mu.Lock()
	for _, w := range p.waiters {
		w.account.watch.note(now, 0, false)
	}
	for a := range p.holders {
		if now.Sub(a.watch.probed) >= probeEvery {
			due = append(due, a)
		}
	}
	p.mu.Unlock()
	for _, a := range due {
		bytes, awaited := a.client.Progress()
		p.mu.Lock()
		if a.weight() > 0 {
			a.watch.note(now, bytes, awaited)
		}
		p.mu.Unlock()
	}
}

// choose marks and returns the clients to evict, and reports whether Run must sweep again.
func (p *Pool) choose() (victims []*Account, tight bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.watching = p.tightLocked(); !p.watching {
		for a := range p.holders {
			a.watch = stallWatch{}
		}
		return nil, false
	}
	p.offerTurnLocked()
	l := p.limits.Load()
	if p.pushes > l.Ceiling {
		victims = p.largestLocked(victims, l.Ceiling, func(a *Account) int64 { return a.Held(Pushes) })
	}
	if len(p.waiters) > 0 || p.used+p.shared > l.Total {
		victims = p.largestLocked(victims, l.Total/2, (*Account).stalledBytes)
	}
	if a := p.overdraft; a != nil && a.watch.stalled() {
		p.bypass.stalled(p.tickets)
		if !a.evicted { // it is too small for that
			p.overdraft = nil
			p.settleLocked()
		}
	}
	return victims, true
}

// Keep sets the part State, and never waits, because no later command need free that part. If the state of all clients exceeds the
// limit, it evicts the clients with the most state. It returns false if this client is among them, and leaves that connection to the caller.
func (a *Account) Keep(bytes int64) bool {
	if whole(bytes) <= a.Held(State) {
		a.Set(State, bytes)
		return true
	}
	victims, evicted := a.pool.keep(a, whole(bytes))
	for _, v := range victims {
		if v != a {
			v.client.Evict()
		}
	}
	return !evicted
}

func (p *Pool) keep(a *Account, bytes int64) (victims []*Account, evicted bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.setLocked(a, State, bytes)
	if limit := p.limits.Load().Total; limit > 0 && p.state > limit {
		victims = p.largestLocked(nil, limit, func(a *Account) int64 { return a.Held(State) })
	}
	p.settleLocked()
	return victims, a.evicted
}

func (a *Account) evictable() bool { return !a.evicted && !a.Exempt() }

func (a *Account) stalledBytes() int64 {
	if !a.watch.stalled() {
		return 0
	}
	if a.awaitsBacklog { // its connection limits that wait
		return a.weight() - a.Held(Backlog)
	}
	return a.weight()
}

// largestLocked marks and appends the largest clients, until the sizes of the remaining ones add up to no more than keep.
func (p *Pool) largestLocked(victims []*Account, keep int64, size func(*Account) int64) []*Account {
	var candidates []*Account
	var sum int64
	for a := range p.holders {
		if n := size(a); n > 0 && a.evictable() {
			candidates, sum = append(candidates, a), sum+n
		}
	}
	slices.SortFunc(candidates, func(a, b *Account) int { return cmp.Compare(size(b), size(a)) })
	for i := 0; sum > keep; i++ {
		a := candidates[i]
		a.evicted, victims, sum = true, append(victims, a), sum-size(a)
	}
	return victims
}
