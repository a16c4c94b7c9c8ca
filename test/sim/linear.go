package sim

import (
	"cmp"
	"slices"

	"github.com/rondokv/rondo/datatype/object"
)

// promisesOrder reports whether I10 holds for a key. Where every node sees every other all the time, each key has one primary, which runs
// one operation after the other. Under other faults, the key needs writes at QUORUM and a real node's recovery.
func (w *world) promisesOrder(key int) bool {
	k := &w.plan.keys[key]
	recovered := k.receipts && k.class == classText && !w.keys[key].lax && !w.plan.has(featureLazy)
	onePrimary := w.plan.profile != ProfileChaos && !(w.plan.judgesLate() && slices.ContainsFunc(w.keys[key].touched, storedUnacknowledged))
	return onePrimary || k.class == classStrict || recovered
}

// storedUnacknowledged reports whether a write at another level than QUORUM, ALL or LINEAR has missed its level. Its primary stores it first, so it may lie
// beneath the transactions of a node that went around that primary.
func storedUnacknowledged(t touch) bool {
	r := t.rec
	ranPlain := r.write && !r.byDefault() && len(r.runs) > 0
	return ranPlain && (r.outcome != succeeded || r.renewed)
}

// checkLinear is I10. One order of all operations on a key must explain what each of them saw, and no operation may come before one that
// was answered before it began. Operations with an unknown outcome may be anywhere after their beginning, or nowhere.
//
// The search is that of Wing and Gong (1993) with the memory of Lowe (2017): a state that was reached with the same set of
// operations is not tried again. After a bounded number of steps it gives up, and reports that.
func (w *world) checkLinear(key int) {
	if c := w.plan.keys[key].class; c == classSiblings || c == classTally || c == classBoard || c.forVisitors() && c != classStrict {
		return // concurrent values have no single order, a tally is only added to, and the other classes have checks of their own
	}
	if w.plan.groupOf(key) != nil {
		return
	}
	l := linear{class: w.plan.keys[key].class, shape: w.plan.keys[key].shape, padded: w.plan.padded, seen: map[searched]bool{}}
	for _, t := range w.keys[key].touched {
		if t.rec.outcome == refused || t.rec.outcome != succeeded && (!t.rec.write || len(t.rec.evaluations) == 0) {
			continue
		}
		e := entry{touch: t, from: t.rec.invoked, to: t.rec.finished, known: t.rec.outcome == succeeded}
		if !e.known {
			e.to = 1 << 62
		}
		l.ops = append(l.ops, e)
	}
	slices.SortStableFunc(l.ops, func(a, b entry) int {
		switch {
		case a.from < b.from:
			return -1
		case a.from > b.from:
			return 1
		}
		return 0
	})
	l.done = make([]byte, (len(l.ops)+7)/8)
	if l.search(model{}) {
		w.totals.Checks[checkLinear]++
		w.totals.Checks[checkStrict] += b2u(l.class == classStrict)
		return
	}
	if l.steps >= maxLinear {
		w.totals.Checks[checkUndecided]++
		return
	}
	w.fail("I10 linear", key, "no order of the operations explains %v", l.stuck)
	if v := w.violation; v.Invariant == "I10 linear" { // the later operations do not matter
		relevant := slices.DeleteFunc(slices.Clone(w.keys[key].touched), func(t touch) bool { return t.rec.invoked > l.stuck.finished })
		v.History = v.History[:min(len(relevant), len(v.History))]
	}
}

const maxLinear = 300_000

type entry struct {
	touch
	from, to Time
	known    bool // the answer is
}

// model is the state of a key as one Redis would have it.
type model struct {
	text   string
	exists bool
	number int64
	fields [fields]uint64 // tokens

	lastsUntil int64 // the expiry of a strict key; 0: none
}

// searched is a state that the search has reached with a set of operations.
type searched struct {
	done  string
	state model
}

type linear struct {
	class  class
	shape  shape
	padded bool
	ops    []entry // by beginning
	done   []byte  // bit by op: in the order already
	seen   map[searched]bool
	steps  int
	stuck  *record // the latest answer that the search has had to explain next
}

func (l *linear) isDone(i int) bool { return l.done[i/8]>>(i%8)&1 != 0 }

// search extends the order by one operation after the other.
func (l *linear) search(m model) bool {
	// Whoever has not begun when another has been answered cannot come before it.
	limit := Time(1 << 62)
	var due *record
	first := 0
	for first < len(l.ops) && l.done[first/8] == 0xff {
		first += 8
	}
	for i := first; i < len(l.ops) && l.ops[i].from <= limit; i++ {
		if !l.isDone(i) && l.ops[i].known && l.ops[i].to <= limit {
			due, limit = l.ops[i].rec, l.ops[i].to
		}
	}
	if due == nil {
		return true // what is unknown need not have happened
	}
	if l.stuck == nil || l.stuck.finished < limit {
		l.stuck = due
	}
	mark := searched{string(l.done), m}
	if l.seen[mark] {
		return false
	}
	l.seen[mark] = true
	for i := first; i < len(l.ops); i++ {
		e := &l.ops[i]
		if e.from > limit {
			break
		}
		if l.isDone(i) {
			continue
		}
		if l.steps++; l.steps >= maxLinear {
			return false
		}
		next, ok := l.apply(m, e)
		if !ok || !e.known && next == m {
			continue
		}
		l.done[i/8] |= 1 << (i % 8)
		if l.search(next) {
			return true
		}
		l.done[i/8] &^= 1 << (i % 8)
	}
	return false
}

// apply runs an operation on m as Redis would; false when it has seen something else.
func (l *linear) apply(m model, e *entry) (model, bool) {
	if l.class == classStrict {
		return l.shape.runStrict(m, e)
	}
	if !e.known {
		return l.run(m, e.command(), nil)
	}
	return l.run(m, e.command(), &e.rec.results[e.i])
}

// run is apply for a command and its result, which is nil if it is not known.
func (l *linear) run(m model, c *command, res *result) (model, bool) {
	if l.class == classQueue {
		return runQueue(m, c, res)
	}
	if res != nil && res.looked && !l.fits(&m, &res.saw) {
		return m, false
	}
	text := string(c.value(l.padded))
	switch c.verb {
	case verbSet, verbSetEx, verbSetKeepTTL, verbGetSet:
		m = model{text: text, exists: true}
		if l.class == classCounter {
			m = model{number: int64(c.token * tokenBase), exists: true}
		}
	case verbSetNX:
		if !m.exists {
			m = model{text: text, exists: true}
		}
	case verbAppend:
		m = model{text: m.text + text, exists: true}
	case verbDel, verbFlush:
		m = model{}
	case verbIncr:
		m.number, m.exists = m.number+c.n, true
	case verbHSet, verbHSetBlind: // the blind one is not used on keys that can be strings
		if m.text == "" {
			m.fields[c.field-'a'], m.exists = c.token, true
		}
	case verbHIncr: // on a key whose fields are numbers, and not tokens
		m.fields[c.field-'a'], m.exists = m.fields[c.field-'a']+uint64(c.n), true
	case verbHDel:
		if m.text == "" {
			m.fields[c.field-'a'] = 0
			m.exists = m.fields != [fields]uint64{}
		}
	}
	return m, true
}

// fits reports whether an operation that saw s can have seen m.
func (l *linear) fits(m *model, s *seen) bool {
	switch l.class {
	case classCounter:
		return s.present == m.exists && (!s.present || s.number == m.number)
	case classText:
		return s.present == m.exists && (!s.present || string(s.text) == m.text)
	}
	if s.present != (m.text != "") || s.present && string(s.text) != m.text {
		return false
	}
	for f := range s.elements {
		if s.which>>f&1 == 0 {
			continue
		}
		e := &s.elements[f]
		if e.alive != (m.fields[f] != 0) || e.alive && cmp.Or(e.token, uint64(e.number)) != m.fields[f] {
			return false
		}
	}
	return true
}

// I42: a write runs at most once. Recovery, batches and new attempts may evaluate it many times, but the rows of only one evaluation reach
// any store, and the client gets the reply of that evaluation. I1 and I35 add that an acknowledged write has run.
//
// A renewal undoes the first run of a pop, which may be stored too. Then no run may be later than the run that the client was told of.

// noteStored checks a stamp of the operation that a node has stored.
func (r *record) noteStored(w *world, stamp object.Stamp) {
	if run := r.evaluationOf(stamp); !slices.Contains(r.runs, run) {
		r.runs = append(r.runs, run)
		r.checkOnce(w)
	}
}

// evaluationOf returns the first stamp of the evaluation that has taken a stamp.
func (r *record) evaluationOf(stamp object.Stamp) (first object.Stamp) {
	for _, e := range r.evaluations {
		if e.Node == stamp.Node && e.Inc == stamp.Inc && e.HLC <= stamp.HLC {
			first = object.MaxOf(first, e)
		}
	}
	return first
}

func (r *record) checkOnce(w *world) {
	key := r.commands[0].key
	if len(r.runs) == 0 || w.plan.has(featureLazy) && (w.plan.groupOf(key) == nil || w.plan.groupOf(key).ledger) {
		return
	}
	w.totals.once += b2u(len(r.evaluations) > 1)
	if len(r.runs) > 1 && !r.renewed {
		w.fail("I42 once", key, "the runs %v are stored: %v", r.runs, r)
	}
	if r.outcome != succeeded {
		return
	}
	answered := r.results[0].stamp
	for _, run := range r.runs {
		if answered.Before(run) || run != answered && !r.renewed {
			w.fail("I42 once", key, "the run %v is stored, but the reply is that of %v: %v", run, answered, r)
		}
	}
}
