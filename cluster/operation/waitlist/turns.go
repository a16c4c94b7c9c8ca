package waitlist

import (
	"encoding/binary"
	"slices"
	"time"

	"github.com/rondokv/rondo/cluster/operation/turn"
	"github.com/rondokv/rondo/cluster/view/ask"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/internal/codec"
)

// Patience is how long a command yields to waiters at most. A waiter that has held its turn for so long delays no further command.
const Patience = 250 * time.Millisecond

// openTurn is a queue whose first waiter was woken, and has not gone back to sleep. Commands that yield wait for it.
type openTurn struct {
	queue  string
	hash   uint64      // the key hash of the key's name
	holder *turn.Place // nil from when a holder leaves until the next waiter is woken
	since  time.Time   // when the holder was woken, or ended its last look
	due    bool        // the holder's next look has not begun

	// These functions let commands continue. A command needs a look that began after it arrived: the present look for those in early, and
	// the next look for those in late.
	early, late []func()
}

func (t *openTurn) stalled() bool { return time.Since(t.since) >= Patience }

// hold adds a command.
func (t *openTurn) hold(release func()) {
	if t.due {
		t.late = append(t.late, release)
	} else {
		t.early = append(t.early, release)
	}
}

// openTurns are the open turns of one node. The mutex of Queues guards them.
type openTurns struct {
	byQueue map[string]*openTurn
	byHash  map[uint64][]*openTurn
	vacated []*openTurn // their holders have left during the present change
}

// woken records that a place was woken. Plain readers take nothing, so they get no turn.
func (o *openTurns) woken(p *turn.Place) {
	t := o.byQueue[p.Queues[0]]
	if t == nil {
		hash, takes := hashOf(p.Queues[0])
		if !takes || len(p.Queues) > 1 {
			return
		}
		if o.byQueue == nil {
			o.byQueue, o.byHash = make(map[string]*openTurn), make(map[uint64][]*openTurn)
		}
		t = &openTurn{queue: p.Queues[0], hash: hash}
		o.byQueue[t.queue], o.byHash[hash] = t, append(o.byHash[hash], t)
	}
	if t.holder != p {
		t.holder, t.since = p, time.Now()
		t.early, t.late = nil, append(t.late, t.early...)
	}
	t.due = true
}

// hashOf returns the key hash of a queue's key. takes is false for a queue of plain readers.
func hashOf(queue string) (hash uint64, takes bool) {
	key, err := object.ParseRowKey([]byte(turn.TakenFrom(queue)))
	return key.KeyHash, err == nil
}

// heldBy returns the turn that a place holds, or nil.
func (o *openTurns) heldBy(p *turn.Place) *openTurn {
	if t := o.byQueue[p.Queues[0]]; t != nil && t.holder == p {
		return t
	}
	return nil
}

// looks records that a waiter begins a look at its key.
func (o *openTurns) looks(p *turn.Place) {
	if t := o.heldBy(p); t != nil {
		t.early, t.late, t.due = append(t.early, t.late...), nil, false
	}
}

// rests records that a waiter has ended its look, and still waits.
func (o *openTurns) rests(p *turn.Place) {
	switch t := o.heldBy(p); {
	case t == nil:
	case t.due:
		releaseAll(t.early)
		t.early, t.since = nil, time.Now()
	default:
		o.end(t)
	}
}

// left records that a waiter has left its queue. The turn stays open if the same change wakes the next waiter.
func (o *openTurns) left(p *turn.Place) {
	if t := o.heldBy(p); t != nil {
		t.holder, o.vacated = nil, append(o.vacated, t)
	}
}

// endVacated ends the turns that no waiter has taken over.
func (o *openTurns) endVacated() {
	for _, t := range o.vacated {
		if t.holder == nil {
			o.end(t)
		}
	}
	o.vacated = nil
}

func (o *openTurns) end(t *openTurn) {
	releaseAll(t.early)
	releaseAll(t.late)
	t.early, t.late = nil, nil
	delete(o.byQueue, t.queue)
	if rest := slices.DeleteFunc(o.byHash[t.hash], func(other *openTurn) bool { return other == t }); len(rest) > 0 {
		o.byHash[t.hash] = rest
	} else {
		delete(o.byHash, t.hash)
	}
}

func releaseAll(commands []func()) {
	for _, release := range commands {
		release()
	}
}

// AnyTurn reports whether any waiter has its turn. It takes no lock.
func (q *Queues) AnyTurn() bool { return q.turning.Load() }

// TurnAt returns a channel that is closed when the waiters that were woken for a key have looked at it; nil if there are none.
func (q *Queues) TurnAt(keyHash uint64) <-chan struct{} {
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, t := range q.open.byHash[keyHash] {
		if !t.stalled() {
			done := make(chan struct{})
			t.hold(func() { close(done) })
			return done
		}
	}
	return nil
}

// Yield returns when the waiters of some queues have taken the elements that are there for them, or after Patience.
func (q *Queues) Yield(keys []Key) {
	requests := make([]request, len(keys))
	for i, k := range keys {
		requests[i] = request{q.keeper(k), k.Queue}
	}
	q.await(ask.WaitYield, requests, q.serve)
}

// Pushed is a key that may have got elements. Its Queue is the row key, and stands for all queues of the key.
type Pushed struct {
	Key
	// Wake says that the primary may not have stored the rows yet, so that no waiter was woken.
	Wake bool
}

// AwaitServed returns when the woken waiters of some keys have ended their turns, or after Patience. A push at a local level waits for no other
// datacenter.
func (q *Queues) AwaitServed(keys []Pushed) {
	var requests []request
	for _, k := range keys {
		if hash, _ := hashOf(k.Queue); k.Local && q.awaited.elsewhere(hash) {
			continue
		}
		r := request{q.keeper(k.Key), "\x00" + k.Queue}
		if k.Wake {
			r.body = "\x01" + k.Queue
		}
		if !slices.Contains(requests, r) {
			requests = append(requests, r)
		}
	}
	q.await(ask.WaitServed, requests, q.served)
}

// request is the body of a question to the node that has a key's queues.
type request struct {
	to   object.NodeID // 0: there is none
	body string
}

// await returns when all requests are answered, or after Patience. here handles those for this node.
func (q *Queues) await(question ask.Question, requests []request, here func(body string, release func())) {
	done := make(chan struct{}, len(requests))
	release := func() { done <- struct{}{} }
	for _, r := range requests {
		switch r.to {
		case 0:
			release()
		case q.view.ID:
			here(r.body, release)
		default:
			id := q.asks.Expect(0, func(*wire.Answer) { release() })
			defer q.asks.Forget(id)
			sent := q.asks.Send(r.to, id, question, []byte(r.body), Patience)
			if !sent {
				release()
			}
		}
	}
	timer := time.NewTimer(Patience)
	defer timer.Stop()
	for range requests {
		select {
		case <-done:
		case <-timer.C:
			return
		}
	}
}

// served calls release, which must not block, when the open turns of a key have ended. body is that of ask.WaitServed.
func (q *Queues) served(body string, release func()) {
	wake, rowKey := body[0] == 1, body[1:]
	hash, _ := hashOf(rowKey)
	q.change(func(all *turn.Queues) {
		if wake {
			all.Written([]byte(rowKey))
		}
		left := 1
		ended := func() { // always with the mutex held
			if left--; left == 0 {
				release()
			}
		}
		for _, t := range q.open.byHash[hash] {
			if !t.stalled() {
				left++
				t.hold(ended)
			}
		}
		ended()
	})
}

// takeServed handles ask.WaitServed.
func (q *Queues) takeServed(from object.NodeID, h wire.Header, body []byte) {
	if len(body) == 0 {
		q.asks.Reply(from, h, wire.StatusError, nil)
		return
	}
	q.served(string(body), func() { q.asks.Reply(from, h, wire.StatusOK, nil) })
}

// serve gives the waiters of a queue a turn, and then calls release, which must not block. It wakes the first waiter even without a write,
// because a transaction can be acknowledged before the primary has stored its rows.
func (q *Queues) serve(queue string, release func()) {
	q.change(func(all *turn.Queues) {
		all.WakeFirst(queue)
		if t := q.open.byQueue[queue]; t != nil && !t.stalled() {
			t.hold(release)
		} else {
			release()
		}
	})
}

// takeYield handles ask.WaitYield.
func (q *Queues) takeYield(from object.NodeID, h wire.Header, queue []byte) {
	q.serve(string(queue), func() { q.asks.Reply(from, h, wire.StatusOK, nil) })
}

// sendRest notifies a primary that the waiter with a question has ended its look. The question's ID is in the body, since an answer
// under that ID would wake the waiter.
func (q *Queues) sendRest(primary object.NodeID, question uint64) {
	q.asks.Send(primary, 0, ask.WaitRest, binary.BigEndian.AppendUint64(nil, question), 0)
}

// takeRest handles ask.WaitRest.
func (q *Queues) takeRest(from object.NodeID, h wire.Header, body []byte) {
	in := codec.NewReader(body, ask.ErrMalformed)
	id := turn.ID{Node: from, Asker: h.Asker, N: in.Uint64()}
	q.change(func(all *turn.Queues) {
		if p := all.Find(id); p != nil {
			q.open.rests(p)
		}
	})
}
