package ask

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/internal/machine/sizing"
)

// Timeout is the usual wait for an answer.
const Timeout = 5 * time.Second

var (
	// ErrMalformed reports a question or an answer that cannot be decoded.
	ErrMalformed = errors.New("cluster: a node's answer makes no sense")
	// ErrNoAnswer reports that the other node cannot be reached or did not answer in time.
	ErrNoAnswer = errors.New("cluster: no answer")
	// ErrOverloaded reports that the other node is answering too many questions.
	ErrOverloaded = request.ErrOverloaded
	// ErrClosed reports that the asking node is shutting down.
	ErrClosed = errors.New("cluster: node is closed")
)

// Handler answers a question. It runs on a goroutine of its own and may block. The asking node gets an error as a
// request.RemoteError, except for object.ErrUnreachable.
type Handler func(from object.NodeID, body []byte) (answer []byte, err error)

// Handlers are the handlers of several questions.
type Handlers map[Question]Handler

// Options connect an Exchange to its node.
type Options struct {
	// Send sends a message without blocking. It returns false if it could not.
	Send func(to object.NodeID, m wire.Message) bool
	// Header returns the header of a message that is sent now, without an ID.
	Header func() wire.Header
	// Peers returns the other members that are reachable. Only AskAll and Exchange.Peers need it.
	Peers func() []object.NodeID
	// Down reports whether a node has failed, so that no question is sent to it. It must turn true before PeerDown is called.
	// nil: only Send refuses questions.
	Down func(object.NodeID) bool
	// MaxAnswering is how many handlers run at once. Further questions are refused. 0: 16.
	MaxAnswering int
}

// Exchange asks other nodes and answers them. Register all handlers before the first Receive. The other methods may be called
// concurrently.
type Exchange struct {
	o        Options
	closed   <-chan struct{}
	handlers map[Question]func(from object.NodeID, h wire.Header, body []byte)
	slots    chan struct{} // one element for each running Handler
	running  sync.WaitGroup

	mu     sync.Mutex
	lastID uint64
	open   map[uint64]expected
}

// expected is a question whose answer is awaited.
type expected struct {
	to   object.NodeID // 0 until the question is sent
	take func(*wire.Answer)
}

// StatusDown is the status of the answer that PeerDown gives in place of a node. No node answers a question with this status.
const StatusDown = wire.StatusUnable

// New returns an Exchange without handlers. When ctx ends, Ask returns ErrClosed.
func New(ctx context.Context, o Options) *Exchange {
	return &Exchange{
		o: o, closed: ctx.Done(), slots: make(chan struct{}, cmp.Or(o.MaxAnswering, sizing.Defaults(1).PeerQuestions)),
		handlers: map[Question]func(object.NodeID, wire.Header, []byte){}, open: map[uint64]expected{},
	}
}

// Wait returns when no Handler runs.
func (e *Exchange) Wait() { e.running.Wait() }

// Handle registers the handler of a question.
func (e *Exchange) Handle(q Question, fn Handler) {
	e.HandleInline(q, func(from object.NodeID, h wire.Header, body []byte) {
		select {
		case e.slots <- struct{}{}:
		default:
			e.Reply(from, h, wire.StatusOverloaded, nil)
			return
		}
		e.running.Go(func() {
			defer func() { <-e.slots }()
			if answer, err := fn(from, body); err != nil {
				e.Reply(from, h, statusOf(err), []byte(err.Error()))
			} else {
				e.Reply(from, h, wire.StatusOK, answer)
			}
		})
	})
}

// maxTogether is how many questions wait for one call of a handler of HandleTogether. Further questions are refused.
const maxTogether = 1 << 16

// HandleTogether is Handle for a question whose handler needs neither the asking node nor the body. The questions that arrive during a call
// of fn share the next call, so MaxAnswering does not limit them. extend appends to fn's answer what depends on one question's body.
func (e *Exchange) HandleTogether(q Question, fn Handler, extend func(answer, body []byte) []byte) {
	type question struct {
		from   object.NodeID
		header wire.Header
		body   []byte
	}
	var mu sync.Mutex
	var waiting []question
	var running bool
	take := func() (all []question) {
		mu.Lock()
		defer mu.Unlock()
		all, waiting, running = waiting, nil, len(waiting) > 0
		return all
	}
	run := func() {
		for all := take(); len(all) > 0; all = take() {
			answer, err := fn(0, nil)
			for _, a := range all {
				if err != nil {
					e.Reply(a.from, a.header, statusOf(err), []byte(err.Error()))
				} else {
					e.Reply(a.from, a.header, wire.StatusOK, extend(slices.Clip(answer), a.body))
				}
			}
		}
	}
	e.HandleInline(q, func(from object.NodeID, h wire.Header, body []byte) {
		mu.Lock()
		defer mu.Unlock()
		if len(waiting) == maxTogether {
			e.Reply(from, h, wire.StatusOverloaded, nil)
			return
		}
		waiting = append(waiting, question{from, h, slices.Clone(body)})
		if !running {
			running = true
			e.running.Go(run)
		}
	})
}

func statusOf(err error) wire.Status {
	if errors.Is(err, object.ErrUnreachable) {
		return wire.StatusUnreachable
	}
	return wire.StatusError
}

// HandleInline registers a handler that runs on the link's goroutine, so it must not block. It calls Reply at once, later or never.
// It panics if the question has a handler already.
func (e *Exchange) HandleInline(q Question, fn func(from object.NodeID, h wire.Header, body []byte)) {
	if e.handlers[q] != nil {
		panic(fmt.Sprintf("ask: question %d has two handlers", q))
	}
	e.handlers[q] = fn
}

// Receive handles a question of another node. It does not block.
func (e *Exchange) Receive(from object.NodeID, m *wire.Ask) {
	if handler := e.handlers[Question(m.What)]; handler != nil {
		handler(from, m.Header, m.Body)
		return
	}
	e.Reply(from, m.Header, wire.StatusOK, nil)
}

// Reply answers the question that had the header asked. It reports whether the answer was sent.
func (e *Exchange) Reply(to object.NodeID, asked wire.Header, status wire.Status, body []byte) bool {
	m := &wire.Answer{Header: e.o.Header(), Status: status, Body: body}
	m.ID, m.Asker = asked.ID, asked.Asker
	return e.o.Send(to, m)
}

// Ask sends a question and waits for its answer, or until the other node goes down. It returns request.ErrOverloaded if the other node
// refuses to answer now.
func (e *Exchange) Ask(to object.NodeID, q Question, body []byte, timeout time.Duration) ([]byte, error) {
	answered := make(chan *wire.Answer, 1)
	id := e.Expect(0, func(m *wire.Answer) { answered <- m })
	defer e.Forget(id)
	if !e.Send(to, id, q, body, max(timeout, time.Millisecond)) {
		return nil, fmt.Errorf("%w: node %016x cannot be reached", ErrNoAnswer, uint64(to))
	}
	timer := time.NewTimer(timeout)
	defer timer.Stop()
	select {
	case m := <-answered:
		return e.bodyOf(to, m)
	case <-e.closed:
		return nil, ErrClosed
	case <-timer.C:
		return nil, fmt.Errorf("%w: node %016x did not answer in time", ErrNoAnswer, uint64(to))
	}
}

// bodyOf returns the body of an answer, or the error that it stands for.
func (e *Exchange) bodyOf(from object.NodeID, m *wire.Answer) ([]byte, error) {
	switch {
	case m.Status == StatusDown:
		return nil, fmt.Errorf("%w: node %016x is down", ErrNoAnswer, uint64(from))
	case m.Asker != e.o.Header().Asker:
		return nil, ErrMalformed
	case m.Status == wire.StatusOverloaded:
		return nil, ErrOverloaded
	case m.Status == wire.StatusUnreachable:
		return nil, object.ErrUnreachable
	case m.Status != wire.StatusOK:
		return nil, &request.RemoteError{Text: string(m.Body)}
	}
	return m.Body, nil
}

// Peers returns the other members that are reachable.
func (e *Exchange) Peers() []object.NodeID { return e.o.Peers() }

// AskAll asks all reachable members at once, and returns when each has answered or timed out. take gets the results one at a time.
func (e *Exchange) AskAll(q Question, body []byte, timeout time.Duration, take func(answer []byte, err error)) {
	e.AskEach(e.o.Peers(), q, body, timeout, take)
}

// AskEach is AskAll for some nodes.
func (e *Exchange) AskEach(nodes []object.NodeID, q Question, body []byte, timeout time.Duration, take func(answer []byte, err error)) {
	var mu sync.Mutex
	var asked sync.WaitGroup
	for _, id := range nodes {
		asked.Go(func() {
			answer, err := e.Ask(id, q, body, timeout)
			mu.Lock()
			defer mu.Unlock()
			take(answer, err)
		})
	}
	asked.Wait()
}

// Expect makes fn get the next answer to the question with an ID, and returns that ID. With 0 it picks a new ID. fn must not block.
// If the node that the question is sent to goes down, fn gets an answer with StatusDown.
func (e *Exchange) Expect(id uint64, fn func(*wire.Answer)) uint64 {
	e.mu.Lock()
	defer e.mu.Unlock()
	if id == 0 {
		e.lastID++
		id = e.lastID
	}
	e.open[id] = expected{take: fn}
	return id
}

// Forget undoes Expect.
func (e *Exchange) Forget(id uint64) {
	e.mu.Lock()
	defer e.mu.Unlock()
	delete(e.open, id)
}

// Send sends a question under an ID from Expect, without waiting. budget tells the other node how long the question is valid.
// If Send returns false, the function of Expect is not called.
func (e *Exchange) Send(to object.NodeID, id uint64, q Question, body []byte, budget time.Duration) bool {
	m := &wire.Ask{Header: e.o.Header(), What: uint8(q), Body: bytes.Clone(body)} // the link sends it later
	m.ID, m.Budget = id, uint32(budget.Milliseconds())
	awaited := e.address(id, to) // first, so that either PeerDown finds the question or Down is true
	if down := awaited && e.o.Down != nil && e.o.Down(to); !down && e.o.Send(to, m) {
		return true
	}
	return awaited && !e.address(id, 0) // PeerDown may have answered meanwhile
}

// address records the node that a question goes to. It returns false if no answer to the question is expected.
func (e *Exchange) address(id uint64, to object.NodeID) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	q, ok := e.open[id]
	if ok {
		e.open[id] = expected{to, q.take}
	}
	return ok
}

// PeerDown ends the wait for all answers of a node that has failed.
func (e *Exchange) PeerDown(node object.NodeID) {
	lost := map[uint64]expected{}
	e.mu.Lock()
	for id, q := range e.open {
		if q.to == node {
			lost[id] = q
			delete(e.open, id)
		}
	}
	e.mu.Unlock()
	for id, q := range lost {
		q.take(&wire.Answer{Header: wire.Header{ID: id}, Status: StatusDown})
	}
}

// Answered handles an answer of another node. An answer that nobody expects is dropped.
func (e *Exchange) Answered(m *wire.Answer) {
	e.mu.Lock()
	fn := e.open[m.ID].take
	delete(e.open, m.ID)
	e.mu.Unlock()
	if fn != nil {
		fn(m)
	}
}
