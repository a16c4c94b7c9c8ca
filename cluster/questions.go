package cluster

import (
	"context"
	"encoding/binary"
	"math"
	"sync"
	"time"

	"github.com/rondokv/rondo/cluster/operation/waitlist"
	"github.com/rondokv/rondo/cluster/view/ask"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// openQuestions makes the node's ask.Exchange, with the handlers of this package and those of Options.
func (n *Node) openQuestions(ctx context.Context, o *Options) {
	n.asks = ask.New(ctx, ask.Options{
		Send: n.links.Send, Header: func() wire.Header { return n.view.Header(0) }, MaxAnswering: o.Sizes.PeerQuestions,
		Down:  func(id object.NodeID) bool { return !n.links.Linked(id) && !n.view.Reachable(id) },
		Peers: func() []object.NodeID { return n.view.ReachableOthers(n.view.Others()) },
	})
	n.occupancy = &occupancyFinder{partitions: n.partitions, counts: &n.counts, asks: n.asks, ring: n.view.Ring}
	n.asks.Handle(ask.Occupancy, n.occupancy.answer)
	n.inspector = keyInspector{view: n.view, partitions: n.partitions, store: n.store, secret: n.secret, asks: n.asks}
	n.asks.Handle(ask.Key, n.inspector.answer)
	n.asks.Handle(ask.Secret, n.answerSecret)
	n.asks.Handle(ask.Usage, n.answerUsage)
	n.asks.Handle(ask.Reachable, func(from object.NodeID, _ []byte) ([]byte, error) {
		return []byte{byte(one(n.view.Reachable(from)))}, nil
	})
	n.asks.HandleInline(ask.Probe, func(from object.NodeID, h wire.Header, _ []byte) { n.asks.Reply(from, h, wire.StatusOK, nil) })
	n.slotMaps = n.asks.Circular(ask.SlotMaps)
	n.receipts = newReceipts(n.id, n.clock, n.asks, n.timeout, o.Sizes)
	n.asks.HandleInline(ask.Receipt, n.receipts.answer)
	n.asks.HandleInline(ask.Uses, func(_ object.NodeID, _ wire.Header, body []byte) { n.evictor.ReceiveUses(body) })
	n.asks.HandleInline(ask.Tracking, n.rowWatch.receive)
	n.blockedClients = blockedClients{queues: waitlist.New(n.view, n.asks), keySecret: n.secret}
	for q, handler := range o.Handlers {
		if q == ask.SyncLog {
			n.asks.HandleTogether(q, handler, n.appendSilences)
		} else {
			n.asks.Handle(q, handler)
		}
	}
	o.Questions(n.asks)
}

// SlotMaps returns the question with which servers compare the slot maps that their clients have fetched.
func (n *Node) SlotMaps() *ask.Circular { return n.slotMaps }

// AskAll asks all other members that are reachable, and returns the answers that come in time.
func (n *Node) AskAll(q ask.Question, body []byte) [][]byte {
	return n.AskAllWithin(q, body, ask.Timeout)
}

// AskAllWithin is Node.AskAll with another timeout.
func (n *Node) AskAllWithin(q ask.Question, body []byte, timeout time.Duration) (answers [][]byte) {
	return n.AskEach(n.view.Others(), q, body, timeout)
}

// AskEach is AskAllWithin for some members. It does not ask this node.
func (n *Node) AskEach(members []object.NodeID, q ask.Question, body []byte, timeout time.Duration) (answers [][]byte) {
	n.asks.AskEach(n.view.ReachableOthers(members), q, body, timeout, func(answer []byte, err error) {
		if err == nil {
			answers = append(answers, answer)
		}
	})
	return answers
}

// heardWithin is how long Heard waits for answers.
const heardWithin = time.Second

// Heard reports whether the reachable members that share data with this node take it for alive and healthy. If one does not, or does not
// answer, this node may get writes only later, as hints.
func (n *Node) Heard() bool {
	heard := !n.view.Sick(n.id)
	n.asks.AskEach(n.view.ReachableOthers(n.view.Peers()), ask.Reachable, nil, heardWithin, func(answer []byte, err error) {
		heard = heard && err == nil && len(answer) == 1 && answer[0] == 1
	})
	return heard
}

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
