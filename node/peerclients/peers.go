package peerclients

import (
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/rondokv/rondo/cluster/view/ask"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/server"
)

const (
	// clientsTimeout is the wait for one page of another node's answer.
	clientsTimeout = time.Second
	// questionsAtOnce limits the questions under way to one node, which has few handlers for all kinds of questions. A further
	// question waits for at most clientsTimeout.
	questionsAtOnce = 2
	// overloadPause is the wait before a question that a busy node has refused is sent again.
	overloadPause = 10 * time.Millisecond
)

// errStarting makes a starting node count as missed, because a pause would not hold its clients back.
var errStarting = errors.New("the node is starting")

// asker sends a question to another node, and waits for the answer. *ask.Exchange implements it.
type asker interface {
	Ask(to object.NodeID, q ask.Question, body []byte, timeout time.Duration) ([]byte, error)
}

// Peers asks the other nodes about their clients. Any goroutine may use it.
type Peers struct {
	asker asker
	log   *slog.Logger

	mu    sync.Mutex
	slots map[object.NodeID]chan struct{} // one element for each question under way
}

// New returns the peers of a node, and answers their questions. serving returns nil while the node starts.
func New(e *ask.Exchange, serving func() *server.Server, log *slog.Logger) *Peers {
	e.Handle(ask.Clients, func(_ object.NodeID, body []byte) ([]byte, error) { return answerPeer(serving(), body) })
	return &Peers{asker: e, log: log}
}

func answerPeer(srv *server.Server, body []byte) ([]byte, error) {
	if srv == nil {
		return nil, errStarting
	}
	var q server.ClientQuery
	if err := json.Unmarshal(body, &q); err != nil {
		return nil, fmt.Errorf("read a question about clients: %w", err)
	}
	a, err := server.ClientsOf(srv).Answer(q)
	if err != nil {
		return nil, fmt.Errorf("answer a question about clients: %w", err)
	}
	return json.Marshal(a)
}

// Ask is server.Options.AskPeers. It asks all nodes at once. A node that counts as down may still have clients, and answers if it has a link.
func (p *Peers) Ask(nodes []object.NodeID, q server.ClientQuery) (sum server.ClientAnswer, confirmed []object.NodeID) {
	answers, errs := make([]server.ClientAnswer, len(nodes)), make([]error, len(nodes))
	var asked sync.WaitGroup
	for i, slots := range p.slotsOf(nodes) {
		asked.Go(func() { answers[i], errs[i] = p.askNode(nodes[i], slots, q) })
	}
	asked.Wait()
	for i, a := range answers {
		sum.Lines = append(sum.Lines, a.Lines...)
		sum.Count += a.Count
		if errs[i] != nil {
			p.log.Debug("a CLIENT command may have missed the clients of another node", "node", fmt.Sprintf("%016x", uint64(nodes[i])), "err", errs[i])
			continue
		}
		confirmed = append(confirmed, nodes[i])
	}
	return sum, confirmed
}

// slotsOf returns the slots of each node, and deletes the slots of all other nodes.
func (p *Peers) slotsOf(nodes []object.NodeID) []chan struct{} {
	p.mu.Lock()
	defer p.mu.Unlock()
	list, kept := make([]chan struct{}, len(nodes)), make(map[object.NodeID]chan struct{}, len(nodes))
	for i, id := range nodes {
		if list[i] = p.slots[id]; list[i] == nil {
			list[i] = make(chan struct{}, questionsAtOnce)
		}
		kept[id] = list[i]
	}
	p.slots = kept
	return list
}

// askNode returns all pages of a node's answer. With an error, it returns the pages that have arrived.
func (p *Peers) askNode(to object.NodeID, slots chan struct{}, q server.ClientQuery) (sum server.ClientAnswer, err error) {
	select {
	case slots <- struct{}{}:
		defer func() { <-slots }()
	case <-time.After(clientsTimeout):
		return sum, fmt.Errorf("wait for earlier questions: %w", ask.ErrNoAnswer)
	}
	for {
		page, err := p.askPage(to, q)
		if err != nil {
			return sum, err
		}
		sum.Lines = append(sum.Lines, page.Lines...)
		sum.Count += page.Count
		if page.Next <= q.After {
			return sum, nil
		}
		q.After = page.Next
	}
}

func (p *Peers) askPage(to object.NodeID, q server.ClientQuery) (page server.ClientAnswer, err error) {
	question, _ := json.Marshal(q) // bytes and numbers always encode
	timeout := clientsTimeout + q.Wait()
	deadline := time.Now().Add(timeout)
	body, err := p.asker.Ask(to, ask.Clients, question, timeout)
	for errors.Is(err, ask.ErrOverloaded) && time.Until(deadline) > overloadPause { // the node has not run the command
		<-time.After(overloadPause)
		body, err = p.asker.Ask(to, ask.Clients, question, time.Until(deadline))
	}
	if err == nil {
		err = json.Unmarshal(body, &page)
	}
	return page, err
}
