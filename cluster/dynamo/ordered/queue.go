package ordered

import (
	"slices"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo/inflight"
	"github.com/rondokv/rondo/cluster/dynamo/locks"
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/route"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// The oldest operation gets all its keys at once. A script that finds more keys gives them all back and keeps its place, so there is no deadlock.

// keyList is the keys of an operation.
type keyList struct {
	keys []locks.Key
	all  bool // it flushes a database
}

// lockSet is the keys of several operations.
type lockSet struct {
	keys locks.KeySet
	all  bool
}

func (s *lockSet) meets(l keyList) bool {
	meetsAll := s.all || l.all && s.keys.Len() > 0
	return meetsAll || s.keys.HasAny(l.keys)
}

func (s *lockSet) add(l keyList) {
	s.keys.Add(l.keys)
	s.all = s.all || l.all
}

func (s *lockSet) release() {
	s.keys.Release()
	s.all = false
}

// keysOf returns the keys of a read set, in the room of buf.
func (o *Role) keysOf(buf []locks.Key, reads *object.ReadSet) keyList {
	for _, ref := range reads.Keys {
		buf = append(buf, locks.KeyOf(o.Opts.Secret, ref))
	}
	return keyList{keys: buf, all: reads.Flush != 0}
}

// Enqueue lets a request wait for the ballot and for its keys. Unless this node leads, it tries to.
func (o *Role) Enqueue(now timing.Time, r *request.Call, reads *object.ReadSet) {
	op := o.ops.Create(r)
	op.Reads, op.Phase = *reads, inflight.Queued
	op.Flush = reads.Flush != 0
	eager, level := o.isEager(r, reads), o.counted(levelOf(r))
	if eager {
		level = r.WriteLevel
	} else {
		r.Reroute(route.Locked)
	}
	err := o.ops.RequireNow(op, level, true)
	if err == nil && o.view.Ballot == (wire.Ballot{}) {
		err = o.campaign()
	}
	if err != nil {
		o.dispatcher.Drop(now, op, err)
		return
	}
	r.Allowance = max(r.Allowance, op.Deadline()-now)
	t := o.add(op, queued)
	t.eager, t.keys = eager, o.keysOf(t.room[:0], reads)
	switch {
	case o.stepping || o.Out.Step.Batch:
		o.kick()
	case o.view.Ballot != wire.Ballot{} && o.taken.meets(t.keys) && !o.weakOverlaps(): // a pass follows whenever keys become free
		o.Stats.LockWaits++
		o.taken.add(t.keys)
	case !o.kicked:
		o.Step(now)
	}
}

// campaign makes this node try to lead.
func (o *Role) campaign() error {
	if o.Port.View().Lost {
		return errLogLost
	}
	o.Port.Campaign()
	return nil
}

// pass begins the operations whose keys are free, and answers those whose entries have spread.
func (o *Role) pass(now timing.Time) {
	o.taken.release()
	waiting := false
	for _, t := range o.turns {
		switch t.stage {
		case gathering, appended:
			o.taken.add(t.keys)
		case spreading:
			o.answerIfSpread(t)
		case queued:
			waiting = true
		}
	}
	if !waiting {
		return
	}
	for i := range o.stuck {
		o.taken.add(o.stuck[i].keys)
	}
	for i, t := range o.turns {
		switch {
		case t.stage != queued:
		case o.Out.Step.Batch:
			o.kick()
			return
		case o.view.Ballot == wire.Ballot{}:
			if !o.view.Campaigns {
				t.leave()
			}
		case o.awaitsNews(t) || o.taken.meets(t.keys):
			o.taken.add(t.keys)
		default:
			o.grant(now, t, o.turns[i:])
			if t.stage <= appended {
				o.taken.add(t.keys)
			}
		}
	}
}

// awaitsNews reports whether a write that reads must first hear of stray rows from a majority, and asks for that.
func (o *Role) awaitsNews(t *turn) bool {
	r := t.op.Req
	switch {
	case t.heard, t.eager, !r.Write, t.op.Reads.Blind, !o.weakOverlaps():
		return false
	case t.round == 0 && !o.gathers(r):
		t.round = o.Port.Confirm()
	}
	return t.round != 0
}

// grant runs an operation whose keys are free, together with the later operations that can join it. Its turn is the first of waiting.
func (o *Role) grant(now timing.Time, t *turn, waiting []*turn) {
	op := t.op
	if r := op.Req; r.Weak == request.WaitsFirst && !SuitsWeak(o.Env, r) {
		r.Reroute(route.Unlocked)
		r.Weak = request.WaitedBefore
		o.ops.Detach(op)
		o.dispatcher.WritePlain(now, r)
		return
	}
	t.ballot = o.view.Ballot
	if len(waiting) > 1 {
		o.batch(now, waiting)
	}
	op.Req.Logged = true
	if err := o.run(now, t); err != nil {
		o.dispatcher.Drop(now, op, err)
	}
}

// batch lets later operations join the first of waiting, so that a hot key takes one entry for all of them.
func (o *Role) batch(now timing.Time, waiting []*turn) {
	first := waiting[0]
	selected := locks.SelectBatch(len(waiting), func(i int) locks.Candidate {
		t := waiting[i]
		if t.stage != queued || t.eager != first.eager || o.taken.meets(t.keys) {
			return locks.Candidate{}
		}
		r := t.op.Req
		runsAlone := !inflight.Batchable(t.op) || o.ops.Hurried(now, t.op) || !o.isFresh(r)
		if runsAlone || r.Weak != request.NotWaited || o.awaitsNews(t) {
			return locks.Candidate{}
		}
		return locks.Candidate{Keys: t.keys.keys, Class: inflight.ClassOf(r, o.Env), Bytes: r.Bytes}
	})
	if selected == nil {
		return
	}
	joined := make([]*inflight.Op, len(selected))
	for i, at := range selected {
		joined[i] = waiting[at].op
	}
	o.ops.Join(joined, o.Opts.Batch)
	first.keys = o.keysOf(nil, &first.op.Reads)
}

// findsTakenKeys follows an evaluation that may have found more keys. If another operation has one of them, the turn waits for them all.
func (o *Role) findsTakenKeys(t *turn) bool {
	if len(t.op.Reads.Keys) == len(t.keys.keys) {
		return false
	}
	t.keys = o.keysOf(nil, &t.op.Reads)
	return o.taken.meets(t.keys)
}

// prolongWaits keeps the operations behind a merged entry from timing out while their queue moves.
func (o *Role) prolongWaits(now timing.Time, served keyList) {
	var moving lockSet
	for _, t := range o.turns {
		if t.stage != queued || t.op.Deadline()-now >= t.op.Req.Allowance/2 {
			continue
		}
		if moving.keys.Len() == 0 {
			moving.add(served)
		}
		if moving.meets(t.keys) {
			o.ops.Postpone(t.op, t.op.Req.Allowance/2)
		}
	}
}

// HoldsUp is called for a weak write on the Dynamo path. It reports whether the write must wait for its keys, because both it and an entry
// of this node would take the same next number of a counter, a sibling or a stream. Without a majority it takes numbers of its own instead.
func (o *Role) HoldsUp(op *inflight.Op) bool {
	if len(o.turns) == 0 {
		return false
	}
	var wanted lockSet
	wanted.add(o.keysOf(nil, &op.Reads))
	locked := func(t *turn) bool { return (t.stage == gathering || t.stage == appended) && wanted.meets(t.keys) }
	if !slices.ContainsFunc(o.turns, locked) {
		return false
	}
	r := op.Req
	leads := o.Port.Leader() == o.Opts.ID && o.PromptMajority()
	if leads && !r.StandsIn && !r.RefusedBy(o.Opts.ID) {
		r.Weak = max(r.Weak, request.WaitsFirst)
		return true
	}
	o.Disowned = o.Host.Now()
	return false
}
