package pubsub

import (
	"encoding/binary"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/rondokv/rondo/datatype/object"
)

// A round lets a subscriber's node learn that the messages of all earlier writes have arrived. It asks every node, and each node answers
// behind the messages of its open writes. See docs/design/fanout.md#rounds.

const (
	// roundWait limits a round.
	roundWait = object.ContestMillis * time.Millisecond
	// longestOpen is after how much time an open write delays no answer any more.
	longestOpen = 10 * time.Second
)

// OpenWrite is a write that may be committed, and whose keys may be free again, before this node has published its messages.
type OpenWrite struct {
	x     *Exchange
	began time.Time

	// Guarded by openWrites.mu:
	closed    bool
	questions []question // they have arrived while this write was the latest
}

// question is the request of a round.
type question struct {
	from  *peer // nil: this node
	round uint64
}

// openWrites has a node's open writes, oldest first. A closed write stays until all earlier writes are closed.
type openWrites struct {
	mu    sync.Mutex
	queue []*OpenWrite
}

// Open registers a write before it starts. Call Close once its messages are published, or it has failed.
func (x *Exchange) Open() *OpenWrite {
	w := &OpenWrite{x: x, began: time.Now()}
	x.writes.mu.Lock()
	defer x.writes.mu.Unlock()
	x.writes.queue = append(x.writes.queue, w)
	return w
}

// Close answers the rounds that have waited for the write.
func (w *OpenWrite) Close() {
	ws := &w.x.writes
	ws.mu.Lock()
	w.closed = true
	due := ws.trimLocked()
	ws.mu.Unlock()
	w.x.answer(due)
}

// trimLocked removes the first writes, as far as they delay no answer. It returns their questions.
func (ws *openWrites) trimLocked() (due []question) {
	for len(ws.queue) > 0 && (ws.queue[0].closed || time.Since(ws.queue[0].began) > longestOpen) {
		due = append(due, ws.queue[0].questions...)
		ws.queue[0] = nil
		ws.queue = ws.queue[1:]
	}
	return due
}

// answerAfterWrites answers a question once the writes that are open now are closed.
func (x *Exchange) answerAfterWrites(q question) {
	ws := &x.writes
	ws.mu.Lock()
	due := ws.trimLocked()
	if n := len(ws.queue); n > 0 {
		ws.queue[n-1].questions = append(ws.queue[n-1].questions, q)
	} else {
		due = append(due, q)
	}
	ws.mu.Unlock()
	x.answer(due)
}

func (x *Exchange) answer(due []question) {
	for _, q := range due {
		if q.from == nil {
			x.round.answered(nil, q.round)
		} else {
			q.from.stream.add(whatAnswer, binary.BigEndian.AppendUint64(nil, q.round))
		}
	}
}

// round is the latest round of this node.
type round struct {
	mu    sync.Mutex
	id    uint64  // random, so that no answer to an earlier process counts
	left  []*peer // that have not answered; nil stands for this node
	timer *time.Timer
	done  func() // nil once the round has ended
}

// BeginRound calls done once every node that is up has published the messages of its open writes, and these have arrived. It calls done
// after roundWait at the latest, and perhaps before it returns. done must not block.
//
// REQUIRES: the previous round has ended, and the upgrade is finished.
func (x *Exchange) BeginRound(done func()) {
	var asked []*peer
	x.mu.RLock()
	for _, p := range x.peers {
		if p.route.works() {
			asked = append(asked, p)
		}
	}
	x.mu.RUnlock()
	r, id := &x.round, rand.Uint64()
	r.mu.Lock()
	r.id = id
	r.left = append(slices.Clone(asked), nil)
	r.done = done
	r.timer = time.AfterFunc(roundWait, func() { r.strike(func(*peer) bool { return r.id == id }) })
	r.mu.Unlock()
	for _, p := range asked {
		p.stream.add(whatQuestion, binary.BigEndian.AppendUint64(nil, id))
		if !p.route.works() { // it has failed meanwhile
			r.answered(p, id)
		}
	}
	x.answerAfterWrites(question{round: id})
}

func (r *round) answered(from *peer, id uint64) {
	r.strike(func(p *peer) bool { return p == from && r.id == id })
}

// strike stops the wait for some nodes, and ends the round if no node is left. over is called under the mutex.
func (r *round) strike(over func(*peer) bool) {
	r.mu.Lock()
	r.left = slices.DeleteFunc(r.left, over)
	done := r.done
	if len(r.left) > 0 || done == nil {
		r.mu.Unlock()
		return
	}
	r.done = nil
	r.timer.Stop()
	r.mu.Unlock()
	done()
}
