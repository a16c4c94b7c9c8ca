package cluster

import (
	"context"
	"errors"
	"time"

	"github.com/rondokv/rondo/cluster/ask"
	"github.com/rondokv/rondo/cluster/internal/waitlist"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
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
	if o.Questions != nil {
		o.Questions(n.asks)
	}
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
		var remote *RemoteError
		if errors.As(err, &remote) {
			return // it does not know the question
		}
		heard = heard && err == nil && len(answer) == 1 && answer[0] == 1
	})
	return heard
}
