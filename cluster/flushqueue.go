package cluster

import (
	"errors"
	"sync"

	"github.com/rondokv/rondo/engine/object"
)

// errFlushPanicked is for the other clients of a round. The server survives a panic, so the queue must survive it too.
var errFlushPanicked = errors.New("cluster: a concurrent flush has panicked")

// flushQueue combines the concurrent flushes of a node's clients. A flush can take an operation in every partition, but one operation
// flushes any number of databases. The zero value is an empty queue.
//
// Invariant: each target has at most one running round and one waiting round.
type flushQueue struct {
	mu     sync.Mutex
	latest map[flushTarget]*flushRound
}

// flushTarget is equal for flushes that need the same replicas, and so can share a result.
type flushTarget struct {
	level      Level
	partitions string // a byte for each partition: 1 if it is in the scope
}

func (t flushTarget) covers(partition int) bool { return t.partitions[partition] != 0 }

// flushRound is one flush for several clients.
type flushRound struct {
	done chan struct{}
	err  error // set before done is closed

	// guarded by flushQueue.mu:
	dbs   object.DBSet
	begun bool
}

// do returns the result of a call of run that covers dbs. That call begins after do was called, so it covers the client's earlier writes.
func (q *flushQueue) do(t flushTarget, dbs object.DBSet, run func(flushTarget, object.DBSet) error) error {
	own, previous := q.join(t, dbs)
	if previous != nil {
		<-previous.done
	}
	if own != previous {
		defer q.end(t, own)
		own.err = errFlushPanicked
		own.err = run(t, q.begin(own))
	}
	return own.err
}

// join adds databases to the waiting round, which it may create. previous was the latest round before the call, and may be nil.
func (q *flushQueue) join(t flushTarget, dbs object.DBSet) (own, previous *flushRound) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.latest == nil {
		q.latest = make(map[flushTarget]*flushRound)
	}
	previous = q.latest[t]
	if previous == nil || previous.begun {
		q.latest[t] = &flushRound{done: make(chan struct{})}
	}
	own = q.latest[t]
	own.dbs |= dbs
	return own, previous
}

func (q *flushQueue) begin(r *flushRound) object.DBSet {
	q.mu.Lock()
	defer q.mu.Unlock()
	r.begun = true
	return r.dbs
}

func (q *flushQueue) end(t flushTarget, r *flushRound) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.latest[t] == r {
		delete(q.latest, t)
	}
	close(r.done)
}
