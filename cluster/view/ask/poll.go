package ask

import (
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// Poll has several questions under way at once, so that its user can go on without the slowest answers. Each question has the usual
// Timeout. One goroutine uses a Poll, and must Close it.
type Poll struct {
	e    *Exchange
	open []polled // oldest first
	wake chan struct{}

	mu      sync.Mutex
	answers map[uint64]*wire.Answer // by ID; nil for a question that could not be sent
}

type polled struct {
	id       uint64
	to       object.NodeID
	deadline time.Time
	take     func(answer []byte, err error)
}

// Poll returns a Poll without questions.
func (e *Exchange) Poll() *Poll {
	return &Poll{e: e, wake: make(chan struct{}, 1), answers: map[uint64]*wire.Answer{}}
}

// Ask sends a question. A later Next calls take with the results that Exchange.Ask would return.
func (p *Poll) Ask(to object.NodeID, q Question, body []byte, take func(answer []byte, err error)) {
	id := p.e.Expect(0, func(m *wire.Answer) { p.put(m.ID, m) })
	p.open = append(p.open, polled{id: id, to: to, deadline: time.Now().Add(Timeout), take: take})
	sent := p.e.Send(to, id, q, body, Timeout)
	if !sent {
		p.put(id, nil)
	}
}

func (p *Poll) put(id uint64, m *wire.Answer) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.answers[id] = m
	select {
	case p.wake <- struct{}{}:
	default:
	}
}

// Awaits reports whether a question to the node is under way.
func (p *Poll) Awaits(node object.NodeID) bool {
	return slices.ContainsFunc(p.open, func(q polled) bool { return q.to == node })
}

// Next waits until one question is answered or has failed, and calls its function. It returns false if no question is under way, or
// if none ends within patience.
func (p *Poll) Next(patience time.Duration) bool {
	if len(p.open) == 0 {
		return false
	}
	left := time.Until(p.open[0].deadline)
	timer := time.NewTimer(min(left, patience))
	defer timer.Stop()
	for {
		i, m := p.pop()
		if i >= 0 {
			p.finish(i, m)
			return true
		}
		select {
		case <-p.wake:
		case <-p.e.closed:
			p.remove(0).take(nil, ErrClosed)
			return true
		case <-timer.C:
			if left > patience {
				return false
			}
			p.finish(0, nil)
			return true
		}
	}
}

// pop takes an answer that has arrived, and returns the index of its question; -1 if there is none.
func (p *Poll) pop() (int, *wire.Answer) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for i, q := range p.open {
		if m, ok := p.answers[q.id]; ok {
			delete(p.answers, q.id)
			return i, m
		}
	}
	return -1, nil
}

func (p *Poll) finish(i int, m *wire.Answer) {
	q := p.remove(i)
	if m == nil {
		q.take(nil, fmt.Errorf("%w from node %016x", ErrNoAnswer, uint64(q.to)))
		return
	}
	q.take(p.e.bodyOf(q.to, m))
}

func (p *Poll) remove(i int) polled {
	q := p.open[i]
	p.open = slices.Delete(p.open, i, i+1)
	p.e.Forget(q.id)
	return q
}

// Close gives up the questions that are under way.
func (p *Poll) Close() {
	for len(p.open) > 0 {
		p.remove(len(p.open) - 1)
	}
}
