package sim

import (
	"errors"
	"slices"

	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/operation/home"
	"github.com/rondokv/rondo/cluster/operation/span"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// With the feature spans, the keys of each group lie in several slots. An operation on keys of several slots then runs through
// package span, and the other operations on the same keys run as before.

// scatter moves the keys of the groups to several slots. Some keys still share a slot, and some slots share a partition. The
// fields of some hashes become counters.
func (p *plan) scatter(r rng) {
	if p.limits.InFlight > 0 {
		p.limits.InFlight = maxGroup + 1 // as in a real node, a partition can take all steps that one transaction sends at once
	}
	if p.profile == ProfileCalm {
		p.deadline = 8 * second // on a slow network, the operations of all clients on one key take seconds
	}
	for _, g := range p.register.groups {
		for _, key := range g.keys {
			p.keys[key].counts = p.keys[key].class == classHash && r.chance(0.5)
		}
		p.scatterGroup(r, g)
	}
}

func (p *plan) scatterGroup(r rng, g group) {
	for i, key := range g.keys[1:] {
		switch earlier := p.keys[oneOf(r, g.keys[:i+1]...)].slot; r.IntN(5) {
		case 0:
			p.keys[key].slot = earlier ^ object.Slot(b2u(i == 0))
		case 1:
			p.keys[key].slot = earlier ^ object.Slot(r.between(1, 15))
		default:
			p.keys[key].slot = (earlier + object.Slot(r.between(1, object.SlotCount-1))) % object.SlotCount
		}
	}
}

// spans reports whether commands have keys of several slots.
func (p *plan) spans(commands []command) bool {
	return slices.ContainsFunc(commands, func(c command) bool { return p.keys[c.key].slot != p.keys[commands[0].key].slot })
}

// spanning is a node's part in transactions over several slots.
type spanning struct {
	opts      *local.Options
	random    rng
	directory home.Directory
	sent      map[uint64]*sentSteps // the multi-steps that have time left, by ID
	lastID    uint64
}

// drawSpanLimits draws limits, which a few transactions exceed while there are faults.
func (w *world) drawSpanLimits(r rng) span.Limits {
	switch {
	case w.plan.profile == ProfileCalm, w.plan.onlyHiccups:
		return span.Limits{Time: 30 * second}
	case w.phase == chaos && r.chance(0.03):
		return span.Limits{Keys: oneOf(r, 0, 2), Bytes: oneOf(r, 0, 700), Time: r.log(5*millisecond, second)}
	}
	return span.Limits{Time: 6 * second} // so long the keys stay locked after a lost Release
}

// resolvePause is the least time between two tries to resolve an entry.
const resolvePause = 50 * millisecond

// resolve handles a local.EventDoubt.
func (n *node) resolve(e *wire.Entry) {
	if slices.ContainsFunc(n.tasks, func(t *task) bool { return t.resolves == e.Stamp }) {
		return
	}
	n.w.totals.Doubts++
	t := &task{node: n, timeout: n.w.plan.deadline, resolves: e.Stamp}
	t.start(func() error {
		err := span.Resolve(t, e)
		if err != nil {
			t.Sleep(resolvePause)
		}
		return err
	}, func(error) {})
}

// spanOutcome sorts the errors of a transaction over several slots. Only one of them leaves open whether anything was stored.
func (w *world) spanOutcome(rec *record, err error) outcome {
	timeout, late := errors.AsType[*request.TimeoutError](err)
	_, limited := errors.AsType[*span.LimitError](err)
	_, remote := errors.AsType[*request.RemoteError](err)
	switch {
	case late && timeout.Progress == request.Unknown:
		return unknown
	case late, limited, remote, errors.Is(err, span.ErrAlone) && w.alone:
		return refused
	}
	return w.outcomeOf(rec, err)
}

// checkCalm is a part of I12: without faults, no operation fails on a group of several slots, and no step does. So none starves, and there is
// no deadlock. A coordinator would get out of a deadlock after the timeout of a step, and its client would never know.
func (w *world) checkCalm(rec *record) {
	if key := rec.commands[0].key; w.plan.profile == ProfileCalm && w.plan.has(featureSpans) && w.plan.groupOf(key) != nil &&
		rec.err != nil && !errors.Is(rec.err, span.ErrAlone) && !rec.leftToPrimary(rec.err) {
		w.fail("I12 answers", key, "nothing is wrong, yet %v", rec)
	}
}

// overtaken returns when the earliest transaction began that a plain read may come before although a later write has ended. It returns the
// read's own beginning if there is none.
//
//	T has read A and is about to write B; the primary of A fails, and T's lock with it
//	W writes A, and is answered: it comes after T
//	R reads B without a lock, before T is committed: it comes before T, and so before W
func overtaken(p *plan, read *record, all []*record) Time {
	if read.write || read.spans || read.levels[0] == atLinear {
		return read.invoked
	}
	for _, t := range all {
		if t.invoked >= read.invoked {
			break
		}
		if !t.spans || t.outcome == refused || t.outcome == succeeded && t.finished < read.invoked {
			continue
		}
		for _, results := range t.tries {
			writes := func(slot object.Slot) bool {
				for i, c := range t.commands {
					if results[i].applied && p.keys[c.key].slot == slot {
						return true
					}
				}
				return false
			}
			onlyReads := slices.ContainsFunc(t.commands, func(c command) bool { return !writes(p.keys[c.key].slot) }) ||
				slices.ContainsFunc(t.batchKeys, func(key object.KeyRef) bool { return !writes(layout.Slot(key)) })
			if writes(p.keys[read.commands[0].key].slot) && onlyReads {
				return t.invoked
			}
		}
	}
	return read.invoked
}
