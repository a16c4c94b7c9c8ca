package server

import (
	"errors"
	"fmt"

	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
)

// In a cluster, an operation on keys in several slots is a spanning transaction. The client's own node coordinates it, on the goroutine of
// the connection, so the operation is never forwarded.

// Spanner runs the spanning transactions of a node. The zero Spanner refuses them, as a cluster with older members does.
type Spanner struct {
	Ready func() bool           // see cluster.Spans
	Run   func([]*cluster.Span) // see cluster.RunSpans
}

// SpannerOf returns the Spanner of a node.
func SpannerOf(n *cluster.Node) Spanner {
	return Spanner{
		Ready: func() bool { return cluster.Spans(n) },
		Run:   func(spans []*cluster.Span) { cluster.RunSpans(n, spans) },
	}
}

// startSpan starts the operation of a step as a spanning transaction. It runs when the session settles, after the connection's earlier
// commands and before its later ones. So the transactions of a pipeline can share a batch. The step may have run before, without effect.
func startSpan(s *session, t *step, op command.Op, write bool) {
	if len(s.pipe.spanning) == 0 || len(s.pipe.spanning) >= maxPending {
		s.settle()
	}
	t.call.Reset()
	t.joint = nil
	s.ready(t, op, 0, write)
	s.pipe.spanning = append(s.pipe.spanning, t)
}

// settleSpans runs the spanning transactions that were started.
func settleSpans(s *session) {
	steps := s.pipe.spanning
	s.pipe.spanning = nil
	coordinate(s, steps...)
	for _, t := range steps {
		if errors.Is(t.call.Err, cluster.ErrAlone) {
			runAcross(s, t, true)
		}
		s.taken(t)
		noteHabits(s, t)
	}
}

// acrossTries is how often an operation changes between a joint operation and a spanning transaction, because nodes join and leave.
const acrossTries = 4

// runAcross runs a step that is ready on keys of any slots, and waits until it may be answered. The step's call gets the result. alone says
// whether the node was standalone when the caller last looked.
func runAcross(s *session, t *step, alone bool) {
	for range acrossTries {
		switch {
		case alone:
			s.runJoint(t)
		default:
			coordinate(s, t)
		}
		if !errors.Is(t.call.Err, cluster.ErrNotAlone) && !errors.Is(t.call.Err, cluster.ErrAlone) {
			return
		}
		alone = !alone
	}
	t.call.Err = errRingChanging
}

const errRingChanging resp.Error = "UNAVAILABLE nodes are joining and leaving the cluster; nothing was written, try again"

// errGivenUp marks the error of a spanning transaction that has waited in vain for keys or replicas.
const errGivenUp resp.Error = "UNAVAILABLE the transaction's keys were locked or unreachable for too long; nothing was written, try again"

// coordinate runs steps that are ready as spanning transactions, in their order.
func coordinate(s *session, steps ...*step) {
	srv := s.srv
	if srv.crowded() {
		for _, t := range steps {
			t.call.Err = errWaiting
		}
		return
	}
	before := s.pipe.waits
	defer func() { s.wait(before - s.pipe.waits) }()
	all := make([]*cluster.Span, len(steps))
	for i, t := range steps {
		if script, ok := command.Inner(t.op).(*command.Program); ok {
			script.Span(s.ring.Disputed)
		}
		t.batched = command.MemberState{Spans: true}
		all[i] = &cluster.Span{
			Op: t, Write: t.call.Write, ReadLevel: t.call.ReadLevel, WriteLevel: t.call.WriteLevel,
			SlotOf: srv.opt.Layout.Slot, Limits: srv.live.Load().Transactions,
		}
		s.wait(argFixed + int64(t.Bytes()))
	}
	srv.opt.Spanner.Run(all)
	s.pipe.presentOf = 0 // the wait may have been long
	for i, t := range steps {
		if t.call.Err = all[i].Err; cluster.Transient(t.call.Err) {
			t.call.Err = fmt.Errorf("%w: %w", errGivenUp, t.call.Err)
		}
		if !errors.Is(t.call.Err, cluster.ErrAlone) {
			t.partitions = max(all[i].Partitions, 1)
			srv.totals.Spanned.Add(t.partitions)
			noteSpan(s, t, all[i].Written)
		}
	}
}

// Likely returns the keys that a spanning transaction fetches in its first round trip.
func (t *step) Likely() []object.KeyRef { return command.LikelyOf(t.op) }

// spanned reports whether the step ran as a spanning transaction.
func (t *step) spanned() bool { return t.partitions > 0 }

// maySplit reports whether MULTI or a read of streams may run slot by slot, instead of as one spanning transaction.
func maySplit(s *session, keys []object.KeyRef, write bool) bool {
	slot, _ := s.srv.opt.Layout.SlotOf(keys)
	levels, set := s.levels.forKeys(s.ring, keys, slot), s.srv.live.Load()
	level := levels.Read
	if write {
		level = levels.Write
	}
	return !levels.Linear(write) && (set.MultiBySlot || set.PlainTransactions || !isMajority(level, int(s.ring.Place(slot).Replicas)))
}

// isMajority reports whether a level is QUORUM or above.
func isMajority(l cluster.Level, replicas int) bool { return !l.Sloppy && l.Level.Majority(replicas) }

// runsBySlot reports whether a command outside MULTI runs slot by slot. Caches send MGET and its variants with hundreds of keys, so
// these are transactions at LINEAR only.
func runsBySlot(s *session, e *entry, keys []object.KeyRef) bool {
	switch {
	case e.split == command.SplitNone:
		return false
	case e.split == command.SplitOwn:
		return maySplit(s, keys, e.write)
	}
	return !s.levels.forKeys(s.ring, keys, 0).Linear(e.write)
}

// limitError returns the reply to a spanning transaction that went over a limit.
func limitError(e *cluster.SpanLimitError) resp.Error {
	var what, setting string
	switch e.Limit {
	case cluster.SpanKeys:
		what, setting = fmt.Sprintf("touches more than %d keys", e.Most), "transaction-max-keys"
	case cluster.SpanBytes:
		what, setting = fmt.Sprintf("reads and writes more than %d bytes", e.Most), "transaction-max-bytes"
	default:
		what, setting = fmt.Sprintf("took more than %d ms", e.Most/1e6), "transaction-max-time"
	}
	return resp.Error("ERR the transaction " + what + ", the limit of " + setting + "; nothing was written")
}
