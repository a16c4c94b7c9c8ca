package command

import (
	"slices"

	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/engine/stream"
	"github.com/rondokv/rondo/resp"
)

// maxRoughWalk limits the entries that ACKED with ~ and without LIMIT removes one by one. A backlog then cannot make an XADD too large.
const maxRoughWalk = 10_000

// groupTrim is a trim with DELREF or ACKED, during one run of a seeking operation.
type groupTrim struct {
	trimming
	rows    keyRows
	stream  *stream.Stream
	groups  []group
	added   stream.ID       // by XADD; zero for XTRIM
	changes object.Mutation // not the operation's own, since the run may be discarded
}

// newGroupTrim returns an operation on a stream or a missing key.
func newGroupTrim(key []byte, db uint8, t trimming, eval func(*groupTrim) resp.Value) *seeking {
	o := newSeeking(key, db, func(r keyRows) resp.Value {
		if err := mismatch(r.state(), object.TypeStream); err != "" {
			return err.Value()
		}
		run := &groupTrim{trimming: t, rows: r, stream: r.open(), groups: r.allGroups()}
		if r.lacking() {
			return resp.Value{}
		}
		reply := eval(run)
		r.writes = append(r.writes, run.changes.Changes...)
		return reply
	}).withEntries()
	o.entryReader(0).ExpectLength(2, true)
	o.reads = o.appendReaders(nil)
	return o
}

func (t *groupTrim) xtrim() resp.Value { return resp.Int(int64(t.apply(t.planByPolicy()))) }

func (t *groupTrim) xadd(a *addEntry) resp.Value {
	if a.there && !t.rows.state().Exists() {
		return resp.Nil()
	}
	id, bad := a.nextID(t.stream)
	if bad != "" {
		return bad.Value()
	}
	if a.form == idGiven {
		t.rows.byName(stream.EntrySub(id))
	}
	t.rows.entries(func(r *stream.Reader) bool { return a.ready(r, t.stream, id) })
	t.added = id
	p := t.planByPolicy()
	t.stream.Add(&t.changes, id, a.fields)
	t.rows.notify("xadd")
	t.apply(p)
	return idReply(id)
}

// apply returns how many entries it has removed.
func (t *groupTrim) apply(p trimPlan) int {
	p.apply(t.stream, &t.changes)
	removed := p.entries + len(p.scattered)
	if removed > 0 {
		t.rows.notify("xtrim")
	}
	return removed
}

// read is keyRows.entries for a step that depends on all earlier reads.
func (t *groupTrim) read(step func(*stream.Reader) bool) {
	if !t.rows.lacking() {
		t.rows.entries(step)
	}
}

// planByPolicy decides what to trim. With DELREF, it also acknowledges these entries.
func (t *groupTrim) planByPolicy() (p trimPlan) {
	if t.policy == onlyAcked && len(t.groups) > 0 {
		return t.planAcked()
	}
	t.read(func(r *stream.Reader) (ok bool) {
		p, ok = t.plan(r, t.rows.state(), t.stream, t.added)
		return ok
	})
	if p.entries > 0 && !t.rows.lacking() {
		t.ackThrough(stream.Earlier(p.floor, t.stream.Last)) // the added id may differ in the next run
	}
	return p
}

// ackThrough acknowledges the entries up to an id in all groups. As in Redis, an id whose entry was removed earlier stays pending.
func (t *groupTrim) ackThrough(last stream.ID) {
	first, _ := t.stream.Floor.Next()
	for i := range t.groups {
		pending, _ := t.groups[i].selectPending(pendingFilter{from: first, to: last})
		for _, p := range pending {
			if _, found := t.rows.entry(t.stream, p.ID); found {
				t.groups[i].dropPending(p)
			}
		}
	}
}

// planAcked selects the oldest entries that no group needs.
func (t *groupTrim) planAcked() (p trimPlan) {
	w := ackedWalk{passed: t.stream.Floor, last: stream.MaxID(), maxFloor: stream.MaxID()}
	for i := range t.groups {
		g := &t.groups[i]
		w.last, w.maxFloor = stream.Earlier(w.last, g.Last), stream.Earlier(w.maxFloor, g.DeliveredThrough(t.stream))
	}
	if below, ok := t.below(); ok {
		w.last = stream.Earlier(w.last, below.To)
		t.minID, _ = w.last.Next() // unread entries need not be counted
	}
	counts := t.countFor(&t.trimming)
	if w.wanted = counts.excess; w.wanted > maxDropped {
		t.skipAcked(&w)
	}
	if t.rough && !t.limited {
		w.wanted = min(w.wanted, maxRoughWalk)
	}
	t.walk(&w)
	counts.excess = w.leading
	t.read(func(r *stream.Reader) (ok bool) {
		p, ok = counts.plan(r, t.stream, t.added)
		return ok
	})
	p.scattered = w.scattered
	return p
}

func (t *groupTrim) countFor(options *trimming) (c trimCounts) {
	t.read(func(r *stream.Reader) (ok bool) {
		c, ok = options.count(r, t.rows.state(), t.stream, t.added)
		return ok
	})
	return c
}

// skipAcked selects the entries before the first pending id by their number, so that a large trim need not load them.
func (t *groupTrim) skipAcked(w *ackedWalk) {
	first, _ := w.passed.Next()
	end := stream.Earlier(stream.Earlier(w.last, w.maxFloor), t.stream.Last)
	span := pendingFilter{from: first, to: end, most: 1}
	for i := range t.groups {
		if pending, _ := t.groups[i].selectPending(span); len(pending) > 0 {
			end = stream.Earlier(end, pending[0].ID)
		}
	}
	if first.Before(end) {
		w.leading = t.countFor(&trimming{by: trimByID, minID: end, limit: int64(w.wanted)}).excess
		w.wanted -= w.leading
		w.passed, _ = end.Prev()
	}
}

// walk checks entries until enough are selected.
func (t *groupTrim) walk(w *ackedWalk) {
	for more := true; more && w.wanted > 0 && w.passed.Before(w.last); {
		from, _ := w.passed.Next()
		next := stream.Range{From: from, To: w.last, Most: max(w.wanted, 4*w.kept)} // each load repeats the run, so the loads grow
		var entries []stream.Entry
		t.read(func(r *stream.Reader) (ok bool) {
			entries, ok = r.Range(t.stream, next)
			return ok
		})
		pending := t.pendingAmong(entries)
		for i := range entries {
			e := &entries[i]
			w.pass(e.ID, pending[e.ID] || slices.ContainsFunc(t.groups, func(g group) bool { return g.Awaits(t.stream, e) }))
		}
		more = len(entries) == next.Most
	}
	if !t.added.IsZero() {
		w.pass(t.added, w.last.Before(t.added))
	}
}

// pendingAmong returns the ids in the range of some entries that are pending in any group.
func (t *groupTrim) pendingAmong(entries []stream.Entry) map[stream.ID]bool {
	if len(entries) == 0 {
		return nil
	}
	ids := make(map[stream.ID]bool)
	for i := range t.groups {
		for _, row := range t.rows.all(t.groups[i].PendingBetween(entries[0].ID, entries[len(entries)-1].ID)) {
			ids[stream.PendingID(row.name)] = true
		}
	}
	return ids
}

// ackedWalk collects the entries that ACKED removes, in the order of their ids.
type ackedWalk struct {
	passed   stream.ID // the entries up to this id are decided
	last     stream.ID // the entries above this id stay
	maxFloor stream.ID // a higher floor could hide a late entry that a group has yet to deliver
	wanted   int       // how many more entries to select

	kept      int
	leading   int         // how many selected entries the floor can cover
	scattered []stream.ID // the other selected entries
}

func (w *ackedWalk) pass(id stream.ID, needed bool) {
	w.passed = id
	switch {
	case needed || w.wanted == 0:
		w.kept++
	case w.kept == 0 && !w.maxFloor.Before(id):
		w.leading, w.wanted = w.leading+1, w.wanted-1
	default:
		w.scattered, w.wanted = append(w.scattered, id), w.wanted-1
	}
}
