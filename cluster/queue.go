package cluster

import (
	"encoding/binary"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rondokv/rondo/cluster/turn"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
)

// queues are those who wait for writes of keys that this node is the primary of: its own clients, and other nodes for theirs.
type queues struct {
	some atomic.Int32 // how many keys are waited for; each write reads it

	mu    sync.Mutex // taken with the mutexes of partitions held
	turns turn.Queues
	// timers end the places of other nodes that are not refreshed in time.
	timers map[turn.ID]*time.Timer
}

// turnTimeout is how long a woken waiter of another node may take to come back, before the next waiter gets its turn.
const turnTimeout = time.Second

// change calls fn with the queues.
func (q *queues) change(fn func(*turn.Queues)) {
	q.mu.Lock()
	defer q.mu.Unlock()
	fn(&q.turns)
	q.some.Store(int32(q.turns.Len()))
}

// written wakes the first who waits for a key.
func (q *queues) written(rowKey []byte) {
	q.change(func(t *turn.Queues) { t.Written(rowKey) })
}

// appendWait appends what a node asks that waits: since u64 | (uvarint length | queue)*.
func appendWait(dst []byte, since object.HLC, queues []string) []byte {
	dst = binary.BigEndian.AppendUint64(dst, uint64(since))
	for _, name := range queues {
		dst = append(binary.AppendUvarint(dst, uint64(len(name))), name...)
	}
	return dst
}

func parseWait(body []byte) (since object.HLC, queues []string, ok bool) {
	if len(body) < 8 {
		return 0, nil, false
	}
	since, body = object.HLC(binary.BigEndian.Uint64(body)), body[8:]
	for len(body) > 0 {
		n, w := binary.Uvarint(body)
		if w <= 0 || n > uint64(len(body)-w) {
			return 0, nil, false
		}
		queues = append(queues, string(body[w:w+int(n)]))
		body = body[w+int(n):]
	}
	return since, queues, true
}

// takeWait gives a waiter of another node a place in the queues, or refreshes its place. The answer comes when it is the waiter's turn. The place
// lasts for the budget of the question.
func (n *Node) takeWait(from object.NodeID, m *wire.Ask) {
	reply := &wire.Answer{Header: n.header(m.ID)}
	reply.Asker = m.Asker
	p := &turn.Place{ID: turn.ID{Node: from, Asker: m.Asker, N: m.ID}}
	var ok bool
	if p.Since, p.Queues, ok = parseWait(m.Body); !ok || len(p.Queues) == 0 {
		reply.Status = wire.StatusError
		n.links.Send(from, reply)
		return
	}
	lasts := min(time.Duration(m.Budget)*time.Millisecond, waitBudget)
	if !n.queues.keep(p, lasts, func() bool { return n.links.Send(from, reply) }) {
		reply.Status = wire.StatusOverloaded
		n.links.Send(from, reply)
	}
}

// keep adds or refreshes the place of a waiter of another node, which wake tells. It returns false if there are too many places.
func (q *queues) keep(p *turn.Place, lasts time.Duration, wake func() bool) (ok bool) {
	q.change(func(t *turn.Queues) {
		if known := t.Find(p.ID); known != nil {
			q.timers[p.ID].Reset(lasts)
			t.Refresh(known)
			ok = true
			return
		}
		if ok = t.Add(p); !ok {
			return
		}
		timer := time.AfterFunc(lasts, func() { q.change(func(t *turn.Queues) { t.LeaveAway(p.ID, nil) }) })
		if q.timers == nil {
			q.timers = make(map[turn.ID]*time.Timer)
		}
		q.timers[p.ID] = timer
		p.Wake = func() bool {
			timer.Reset(turnTimeout)
			return wake()
		}
		p.Left = func() {
			timer.Stop()
			delete(q.timers, p.ID)
		}
	})
	return ok
}

// endWait takes another node out of the queues, and wakes the next in those that it names.
func (n *Node) endWait(from object.NodeID, m *wire.Ask) {
	if _, next, ok := parseWait(m.Body); ok {
		n.queues.change(func(t *turn.Queues) { t.LeaveAway(turn.ID{Node: from, Asker: m.Asker, N: m.ID}, next) })
	}
}
