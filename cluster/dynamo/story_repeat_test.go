package dynamo

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo/receipt"
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/route"
	"github.com/rondokv/rondo/cluster/wire"
)

// atomic returns Request.Atomic as the server sets it: see package route.
func (op *storyOp) atomic() bool {
	flush := len(op.verbs) == 1 && op.verbs[0][0] == "FLUSH"
	facts := route.Operation{Write: op.write, Compound: len(op.verbs) > 1, Dependent: !op.reads.Blind && !flush}
	return route.Choose(facts, route.Cluster{Replicas: 3}).Atomic
}

// isAtomic returns Request.Atomic for an operation. On a stage with plain writes, only pops have it.
func (s *stage) isAtomic(op *storyOp) bool {
	pops := func(verb []string) bool { return slices.Contains([]string{"POP", "LPOP", "ZPOPMIN"}, verb[0]) }
	return op.atomic() && (!s.plain || slices.ContainsFunc(op.verbs, pops))
}

// Pops implements request.Recoverable.
func (op *storyOp) Pops() bool { return strings.HasPrefix(op.text, "POP ") }

// expectReceipt checks that a node can tell the client's node the reply of a write whose primary has failed.
func (s *stage) expectReceipt(f []string) error {
	a, err := s.node(f[2])
	if err != nil {
		return err
	}
	r := s.requests[number(strings.TrimPrefix(f[0], "#"))-1].r
	timeout, ok := errors.AsType[*request.TimeoutError](r.Err)
	if !ok {
		return fmt.Errorf("%s has not timed out", f[0])
	}
	found, verdict := a.receipts.Find(receipt.NameOf(0, timeout.Attempt.Origin), timeout.Attempt.After)
	if verdict != receipt.Found {
		return fmt.Errorf("%s lacks the receipt", a.name)
	}
	s.say("%s knows the reply: %s", a.name, found.Reply)
	return nil
}

// resend sends a transaction that has timed out again, as the recovery does. The repeat gets the next number.
func (s *stage) resend(name string) error {
	first := s.requests[number(strings.TrimPrefix(name, "#"))-1]
	timeout, ok := errors.AsType[*request.TimeoutError](first.r.Err)
	if !ok || !timeout.Attempt.Repeatable {
		return fmt.Errorf("%s cannot be repeated after %w", name, first.r.Err)
	}
	p := &play{number: len(s.requests) + 1, at: first.at, life: first.life, text: first.text, op: first.op}
	s.requests = append(s.requests, p)
	s.forward(timing.Millisecond)
	p.r = &request.Request{
		Op: first.r.Op, Write: true, ReadLevel: first.r.ReadLevel, WriteLevel: first.r.WriteLevel, Deadline: s.now + 800*timing.Millisecond,
		Repeat: &request.Try{Origin: timeout.Attempt.Origin, Try: wire.Try{Born: timeout.Attempt.After, Number: uint32(p.number)}},
	}
	s.submit(p, "repeats "+name)
	return nil
}
