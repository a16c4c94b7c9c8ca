package waitlist

import (
	"encoding/binary"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rondokv/rondo/cluster/operation/turn"
	"github.com/rondokv/rondo/cluster/view"
	"github.com/rondokv/rondo/cluster/view/ask"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/internal/codec"
)

// Queues holds the waiters, of any node, for the keys of which this node is the primary.
type Queues struct {
	view *view.View
	asks *ask.Exchange
	some atomic.Int32 // how many keys are waited for; each write reads it
	// turning says that a turn is open; each operation of a standalone node reads it.
	turning atomic.Bool
	awaited awaitedKeys

	mu    sync.Mutex // taken with the mutexes of partitions held
	turns turn.Queues
	open  openTurns
	// timers end the places of other nodes that are not refreshed in time.
	timers map[turn.ID]*time.Timer
}

// turnTimeout is how long a woken waiter of another node may take to come back, before the next waiter gets its turn.
const turnTimeout = time.Second

// change calls fn with the queues.
func (q *Queues) change(fn func(*turn.Queues)) {
	q.mu.Lock()
	defer q.mu.Unlock()
	fn(&q.turns)
	q.open.endVacated()
	q.turning.Store(len(q.open.byQueue) > 0)
	q.some.Store(int32(q.turns.Len()))
}

// Any reports whether any client waits. It takes no lock.
func (q *Queues) Any() bool { return q.some.Load() > 0 }

// Written wakes the waiters of a key whose turn it is. A key that is no longer stored wakes only its readers.
func (q *Queues) Written(rowKey []byte, stored bool) {
	q.change(func(t *turn.Queues) {
		if stored {
			t.Written(rowKey)
		} else {
			t.WakeReaders(rowKey)
		}
	})
}

// Flushed wakes the readers of the keys that some databases had in the slots [first, end).
func (q *Queues) Flushed(first, end object.Slot, dbs object.DBSet) {
	lo, hi := string(object.AppendSlotKey(nil, uint16(first))), string(object.AppendSlotKey(nil, uint16(end)))
	deleted := func(rowKey string) bool {
		if rowKey < lo || rowKey >= hi {
			return false
		}
		key, err := object.ParseRowKey([]byte(rowKey))
		return err == nil && dbs.Has(key.Ref.DB)
	}
	q.change(func(t *turn.Queues) { t.WakeReadersOf(deleted) })
}

// appendWait appends the body of ask.Wait and ask.WaitEnd: since u64 | (uvarint length | queue)*.
func appendWait(dst []byte, since object.HLC, queues []string) []byte {
	dst = binary.BigEndian.AppendUint64(dst, uint64(since))
	for _, name := range queues {
		dst = append(binary.AppendUvarint(dst, uint64(len(name))), name...)
	}
	return dst
}

func parseWait(body []byte) (since object.HLC, queues []string, ok bool) {
	in := codec.NewReader(body, ask.ErrMalformed)
	since = object.HLC(in.Uint64())
	for in.Len() > 0 {
		queues = append(queues, string(in.Bytes()))
	}
	return since, queues, in.Err() == nil
}

// New returns empty queues, and registers their handlers with asks.
func New(v *view.View, asks *ask.Exchange) *Queues {
	q := &Queues{view: v, asks: asks}
	asks.HandleInline(ask.Wait, func(from object.NodeID, h wire.Header, body []byte) {
		q.takeWait(from, h, body, func(s wire.Status) bool { return asks.Reply(from, h, s, nil) })
	})
	asks.HandleInline(ask.WaitEnd, q.endWait)
	asks.HandleInline(ask.WaitKey, func(from object.NodeID, _ wire.Header, body []byte) { q.awaited.hear(body, v.Near(from)) })
	asks.HandleInline(ask.WaitYield, q.takeYield)
	asks.HandleInline(ask.WaitServed, q.takeServed)
	asks.HandleInline(ask.WaitRest, q.takeRest)
	return q
}

// takeWait gives a waiter of another node a place in the queues, or refreshes its place. The reply is sent when it is the waiter's turn. The place
// lasts for the budget of the question.
func (q *Queues) takeWait(from object.NodeID, h wire.Header, body []byte, reply func(wire.Status) bool) {
	p := &turn.Place{ID: turn.ID{Node: from, Asker: h.Asker, N: h.ID}}
	var ok bool
	if p.Since, p.Queues, ok = parseWait(body); !ok || len(p.Queues) == 0 {
		reply(wire.StatusError)
		return
	}
	lasts := min(time.Duration(h.Budget)*time.Millisecond, waitBudget)
	if !q.keep(p, lasts, func() bool { return reply(wire.StatusOK) }) {
		reply(wire.StatusOverloaded)
	}
}

// keep adds or refreshes the place of a waiter of another node, whom wake notifies. It returns false if there are too many places.
func (q *Queues) keep(p *turn.Place, lasts time.Duration, wake func() bool) (ok bool) {
	q.change(func(t *turn.Queues) {
		if known := t.Find(p.ID); known != nil {
			q.timers[p.ID].Reset(lasts)
			if known.Woken() {
				q.open.looks(known)
			}
			t.Refresh(known)
			ok = true
			return
		}
		ok = t.Add(p)
		if !ok {
			return
		}
		timer := time.AfterFunc(lasts, func() { q.change(func(t *turn.Queues) { t.LeaveAway(p.ID, nil) }) })
		if q.timers == nil {
			q.timers = make(map[turn.ID]*time.Timer)
		}
		q.timers[p.ID] = timer
		p.Wake = func() bool {
			timer.Reset(turnTimeout)
			q.open.woken(p)
			return wake()
		}
		p.Left = func() {
			timer.Stop()
			q.open.left(p)
			delete(q.timers, p.ID)
		}
	})
	return ok
}

// endWait takes another node out of the queues, and wakes the next in those that it names.
func (q *Queues) endWait(from object.NodeID, h wire.Header, body []byte) {
	if _, next, ok := parseWait(body); ok {
		q.change(func(t *turn.Queues) { t.LeaveAway(turn.ID{Node: from, Asker: h.Asker, N: h.ID}, next) })
	}
}
