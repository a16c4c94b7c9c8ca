package cluster

import (
	"log/slog"
	"sync"

	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/engine/object"
)

// LongOp is a forwarded operation that can read a long collection from a snapshot, as a Call with ReadsLong does.
type LongOp interface {
	dynamo.LongOp
	// Finish completes an operation that is Unfinished. It runs on a goroutine of its own, and no partition is locked.
	Finish(ElementSource) error
}

// longReads takes the snapshots of operations on long collections, and completes the operations of peers. The peers' limits on operations
// under way also limit its goroutines.
type longReads struct {
	take    func(object.Slot) object.Snapshot
	secret  object.Secret
	log     *slog.Logger
	walks   chan struct{} // a place for each walk that gathers elements
	running sync.WaitGroup

	mu     sync.Mutex
	closed bool
	open   map[*longSnapshot]struct{} // of peers' operations, which have no caller to close them when the node stops
}

// longSnapshot logs a failure to close.
type longSnapshot struct {
	object.Snapshot
	of   *longReads
	once sync.Once
}

func (s *longSnapshot) Close() error {
	s.once.Do(func() {
		s.of.mu.Lock()
		delete(s.of.open, s)
		s.of.mu.Unlock()
		if err := s.Snapshot.Close(); err != nil {
			s.of.log.Error("a snapshot was not closed", "error", err)
		}
	})
	return nil
}

// snapshot is dynamo.Options.Snapshot.
func (l *longReads) snapshot(r *dynamo.Request) object.Snapshot {
	s := &longSnapshot{Snapshot: l.take(r.Slot), of: l}
	if dynamo.NeedsOf(r.Op).Long != nil { // a peer's operation
		l.mu.Lock()
		defer l.mu.Unlock()
		if l.open == nil {
			l.open = make(map[*longSnapshot]struct{})
		}
		l.open[s] = struct{}{}
	}
	return s
}

// walk does the walk that the error of a request asks for, if any. It reports whether the request can begin again.
func (l *longReads) walk(r *dynamo.Request) (again bool) {
	u := dynamo.Unwalked(r.Err)
	if u == nil {
		return false
	}
	defer r.CloseSnapshot()
	r.Err = u.Walk(func(lo, hi []byte, fn func(key, row []byte) bool) error {
		l.walks <- struct{}{}
		defer func() { <-l.walks }()
		return r.Snapshot.Scan(lo, hi, yielding(fn))
	})
	return r.Err == nil
}

// finish completes a peer's request that the core has handed over, and gives it back. It does not wait.
func (l *longReads) finish(p *partition, r *dynamo.Request) {
	l.mu.Lock()
	closed := l.closed
	if !closed {
		l.running.Go(func() { p.resume(r, l.complete(r)) })
	}
	l.mu.Unlock()
	if closed {
		r.CloseSnapshot()
	}
}

// complete does the work that the core has left. It reports whether the request must run again.
func (l *longReads) complete(r *dynamo.Request) (again bool) {
	again = l.walk(r)
	if op := dynamo.NeedsOf(r.Op).Long.(LongOp); !again && r.Err == nil && op.Unfinished() {
		r.Err = op.Finish(ElementSource{r, l})
	}
	return again
}

// resume returns a completed request to the core.
func (p *partition) resume(r *dynamo.Request, again bool) {
	p.mu.Lock()
	now := p.node.Time()
	p.present = p.node.clock.Physical()
	w := p.borrowLocked()
	p.core.Resume(now, r, again)
	batches := p.readyLocked(now, nil)
	p.returnLocked(w, nil)
	p.mu.Unlock()
	p.node.commitWaiters.hand(batches)
}

// close waits for the goroutines, and closes the snapshots of peers' operations that were never answered.
func (l *longReads) close() {
	l.mu.Lock()
	l.closed = true
	l.mu.Unlock()
	l.running.Wait()
	l.mu.Lock()
	open := l.open
	l.open = nil
	l.mu.Unlock()
	for s := range open {
		_ = s.Close() // it logs errors
	}
}
