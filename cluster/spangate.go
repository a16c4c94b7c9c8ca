package cluster

import (
	"errors"
	"sync"
	"time"

	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/cluster/internal/spangate"
)

// spanGate drives a spangate.Gate with the goroutines of the clients.
type spanGate struct {
	run  func(op Op, members []*Span) (answered int)
	wait time.Duration // between two calls of Expire

	mu    sync.Mutex
	queue *spangate.Gate[*Span]
}

func newSpanGate(core *dynamo.Options, wait time.Duration, run func(Op, []*Span) int) *spanGate {
	describe := func(s *Span) (Op, spangate.Settings) {
		return s.Op, spangate.Settings{Write: s.Write, ReadLevel: s.ReadLevel, WriteLevel: s.WriteLevel, Limits: s.Limits}
	}
	return &spanGate{run: run, wait: wait, queue: spangate.New(spangate.Options[*Span]{Core: core, Describe: describe})}
}

// pass runs the transactions of one client in their order, each when it is its turn.
func (g *spanGate) pass(spans []*Span) {
	for t := g.queue.NewTicket(spans); t.Next(); {
		g.await(t)
		for t.Runs() {
			g.work(t)
		}
		if done := t.Done(); done > 0 && errors.Is(spans[done-1].Err, ErrAlone) {
			for _, s := range spans[done:] {
				s.Err = ErrAlone
			}
			return
		}
	}
}

// await returns when a ticket may run, or has run in the batch of another ticket.
func (g *spanGate) await(t *spangate.Ticket[*Span]) {
	g.mu.Lock()
	waits := g.queue.Enter(t)
	if !waits {
		g.mu.Unlock()
		return
	}
	woken := make(chan struct{})
	t.Wake = func() { close(woken) }
	g.mu.Unlock()
	timer := time.NewTimer(g.wait)
	defer timer.Stop()
	for {
		select {
		case <-woken:
			return
		case <-timer.C:
			g.expire(t)
			timer.Reset(g.wait)
		}
	}
}

func (g *spanGate) expire(t *spangate.Ticket[*Span]) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.queue.Expire(t)
}

func (g *spanGate) work(t *spangate.Ticket[*Span]) {
	answered := 0
	defer func() { // also after a panic, or the other members would wait for ever
		g.mu.Lock()
		defer g.mu.Unlock()
		g.queue.Finish(t, answered)
	}()
	answered = g.run(t.Work())
}
