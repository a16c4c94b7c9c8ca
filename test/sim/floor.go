package sim

import "github.com/rondokv/rondo/datatype/object"

// floor is a lower bound of what the rows of a key hold somewhere: the greatest stamp of each field and, for a counter that is
// only ever added to, its sum.
//
// Floors make I1, I4, I9 and I11 cheap to check. When an operation succeeds with acks of w replicas, at least w of them hold what
// it wrote, or something greater: replicas merge, and an ack is sent only once the rows are durable. That raises the floors of
// 1..w replicas. A later operation that reads r replicas shares one with them if w + r > N. So it must see at least the floor of
// N-r+1 replicas as it was when the operation began. Clocks play no part in this, only the order in real time of one answer and
// another beginning.
//
// What a QUORUM read has shown counts like a write acknowledged by a majority, since it is answered only once a majority holds
// it. The same holds for what an operation read before it wrote at QUORUM and, whatever the level at which it wrote, for keys
// that it showed and did not change. For keys that it changed at ONE it promises nothing. What was read below QUORUM is held by
// the replicas that were asked.
type floor struct {
	value, expiry, cleared object.Stamp
	elements               [fields]object.Stamp
	count                  int64
}

func (f *floor) raise(g *floor) {
	f.value = object.MaxOf(f.value, g.value)
	f.expiry = object.MaxOf(f.expiry, g.expiry)
	f.cleared = object.MaxOf(f.cleared, g.cleared)
	for i := range f.elements {
		f.elements[i] = object.MaxOf(f.elements[i], g.elements[i])
	}
	f.count = max(f.count, g.count)
}

// pair separates what was written from what was shown, to name the broken invariant.
type pair struct{ acked, shown floor }

// edges are times that a later read at QUORUM must respect, by tokens alone and no stamps: the latest beginning of an operation
// that has been acknowledged at QUORUM or above and ...
type edges struct {
	wrote   Time // ... wrote or ended the value
	cleared Time // ... ended everything of the key
	set     Time // ... left a value there that no expiry of its own ends
}

// before is what was known of a key when an operation began.
type before struct {
	need  int // replicas that the operation will have seen
	floor pair
	// strong is what a majority was known to hold, whatever the level of the operation.
	strong pair
	edges  edges
	count  int // touches of the key until then
	// forgotten is keyHistory.forgotten.
	forgotten floor
}

func (w *world) snapshot(rec *record, c *command) (b before) {
	k := &w.keys[c.key]
	b.strong, b.forgotten = k.floors[w.majority(c.key)], k.forgotten
	b.need, b.edges, b.count = w.readNeed(rec, c.key), k.edges, len(k.touched)
	switch {
	case rec.client < 0:
		b.floor = b.strong
		if !w.lost {
			b.floor = k.floors[0] // hints are delivered: all that was ever acknowledged
		}
	case b.need <= 1 && w.nodes[rec.node].guard.oldDisk:
		// Floors assume that a replica keeps its acknowledged rows. This node has not, and only a peer can tell it so. Levels that need
		// a peer stay checked.
		b.need, b.forgotten = 0, floor{}
	case b.need > 0:
		b.floor = k.floors[k.replicas-b.need+1]
	}
	return b
}

// learn raises floors and edges after a success.
func (w *world) learn(rec *record) {
	mutated := false
	for i := range rec.results {
		mutated = mutated || rec.results[i].applied
	}
	for i := range rec.commands {
		c, res := &rec.commands[i], &rec.results[i]
		k, writes, majority := &w.keys[c.key], w.writeNeed(rec, c.key), w.majority(c.key)
		if res.applied {
			left := rec.left(i)
			for n := 0; n <= writes; n++ {
				k.floors[n].acked.raise(&left)
			}
			if writes >= majority {
				k.edges.pass(rec, c)
				k.replace(rec, i)
				k.settle(rec, i)
				if res.at != 0 {
					k.ended = append(k.ended, touch{rec, i})
				}
			}
		}
		if res.looked && rec.before[i].need >= majority && (!mutated || !res.applied || writes >= majority) {
			k.lapse(rec, i)
			shown := res.saw.floor()
			for n := 0; n <= majority; n++ {
				k.floors[n].shown.raise(&shown)
			}
		}
	}
}

// left is the floor that command i leaves: the fields that it wrote.
func (r *record) left(i int) floor { return r.commands[i].left(r.at(i), &r.results[i]) }

// left is the floor that the command leaves at a stamp.
func (c *command) left(s object.Stamp, res *result) (f floor) {
	switch c.verb {
	case verbSet, verbSetEx, verbGetSet, verbSetNX:
		f.value, f.expiry, f.cleared = s, s, s.Below()
	case verbSetKeepTTL:
		f.value, f.cleared = s, s.Below()
	case verbAppend:
		f.value = s
	case verbDel:
		f.expiry, f.cleared = s, s
	case verbFlush:
		f.cleared = s
	case verbExpire, verbPersist:
		f.expiry = s
	case verbHDel:
		if res.saw.elements[c.field-'a'].alive {
			f.elements[c.field-'a'] = s
		} else { // it has only removed a string that the hash was hiding
			f.value = s
		}
	case verbHSet, verbHSetBlind, verbHIncr, verbHExpire, verbHPersist:
		f.elements[c.field-'a'] = s
	case verbHSweep:
		f.elements[c.field-'a'] = res.swept
	}
	return f
}

func (s *seen) floor() (f floor) {
	f.value, f.expiry, f.cleared = s.value, s.expiry, s.cleared
	for i := range s.elements {
		f.elements[i] = s.elements[i].stamp
	}
	if s.isNumber {
		f.count = s.number
	}
	return f
}

func (e *edges) pass(rec *record, c *command) {
	switch c.verb {
	case verbSet, verbGetSet, verbSetNX:
		e.set = max(e.set, rec.invoked)
		fallthrough
	case verbSetEx, verbSetKeepTTL, verbDel, verbFlush:
		e.cleared = max(e.cleared, rec.invoked)
		fallthrough
	case verbAppend:
		e.wrote = max(e.wrote, rec.invoked)
	}
}

// settled is a write of a key's value that was acknowledged at QUORUM or above: where it was evaluated, and when it was answered.
type settled struct {
	at       object.Stamp
	finished Time
	rec      *record
	resets   bool
}

// settle notes such a write.
func (k *keyHistory) settle(rec *record, i int) {
	if v := rec.commands[i].verb; v.clears() || v == verbAppend {
		k.settled = append(k.settled, settled{at: rec.results[i].stamp, finished: rec.finished, rec: rec, resets: v.resets() && v != verbFlush})
	}
}

// overwritten records that an operation replaced a value which it had seen: its stamp, and when it was answered.
type overwritten struct {
	finished Time
	by       object.Stamp
}

// replace notes what an operation that looked has seen and written over.
func (k *keyHistory) replace(rec *record, i int) {
	c, res := &rec.commands[i], &rec.results[i]
	if !res.looked {
		return
	}
	note := func(token uint64) {
		if o, ok := k.replaced[token]; !ok || rec.finished < o.finished {
			k.replaced[token] = overwritten{finished: rec.finished, by: rec.at(i)}
		}
	}
	whole := c.verb == verbDel || c.verb == verbGetSet
	if token, ok := lastToken(res.saw.text); ok && (whole || c.verb == verbAppend) {
		note(token)
	}
	for f := range res.saw.elements {
		if e := &res.saw.elements[f]; e.alive && (whole || c.field == fieldName(f)) {
			note(e.token)
		}
	}
}

// below checks what an operation saw against a floor. It names the field that is behind, "" for none.
//
// A clear stands for all that it covers: a field that is gone because of it is not lost. A passed expiry is no clear here: it
// shadows, the field stays. But replicas that are asked for the number of elements agree on those that show, and on none that is hidden.
//
// gone is what deletion rounds have removed: it need not be there.
func (s *seen) below(f, gone *floor) string {
	cleared := object.MaxOf(s.cleared, gone.cleared)
	covered := cleared
	if s.counted {
		covered = object.MaxOf(covered, s.clear)
	}
	switch {
	case object.MaxOf(object.MaxOf(s.value, gone.value), cleared).Before(f.value):
		return "value below " + f.value.String()
	case cleared.Before(f.cleared):
		return "cleared below " + f.cleared.String()
	case object.MaxOf(s.expiry, gone.expiry).Before(f.expiry):
		return "expiry below " + f.expiry.String()
	}
	for i := range s.elements {
		if s.which>>i&1 != 0 && object.MaxOf(object.MaxOf(s.elements[i].stamp, gone.elements[i]), covered).Before(f.elements[i]) {
			return "element " + string(fieldName(i)) + " below " + f.elements[i].String()
		}
	}
	return ""
}

func (w *world) checkFloors(rec *record, i int) {
	c, res, b := &rec.commands[i], &rec.results[i], &rec.before[i]
	w.checkForgotten(rec, i)
	gone := &w.keys[c.key].forgotten
	if w.alone {
		// Alone on the ring what is dead goes at once, with its stamps. What tokens tell is checked all the same.
		return
	}
	if rec.client < 0 {
		// I1 and I11: at the end everything that was ever acknowledged, at whichever level.
		strong := &w.keys[c.key].floors[w.majority(c.key)].acked
		w.totals.Checks[checkAcked]++
		w.totals.Checks[checkWeak]++
		if field := res.saw.below(strong, gone); field != "" {
			w.fail("I1 acked", c.key, "%s at the end: %v", field, rec)
		}
		if field := res.saw.below(&b.floor.acked, gone); field != "" {
			w.fail("I11 weak", c.key, "%s at the end: %v", field, rec)
		}
	} else if b.need > 0 {
		w.totals.Checks[checkFresh]++
		if field := res.saw.below(&b.floor.acked, gone); field != "" {
			w.fail("I9 fresh", c.key, "%s: %v", field, rec)
		}
	}
	if b.need == 0 {
		return
	}
	w.totals.Checks[checkMonotonic]++
	if field := res.saw.below(&b.floor.shown, gone); field != "" {
		w.fail("I4 monotonic", c.key, "%s: %v", field, rec)
	}
	// I3 by the stamps of the operations themselves: what shows is above every clear that was acknowledged.
	w.totals.Checks[checkRevived]++
	clear := b.floor.acked.cleared
	if res.saw.present && !res.saw.isNumber && len(res.saw.siblings) == 0 && res.saw.value.Before(clear) {
		w.fail("I3 revived", c.key, "a value shows that was cleared at %v: %v", clear, rec)
	}
	for f, e := range res.saw.elements {
		if e.alive && e.stamp.Before(clear) {
			w.fail("I3 revived", c.key, "element %c shows that was cleared at %v: %v", fieldName(f), clear, rec)
		}
	}
}
