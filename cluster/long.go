package cluster

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"runtime"
	"sync"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/datatype/object"
)

// A call with ReadsLong set may be evaluated without the elements of a long collection: object.KeyState.Long. The caller then reads them
// by Elements, after Finish and before Reset. No partition is locked meanwhile.

// yieldAfter is after how many elements a walk lets others run: about a fifth of a millisecond. Go's scheduler would let it run for 10 ms.
const yieldAfter = 256

// yielding returns fn for a long scan.
func yielding(fn func(key, row []byte) bool) func(key, row []byte) bool {
	seen := 0
	return func(key, row []byte) bool {
		if seen++; seen%yieldAfter == 0 {
			runtime.Gosched()
		}
		return fn(key, row)
	}
}

// request returns the request that the core has run for the call.
func (c *Call) request() *request.Request {
	if c.several {
		return &c.coreRequest.Request
	}
	return &c.Request
}

// Elements are the elements of one type under a key, as they were when a call ran.
type Elements struct {
	snapshot object.Snapshot
	walks    chan struct{}
	row      []byte // engine key of the key row, and the type
	clear    object.Stamp
	at       object.HLC
	next     []byte // where the walk goes on
}

// Elements returns the elements of a key that the call left out: those above clear that live at a time. It may be used until Reset. REQUIRES: the call was
// evaluated on a key that is Long.
func (c *Call) Elements(ref object.KeyRef, kind byte, clear object.Stamp, at object.HLC) *Elements {
	return c.part.node.long.elements(c.request(), ref, kind, clear, at)
}

// elements is Call.Elements for any request.
func (l *longReads) elements(r *request.Request, ref object.KeyRef, kind byte, clear object.Stamp, at object.HLC) *Elements {
	row := append(object.AppendRowKey(nil, l.secret, r.Slot, ref, nil), kind)
	return &Elements{snapshot: r.Snapshot, row: row, clear: clear, at: at, next: row, walks: l.walks}
}

// Next calls fn with the living elements, sorted by name, until it returns false or there are no more. The next call goes on behind the last
// one. name and e are valid during the call of fn only.
func (all *Elements) Next(fn func(name []byte, e *object.ElementRow) bool) (more bool, err error) {
	var bad error
	var e object.ElementRow
	hi := bytes.Clone(all.row)
	hi[len(hi)-1]++
	err = all.snapshot.Scan(all.next, hi, yielding(func(key, row []byte) bool {
		if bad = e.DecodeRow(row); bad != nil {
			return false
		}
		if !all.shows(&e) || fn(key[len(all.row):], &e) {
			return true
		}
		all.next, more = append(bytes.Clone(key), 0), true
		return false
	}))
	if err = errors.Join(err, bad); err != nil {
		return more, fmt.Errorf("read elements: %w", err)
	}
	return more, nil
}

// shows reports whether an element lives, and gives one that counts its value.
func (all *Elements) shows(e *object.ElementRow) bool {
	if e.Key == nil {
		return e.Alive(all.clear, all.at)
	}
	v, ok := e.Shown(all.row[len(all.row)-1], all.clear, all.at)
	*e = object.ElementRow{Stamp: e.Stamp, Value: v}
	return ok
}

// Each calls fn with all living elements, sorted by name, until it returns false. Only Sizes.Walks calls run at the same time.
func (all *Elements) Each(fn func(name []byte, e *object.ElementRow) bool) error {
	all.walks <- struct{}{}
	defer func() { <-all.walks }()
	all.next = all.row
	_, err := all.Next(fn)
	return err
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

// snapshot is local.Options.Snapshot.
func (l *longReads) snapshot(r *request.Request) object.Snapshot {
	s := &longSnapshot{Snapshot: l.take(r.Slot), of: l}
	if r.Op.Needs().Long != nil { // a peer's operation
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
func (l *longReads) walk(r *request.Request) (again bool) {
	u := request.Unwalked(r.Err)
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
func (l *longReads) finish(p *partition, r *request.Request) {
	l.mu.Lock()
	closed := l.closed
	if !closed {
		l.running.Go(func() {
			again := l.complete(r)
			p.step(func(now timing.Time) { p.core.Resume(now, r, again) })
		})
	}
	l.mu.Unlock()
	if closed {
		r.CloseSnapshot()
	}
}

// complete does the work that the core has left. It reports whether the request must run again.
func (l *longReads) complete(r *request.Request) (again bool) {
	again = l.walk(r)
	if op := r.Op.Needs().Long; !again && r.Err == nil && op.Unfinished() {
		r.Err = op.Finish(func(key object.KeyRef, kind byte, clear object.Stamp, at object.HLC) request.Elements {
			return l.elements(r, key, kind, clear, at)
		})
	}
	return again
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
