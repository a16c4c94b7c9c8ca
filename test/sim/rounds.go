package sim

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/datatype/object"
)

// Deletion rounds begin now and then while clients work, at nodes that take themselves for the primary. At the end there is one of every
// partition, and then every key is read again.

// schedulePurge lets a standalone node purge the rows of a flushed database soon, while clients work and the ring may grow.
func (n *node) schedulePurge(p int) {
	if t := &n.transfers[p]; !t.purges && n.owesPurge(p) {
		t.purges = true
		n.w.after(5*millisecond, n, func() {
			n.transfers[p].purges = false
			n.step(p, func(part *dynamo.Partition) { part.BeginPurge() })
		})
	}
}

func (n *node) owesPurge(p int) bool {
	return n.target != nil && len(n.target.Members) == 1 && object.NodeID(n.target.Members[0].ID) == n.id && n.parts[p].DatabaseRow(0).Leftover
}

// checkPurged is more of I29: a database that is marked as purged has no row that its tombstone covers entirely.
func (n *node) checkPurged(p int) {
	row := n.parts[p].DatabaseRow(0)
	if row.Leftover || row.Tombstone.IsZero() {
		return
	}
	for key := range n.w.plan.keys {
		if k := &n.w.plan.keys[key]; k.db != 0 || n.w.partitionOf(k.slot) != p {
			continue
		}
		n.w.totals.Checks[checkForgets]++
		k := n.keyState(key)
		left := k.Row.Left(k.Database, 0)
		above := slices.ContainsFunc(k.Elements, func(e object.ElementState) bool { return k.Database.Before(e.Row.Stamp) })
		if left.IsZero() && !above && (!k.Row.IsZero() || len(k.Elements) > 0) {
			n.w.fail("I29 forgets", key, "node %d has ended a purge and still stores a flushed key:\n%s", n.index, n.w.replicas(key))
		}
	}
}

// scheduleRounds lets rounds begin.
func (w *world) scheduleRounds() {
	every := w.plan.rounds
	if every == 0 {
		return
	}
	r := w.plan.rng("rounds")
	var next func()
	next = func() {
		if w.phase != chaos {
			return
		}
		p := w.partitionOf(w.plan.keys[r.IntN(len(w.plan.keys))].slot)
		for _, n := range w.nodes {
			if n.up && n.pausedUntil <= w.now && len(n.parts) > p {
				n.step(p, func(part *dynamo.Partition) { part.BeginRound(n.time()) })
			}
		}
		w.after(r.around(every), nil, next)
	}
	w.after(r.around(every), nil, next)
}

// lastRounds has one more round of each partition that has keys, until all have forgotten what is dead.
type lastRounds struct {
	began bool
	due   []int // partitions
	since Time
	asked bool   // a round of the first has begun
	base  uint64 // rounds that had forgotten before
	read  bool   // the keys are being read again, or were
	// audited: an audit ran beside the round. It can copy a tombstone back to an owner that has purged, so another round follows.
	audited bool
}

func (f *finale) rounds() {
	w, l := f.w, &f.last
	if !l.began {
		l.began, l.since = true, w.now
		w.audits.beforeLastRounds()
		w.after(w.windowLeft(), nil, f.rounds)
		for key := range w.plan.keys {
			if p := w.partitionOf(w.plan.keys[key].slot); !slices.Contains(l.due, p) {
				l.due = append(l.due, p)
			}
		}
		return
	}
	if f.epoch != w.doc.Epoch { // a late admin command, which may leave a single node, and so no rounds
		f.wait()
		return
	}
	if w.now-l.since > maxQuiet {
		w.fail("I29 forgets", -1, "after %d s without faults no round has purged without an audit beside it: %+v", maxQuiet/second, f.primary(l.due[0]).parts[l.due[0]].Stats())
		return
	}
	p := l.due[0]
	n := f.primary(p)
	passing := n.parts[p].Audit.Status().Passing
	l.audited = l.audited || passing
	switch part := n.parts[p]; {
	case part.Round():
	case passing && w.now-l.since > maxQuiet/4: // rounds come first, so rounds without a pause make an audit several times slower
	case l.asked && part.Stats().RoundsForgot > l.base && !l.audited:
		l.asked, l.since = false, w.now // the audit of one partition can take minutes
		if l.due = l.due[1:]; len(l.due) == 0 {
			w.after(50*millisecond, nil, f.wait)
			return
		}
	default:
		l.asked, l.base, l.audited = true, part.Stats().RoundsForgot, false
		n.step(p, func(part *dynamo.Partition) { part.BeginRound(n.time()) })
	}
	w.after(20*millisecond, nil, f.rounds)
}

// checkLevel is I30: after a round all owners have the same rows of a key, whatever each of them had missed, though nobody has read it.
func (f *finale) checkLevel() {
	w := f.w
	for key := range w.plan.keys {
		var first []byte
		for i, n := range w.replicasOf(key) {
			w.totals.Checks[checkLevel]++
			if rows, _ := n.canonical(key); i == 0 {
				first = rows
			} else if !bytes.Equal(rows, first) {
				w.fail("I30 level", key, "replicas differ after a round:\n%s", w.replicas(key))
			}
		}
	}
}

// checkAllGone ends the run.
func (f *finale) checkAllGone() {
	for key := range f.w.plan.keys {
		for _, n := range f.w.replicasOf(key) {
			n.checkGone(key)
		}
	}
	f.w.audits.loseRow()
}

// primary returns the first replica of a partition.
func (f *finale) primary(p int) *node {
	for key := range f.w.plan.keys {
		if f.w.partitionOf(f.w.plan.keys[key].slot) == p {
			return f.w.replicasOf(key)[0]
		}
	}
	panic("sim: a partition without keys")
}

// touchedKeys returns the keys whose rows are among the writes.
func (w *world) touchedKeys(writes []object.Write) (keys []int) {
	for i := range writes {
		rk, err := object.ParseRowKey(writes[i].Key)
		if err != nil || rk.Database {
			continue
		}
		if key := w.keyNamed(rk.Ref.Name); len(keys) == 0 || keys[len(keys)-1] != key {
			keys = append(keys, key)
		}
	}
	return keys
}

// applyForgetting stores a batch that removes what a round has let go, and notes what that is.
//
// I29: nothing of it is alive, and nothing that it had covered shows later.
func (n *node) applyForgetting(writes []object.Write, apply func()) {
	keys := n.w.touchedKeys(writes)
	before := make([]object.KeyState, len(keys))
	for i, key := range keys {
		before[i] = n.keyState(key)
	}
	apply()
	for i, key := range keys {
		after := n.keyState(key)
		if why := n.w.keys[key].forget(&before[i], &after); why != "" {
			n.w.fail("I29 forgets", key, "node %d removes %s, which is alive: %s", n.index, why, describeRow(false, before[i].Row.AppendRow(nil)))
		}
		n.w.totals.Checks[checkForgets]++
	}
}

// forget notes what is gone from a key. It names what was alive.
func (k *keyHistory) forget(was, is *object.KeyState) string {
	clear := object.MaxOf(was.Database, was.Row.Tombstone)
	f := &k.forgotten
	// A full node removes covered rows without a round. Other replicas may still lack them, and the tombstone that covers them.
	early := func(s, cover object.Stamp) bool { return s.HLC > was.Forgotten && s.Before(cover) }
	if is.Row.Tombstone.Before(was.Row.Tombstone) && !early(was.Row.Tombstone, was.Database) {
		f.cleared = object.MaxOf(f.cleared, was.Row.Tombstone)
	}
	if is.Row.Expiry.Stamp.Before(was.Row.Expiry.Stamp) {
		f.expiry = object.MaxOf(f.expiry, was.Row.Expiry.Stamp)
		if was.Row.Expiry.At != 0 && clear.Before(was.Row.Expiry.Stamp) {
			return fmt.Sprint("an expiry at ", was.Row.Expiry.At)
		}
	}
	if is.Row.Value.Stamp.Before(was.Row.Value.Stamp) {
		f.value = object.MaxOf(f.value, was.Row.Value.Stamp)
		if was.Row.Value.Kind != object.ValueNone && clear.Before(was.Row.Value.Stamp) {
			return "a value"
		}
	}
	if set := was.Row.Siblings; set != nil && is.Row.Siblings == nil {
		for i := range set.Values {
			if clear.Before(set.Values[i].Stamp) {
				return "a sibling"
			}
		}
		k.forgottenContext = object.MaxOf(k.forgottenContext, set.Updated)
	}
	for i := range was.Elements {
		e := &was.Elements[i]
		if j, ok := is.FindElement(e.Sub); ok && !is.Elements[j].Row.IsZero() {
			continue
		}
		if e.Row.Alive(clear, 0) {
			return "element " + string(e.Sub[1:])
		}
		if k.removals == nil {
			k.removals = map[string]object.Stamp{}
		}
		k.removals[string(e.Sub)] = object.MaxOf(k.removals[string(e.Sub)], e.Row.Stamp)
		if at := fieldOf(e.Sub) - 'a'; (len(e.Sub) == 2 || e.Sub[0] == object.SubStringPage) && at < fields && !early(e.Row.Stamp, clear) {
			f.elements[at] = object.MaxOf(f.elements[at], e.Row.Stamp)
		}
	}
	return ""
}

// without returns a row as it is compared with those of other replicas, which may have forgotten more.
func (k *keyHistory) without(r *object.KeyRow) {
	f := &k.forgotten
	if !f.cleared.Before(r.Tombstone) {
		r.Tombstone, r.Seen = object.Stamp{}, slices.DeleteFunc(slices.Clone(r.Seen), func(t object.Total) bool { return !f.cleared.Before(t.Stamp) })
	}
	if r.Expiry.At == 0 && !f.expiry.Before(r.Expiry.Stamp) {
		r.Expiry = object.Expiry{}
	}
	if r.Value.Kind == object.ValueNone && !f.value.Before(r.Value.Stamp) {
		r.Value = object.Value{}
	}
	if s := r.Siblings; s != nil && len(s.Values) == 0 && !k.forgottenContext.Before(s.Updated) {
		r.Siblings = nil
	}
}

// removed reports whether an element is a tombstone that some replica has removed after a round. left is the element under its key's clear.
func (k *keyHistory) removed(sub []byte, left *object.ElementRow) bool {
	return left.Tombstone && !k.removals[string(sub)].Before(left.Stamp)
}

// checkForgotten checks that what was gone before an operation began does not show: more of I29, and I3 once more.
func (w *world) checkForgotten(rec *record, i int) {
	c, saw, f := &rec.commands[i], &rec.results[i].saw, &rec.before[i].forgotten
	w.totals.Checks[checkForgets]++
	if saw.present && !saw.isNumber && len(saw.siblings) == 0 && saw.value.Before(f.cleared) {
		w.fail("I29 forgets", c.key, "a value shows that was cleared at %v, which was forgotten: %v", f.cleared, rec)
	}
	for j, e := range saw.elements {
		if e.alive && e.stamp.Before(object.MaxOf(f.cleared, f.elements[j])) {
			w.fail("I29 forgets", c.key, "element %c shows that was removed by what was forgotten: %v", fieldName(j), rec)
		}
	}
}

// checkGone checks, after the last rounds, that no replica stores a key of which nothing is alive.
func (n *node) checkGone(key int) {
	k := n.keyState(key)
	for i := range k.Elements {
		if k.Elements[i].Row.Key != nil {
			return // it may expire yet, or what was seen of it is kept
		}
	}
	if k.Stored() || k.Row.Expiry.At != 0 || k.Row.IsZero() && len(k.Elements) == 0 {
		return
	}
	n.w.fail("I29 forgets", key, "node %d still stores what is dead after a round:\n%s", n.index, n.w.replicas(key))
}
