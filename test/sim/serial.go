package sim

import (
	"cmp"
	"encoding/binary"
	"math"
	"math/rand/v2"
	"slices"

	"github.com/rondokv/rondo/datatype/object"
)

// checkGroupOrder is I35: one order of the operations on a group explains all that they saw of its keys, and no operation comes before one that was
// answered before it began. That holds under every fault, and for reads at QUORUM too. So no transaction of a group shows in part.
//
// An operation of unknown outcome may take effect at any later time, as one of its evaluations, or never. An operation judges expiries by
// its own stamp, and a key that one has seen expire stays expired in that era. The search is that of checkLinear.
//
// There is one exception, in groups of several slots: see overtaken.
func (w *world) checkGroupOrder(g *group) {
	s := serial{plan: w.plan, group: g, tried: map[[2]uint64]bool{}}
	for _, rec := range w.records {
		switch {
		case w.plan.groupOf(rec.commands[0].key) != g || rec.outcome == refused:
		case rec.commands[0].verb == verbSweep:
			if w.clocks != nil && len(rec.tries) > 0 { // only a time that goes back shows whether a key was swept
				s.unknown = append(s.unknown, rec)
			}
		case rec.outcome == succeeded:
			s.known = append(s.known, rec)
		case len(rec.tries) > 0:
			s.unknown = append(s.unknown, rec)
		}
	}
	s.placed = make([]bool, len(w.records))
	s.allowOvertaking(w.records)
	switch {
	case s.search(cells{}, 0, 0):
		w.totals.Checks[checkSerial]++
		w.checkBackups(&s)
	case s.steps >= maxLinear:
		w.totals.Checks[checkUndecided]++
	default:
		stuck := slices.MinFunc(s.stuck, func(a, b *record) int { return cmp.Compare(a.finished, b.finished) })
		if w.violation != nil {
			return
		}
		w.fail("I35 serial", -1, "no order of the operations on a group explains %v", stuck)
		for _, rec := range w.records {
			if w.plan.groupOf(rec.commands[0].key) == g && rec.outcome != refused && rec.invoked <= stuck.finished {
				w.violation.History = append(w.violation.History, rec.String())
			}
		}
	}
}

// maxGroup is how many keys a group has at most.
const maxGroup = 4

// cell is the state of a key of a group.
type cell struct {
	model
	expireAt int64
	// hiddenBefore is the first era in which no read has found the key expired. If the time goes back before a write, the key shows again.
	hiddenBefore object.EraID
	written      object.Stamp // a write with an earlier stamp cannot come next: replicas would discard it
}

type cells [maxGroup]cell

type serial struct {
	plan           *plan
	group          *group
	known, unknown []*record // by beginning
	placed         []bool    // by id
	tried          map[[2]uint64]bool
	steps          int
	follows        map[uint32][]*record // by id of a read whose beginning was moved back: the operations that still come before it

	furthest Time      // the latest answer that the search has had to explain next
	stuck    []*record // the operations that could have come next there
}

// allowOvertaking moves the beginning of plain reads back as far as overtaken permits. Such a read still comes after all operations on its own
// slot that were answered before it began. A snapshot could see both the later write and the state before the transaction, so it is left out.
func (s *serial) allowOvertaking(all []*record) {
	if !s.plan.has(featureSpans) {
		return
	}
	s.follows = map[uint32][]*record{}
	s.known = slices.DeleteFunc(s.known, func(read *record) bool { return read.unlocked && overtaken(s.plan, read, all) != read.invoked })
	for i, read := range s.known {
		early := *read
		if early.invoked = overtaken(s.plan, read, all); early.invoked == read.invoked {
			continue
		}
		inSlot := func(c command) bool { return s.plan.keys[c.key].slot == s.plan.keys[read.commands[0].key].slot }
		for _, rec := range s.known[:i] {
			if early.invoked <= rec.finished && rec.finished < read.invoked && slices.ContainsFunc(rec.commands, inSlot) {
				s.follows[read.id] = append(s.follows[read.id], rec)
			}
		}
		s.known[i] = &early
	}
	slices.SortStableFunc(s.known, func(a, b *record) int { return cmp.Compare(a.invoked, b.invoked) })
}

// search extends the order. All of known before first are placed, and set is a hash of all that are.
func (s *serial) search(state cells, first int, set uint64) bool {
	for first < len(s.known) && s.placed[s.known[first].id] {
		first++
	}
	if first == len(s.known) {
		return true
	}
	mark := [2]uint64{set, state.hash()}
	if s.tried[mark] {
		return false
	}
	s.tried[mark] = true
	limit := Time(math.MaxInt64)
	var next []*record
	for _, rec := range s.known[first:] {
		if rec.invoked > limit {
			break
		}
		if !s.placed[rec.id] {
			next, limit = append(next, rec), min(limit, rec.finished)
		}
	}
	if limit >= s.furthest {
		s.furthest, s.stuck = limit, slices.Clone(next)
	}
	// The order of the stamps is nearly always right.
	slices.SortFunc(next, func(a, b *record) int { return a.results[0].stamp.Compare(b.results[0].stamp) })
	for _, rec := range next {
		if rec.invoked <= limit && s.try(state, rec, rec.results, first, set) {
			return true
		}
	}
	for _, rec := range s.unknown {
		if rec.invoked <= limit && !s.placed[rec.id] && slices.ContainsFunc(rec.tries, func(results []result) bool { return s.try(state, rec, results, first, set) }) {
			return true
		}
	}
	return false
}

// try places one evaluation of an operation next.
func (s *serial) try(state cells, rec *record, results []result, first int, set uint64) bool {
	if s.steps >= maxLinear || slices.ContainsFunc(s.follows[rec.id], func(o *record) bool { return !s.placed[o.id] }) {
		return false
	}
	for i := range results {
		c := &rec.commands[i]
		if !results[i].skipped && !state[c.key-s.group.keys[0]].apply(s.plan, c, &results[i]) {
			return false
		}
	}
	s.steps++
	s.placed[rec.id] = true
	found := s.search(state, first, set^rand.NewPCG(uint64(rec.id), 1).Uint64())
	s.placed[rec.id] = false
	return found
}

// apply runs a command as Redis would. It returns false if the command has seen something else.
func (k *cell) apply(p *plan, c *command, res *result) bool {
	if c.verb == verbSweep {
		expired := k.expireAt != 0 && k.expireAt == res.saw.expireAt && k.expireAt < res.stamp.HLC.UnixMilli()
		*k = cell{written: k.written}
		return expired
	}
	if res.applied {
		if !k.written.Before(res.stamp) {
			return false
		}
		k.written = res.stamp
	}
	if now := res.stamp.HLC; k.expireAt != 0 && (k.expireAt < now.UnixMilli() || now.EraID() < k.hiddenBefore) {
		if !res.applied {
			k.hiddenBefore = max(k.hiddenBefore, now.EraID()+1)
			return new(cell).apply(p, c, res)
		}
		k.model, k.expireAt = model{}, 0
	}
	if res.applied {
		k.hiddenBefore = 0
	}
	existed := k.exists
	l := linear{class: p.keys[c.key].class, padded: p.padded}
	var ok bool
	if k.model, ok = l.run(k.model, c, res); !ok {
		return false
	}
	switch {
	case !k.exists, c.verb == verbPersist:
		k.expireAt = 0
	case c.verb == verbExpire, c.verb == verbSetNX && !existed, c.verb != verbSetNX && c.verb.clears():
		k.expireAt = res.at
	}
	return true
}

func (c *cells) hash() (sum uint64) {
	for i := range c {
		k := &c[i]
		b := binary.BigEndian.AppendUint64(append(make([]byte, 0, 128), k.text[max(0, len(k.text)-64):]...), sum)
		for _, x := range append(k.fields[:], uint64(k.number), uint64(k.expireAt), uint64(k.hiddenBefore), uint64(len(k.text)), b2u(k.exists)) {
			b = binary.BigEndian.AppendUint64(b, x)
		}
		sum = hashOf(b, k.written, 0)
	}
	return sum
}

// whole is what one evaluation of a transaction wrote.
type whole struct {
	rec     *record
	results []result
}

// checkTransaction is I36, for the keys outside groups: an operation at QUORUM that sees one write of a transaction sees its other writes too, or
// later ones. So does every operation at QUORUM that begins after its answer, since the floors of these keys are raised.
func (w *world) checkTransaction(rec *record, i int) {
	key, saw := rec.commands[i].key, &rec.results[i].saw
	if w.alone || rec.before[i].need < w.majority(key) || rec.write && w.writeNeed(rec, key) < w.majority(key) {
		return
	}
	stamps := []object.Stamp{saw.value, saw.expiry}
	for f := range saw.elements {
		stamps = append(stamps, saw.elements[f].stamp)
	}
	for _, stamp := range stamps {
		t, ok := w.wholes[stamp]
		if !ok {
			continue
		}
		for j := range t.results {
			other := t.rec.commands[j].key
			if class := w.plan.keys[other].class; !t.results[j].applied || class == classSiblings {
				continue
			}
			w.totals.Checks[checkWhole]++
			left := t.rec.commands[j].left(t.results[j].stamp, &t.results[j])
			for n := range w.majority(other) + 1 {
				w.keys[other].floors[n].shown.raise(&left)
			}
			// Only a read is one step: a write without the register may merge what it has gathered with later rows of its own node.
			at := slices.IndexFunc(rec.commands, func(c command) bool { return c.key == other })
			if at < 0 || !rec.results[at].looked || rec.write && !rec.atomic {
				continue
			}
			if field := rec.results[at].saw.below(&left, &w.keys[other].forgotten); field != "" {
				w.fail("I36 whole", other, "%s, so %v shows in part: %v", field, t.rec, rec)
			}
		}
	}
}

// checkCounterTotals is I39: a counter of a group does not get a total for each increment. A leader goes on with its own total, until it loses its
// ballot, a transaction times out, or its store refuses a batch.
func (w *world) checkCounterTotals(g *group) {
	c := &w.totals.Core
	most := c.Ballots + c.Timeouts
	for _, n := range w.nodes {
		most += uint64(n.life)
		for _, part := range n.parts {
			s := part.Stats()
			most += s.Ballots + s.Timeouts
		}
	}
	for _, key := range g.keys {
		if k := &w.plan.keys[key]; k.class != classCounter && !k.counts || k.resets || k.expire {
			continue
		}
		w.totals.Checks[checkTotals]++
		k := w.replicasOf(key)[0].keyState(key)
		totals := len(k.Row.Totals)
		for _, e := range k.Elements {
			if e.Row.Key != nil {
				totals = max(totals, len(e.Row.Key.Totals))
			}
		}
		if uint64(totals) > most+w.totals.Refused {
			w.fail("I39 totals", key, "%d totals, after %d ballots, timeouts and starts", totals, most)
		}
	}
}
