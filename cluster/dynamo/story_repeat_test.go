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
func (op *storyOp) atomic(plainTransactions bool) bool {
	has := func(verbs ...string) bool {
		return slices.ContainsFunc(op.verbs, func(v []string) bool { return slices.Contains(verbs, v[0]) })
	}
	flush := len(op.verbs) == 1 && has("FLUSH")
	facts := route.Operation{Write: op.write, Compound: len(op.verbs) > 1, Dependent: !op.reads.Blind && !flush, Pops: has("POP", "LPOP", "ZPOPMIN")}
	return route.Choose(facts, route.Cluster{Replicas: 3, PlainTransactions: plainTransactions}).Atomic
}

// WantsReceipt implements Recoverable.
func (op *storyOp) WantsReceipt() bool { return strings.HasPrefix(op.text, "POP ") }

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
