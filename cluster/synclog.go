package cluster

import (
	"encoding/binary"
	"math"
	"sync"
	"time"

	"github.com/rondokv/rondo/cluster/ask"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
)

// hearing records when each peer's last message has arrived.
type hearing struct {
	mu   sync.Mutex
	last map[object.NodeID]time.Time
}

// note must be called before the messages are handled.
func (h *hearing) note(from object.NodeID) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.last == nil {
		h.last = make(map[object.NodeID]time.Time)
	}
	h.last[from] = time.Now()
}

// Silence returns how long ago this node has got its last message from another node. It is math.MaxInt64 if none has come since the start.
func (n *Node) Silence(of object.NodeID) time.Duration {
	h := &n.inbox.hearing
	h.mu.Lock()
	defer h.mu.Unlock()
	if at, heard := h.last[of]; heard {
		return time.Since(at)
	}
	return math.MaxInt64
}

// appendSilences appends to an answer of ask.SyncLog the Silence of each node in the question.
func (n *Node) appendSilences(answer, question []byte) []byte {
	for ; len(question) >= 8; question = question[8:] {
		answer = binary.BigEndian.AppendUint64(answer, uint64(n.Silence(object.NodeID(binary.BigEndian.Uint64(question)))))
	}
	return answer
}

// SyncLogs asks the reachable other nodes of a list to sync their logs, and does not wait. Each call of next returns one answer to
// ask.SyncLog, or false if no further answer comes within the timeout. The caller calls stop when it has enough answers.
func (n *Node) SyncLogs(nodes []object.NodeID, timeout time.Duration) (next func() ([]byte, bool), stop func()) {
	var question []byte
	for _, id := range nodes {
		question = binary.BigEndian.AppendUint64(question, uint64(id))
	}
	answers := make(chan *wire.Answer, len(nodes))
	var asked []uint64
	open := 0
	for _, to := range n.view.ReachableOthers(nodes) {
		id := n.asks.Expect(0, func(m *wire.Answer) { answers <- m })
		sent := n.asks.Send(to, id, ask.SyncLog, question, max(timeout, time.Millisecond))
		asked, open = append(asked, id), open+one(sent)
	}
	timer, asker := time.NewTimer(timeout), n.view.Header(0).Asker
	next = func() ([]byte, bool) {
		for open > 0 {
			select {
			case m := <-answers:
				if open--; m.Status == wire.StatusOK && m.Asker == asker {
					return m.Body, true
				}
			case <-timer.C:
				open = len(answers) // those that have come in time still count
			}
		}
		return nil, false
	}
	return next, func() {
		timer.Stop()
		for _, id := range asked {
			n.asks.Forget(id)
		}
	}
}
