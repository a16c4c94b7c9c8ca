package sim

import (
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/ring"
)

// checkAnswer checks what one command of an operation that succeeded has seen.
func (w *world) checkAnswer(rec *record, i int) {
	c, res := &rec.commands[i], &rec.results[i]
	if !res.looked || w.plan.keys[c.key].class == classFeed {
		return
	}
	k := &w.plan.keys[c.key]
	if k.class == classQueue || k.class == classBoard {
		w.checkQueue(rec, i)
		return
	}
	if k.class == classStream {
		w.stream.answered(rec)
		return
	}
	if k.class == classDocument {
		w.edits.answered(w, rec)
		return
	}
	if k.class == classFilter {
		w.filter.answered(w, rec)
		return
	}
	if k.class == classRoster {
		w.checkRoster(rec)
		return
	}
	if k.class == classTally {
		w.checkFloors(rec, i)
		w.checkTally(rec, i)
		return
	}
	w.checkReal(rec, i, k)
	w.checkFloors(rec, i)
	switch k.class {
	case classCounter:
		w.checkCounter(rec, i)
	case classSiblings:
		w.checkSiblings(rec, i)
	default:
		w.checkOrder(rec, i)
	}
	w.checkExpired(rec, i)
}

// checkReal checks that a value which shows was written by an operation that was not refused, and unchanged.
func (w *world) checkReal(rec *record, i int, k *keyPlan) {
	c, saw := &rec.commands[i], &rec.results[i].saw
	w.totals.Checks[checkReal]++
	if saw.present && k.class != classCounter && k.class != classSiblings {
		w.checkText(rec, c, saw)
	}
	if k.class == classCounter && saw.present && !saw.isNumber {
		w.fail("I5 counter", c.key, "no number: %v", rec)
	}
	for f := range saw.elements {
		e := &saw.elements[f]
		if !e.alive {
			continue
		}
		t, ok := w.byToken(e.token)
		if !ok || t.command().key != c.key || t.command().field != fieldName(f) || t.rec.outcome == refused {
			w.fail("I8 refused", c.key, "element %c shows what nobody wrote there: %v", fieldName(f), rec)
		}
	}
}

func (w *world) checkText(rec *record, c *command, saw *seen) {
	token, ok := lastToken(saw.text)
	t, known := w.byToken(token)
	if !ok || !known || t.command().key != c.key || t.rec.outcome == refused {
		w.fail("I8 refused", c.key, "it shows what nobody wrote there: %v", rec)
		return
	}
	if t.command().verb != verbAppend {
		if string(saw.text) != string(t.command().value(w.plan.padded)) {
			w.fail("I8 refused", c.key, "it shows what %v did not write: %v", t.rec, rec)
		}
		return
	}
	for _, text := range t.rec.texts[t.i] {
		if text == string(saw.text) {
			return
		}
	}
	w.fail("I8 refused", c.key, "it shows %q, which %v did not make: %v", saw.text, t.rec, rec)
}

// checkOrder checks I9 and I3 again, by tokens and real time alone, without stamps. Let f be acknowledged at QUORUM before w
// begins, and w at QUORUM before a QUORUM read begins. Whatever the clocks, w is stamped above f, so the read must not show f.
// Every answer of an operation that read at QUORUM counts as such a read.
//
// If f was acknowledged below QUORUM, w may lose to it: a fast clock's write at ONE wins while that clock is ahead. But if w had
// seen f, it comes after f. So once w is acknowledged at QUORUM, f never shows again.
func (w *world) checkOrder(rec *record, i int) {
	c, saw, b := &rec.commands[i], &rec.results[i].saw, &rec.before[i]
	if b.need < w.majority(c.key) {
		return
	}
	w.totals.Checks[checkFresh]++
	strong := func(t touch) bool {
		return t.rec.outcome == succeeded && w.writeNeed(t.rec, c.key) >= w.majority(c.key)
	}
	if saw.present {
		token, _ := lastToken(saw.text)
		w.checkReplaced(rec, c, token)
		w.checkPrimary(rec, c, token)
		if t, ok := w.byToken(token); ok && strong(t) {
			switch {
			case t.rec.finished < b.edges.cleared:
				w.fail("I3 revived", c.key, "it shows %v, which an acknowledged write had cleared: %v", t.rec, rec)
			case t.rec.finished < b.edges.wrote:
				w.fail("I9 fresh", c.key, "it shows %v, which an acknowledged write had replaced: %v", t.rec, rec)
			}
		}
	}
	for f := range saw.elements {
		if e := &saw.elements[f]; e.alive {
			w.checkReplaced(rec, c, e.token)
			if t, ok := w.byToken(e.token); ok && strong(t) && t.rec.finished < b.edges.cleared {
				w.fail("I3 revived", c.key, "element %c shows %v, which an acknowledged write had cleared: %v", fieldName(f), t.rec, rec)
			}
		}
	}
	if !saw.present && b.edges.set > 0 && w.plan.keys[c.key].class == classText && !w.mayBeGone(rec, i, strong) {
		w.fail("I9 fresh", c.key, "nothing shows, and nobody can have removed it: %v", rec)
	}
}

func (w *world) checkReplaced(rec *record, c *command, token uint64) {
	o, ok := w.keys[c.key].replaced[token]
	t, known := w.byToken(token)
	if !ok || !known || o.finished >= rec.invoked {
		return
	}
	w.fail("I9 fresh", c.key, "it shows %v, over which somebody wrote who had seen it, acknowledged at %d ms: %v", t.rec, o.finished/millisecond, rec)
}

// checkPrimary is I16: operations that one node evaluated in one life keep their order. The node evaluates them on its own rows,
// one after the other, and clients may know that order from its answers.
func (w *world) checkPrimary(rec *record, c *command, token uint64) {
	t, ok := w.byToken(token)
	if !ok || len(t.rec.evaluations) == 0 {
		return
	}
	w.totals.Checks[checkPrimary]++
	f := t.lastStamp()
	for _, s := range w.keys[c.key].settled {
		if s.at.Node == f.Node && s.at.Inc == f.Inc && f.Before(s.at) && s.finished < rec.invoked {
			w.fail("I16 primary", c.key, "it shows %v, after which the same node had acknowledged %v: %v", t.rec, s.rec, rec)
			return
		}
	}
}

// mayBeGone looks for an operation that may have ended the value of the latest acknowledged SET: a DEL or an expiry that is not
// known to be older than that SET.
func (w *world) mayBeGone(rec *record, i int, strong func(touch) bool) bool {
	c, b := &rec.commands[i], &rec.before[i]
	now := rec.results[i].stamp.HLC
	for _, t := range w.keys[c.key].touched {
		switch t.command().verb {
		case verbDel, verbSetEx, verbExpire, verbFlush:
		default:
			continue
		}
		if t.rec == rec || t.rec.outcome == refused {
			continue
		}
		if strong(t) && t.rec.finished < b.edges.set {
			continue
		}
		if t.rec.outcome != succeeded {
			return true
		}
		if res := &t.rec.results[t.i]; res.applied && w.eras.mayHavePassed(t, res.at, now) {
			return true
		}
	}
	return false
}

// replicasNeeded returns how many replicas of a key must have answered when an operation at that level has succeeded. It is 0
// where fallbacks or hints may count. An operation may run on another node than its client's, so for levels of one datacenter the
// smallest one counts. A level that the ring cannot satisfy promises nothing.
func (w *world) replicasNeeded(c quorum.Choice, write bool, key int) int {
	if w.keys[key].moved {
		return w.majorityAsked(c, key)
	}
	need := w.replicasAsked(c, write, key)
	if need > w.keys[key].replicas {
		return 0
	}
	return need
}

// majorityAsked is for keys whose owners change. Levels of majorities promise that each majority meets the next, whatever the
// lists are. Lower levels promise nothing until the end.
func (w *world) majorityAsked(c quorum.Choice, key int) int {
	switch c.Level {
	case quorum.Quorum, quorum.All, quorum.EachQuorum, quorum.Linear:
		if !c.Sloppy {
			return w.majority(key)
		}
	}
	return 0
}

func (w *world) replicasAsked(c quorum.Choice, write bool, key int) int {
	n := w.keys[key].replicas
	if c.Sloppy {
		return 0
	}
	switch c.Level {
	case quorum.Any:
		if write {
			return 0
		}
		return 1
	case quorum.Quorum, quorum.Linear:
		return quorum.Majority(n)
	case quorum.All:
		return n
	case quorum.LocalOne:
		return 1
	case quorum.LocalQuorum, quorum.EachQuorum:
		least, sum := n, 0
		for _, count := range w.replicasByDC(key) {
			least, sum = min(least, quorum.Majority(count)), sum+quorum.Majority(count)
		}
		if c.Level == quorum.EachQuorum {
			return sum
		}
		return least
	}
	return int(c.Level)
}

// replicasByDC counts a key's replicas in each datacenter that has any.
func (w *world) replicasByDC(key int) (counts []int) {
	var names []string
	for _, n := range w.replicasOf(key) {
		at := -1
		for i := range names {
			if names[i] == n.dc {
				at = i
			}
		}
		if at < 0 {
			names, counts, at = append(names, n.dc), append(counts, 0), len(names)
		}
		counts[at]++
	}
	return counts
}

func (w *world) majority(key int) int { return quorum.Majority(w.keys[key].replicas) }

// writeNeed returns how many replicas hold what the operation wrote, once it has succeeded.
func (w *world) writeNeed(rec *record, key int) int {
	return w.replicasNeeded(rec.levels[1], true, key)
}

// readNeed returns from how many replicas the operation has seen the key. An operation that writes at QUORUM or above looks at
// QUORUM at least, and sloppily only if it writes so too.
func (w *world) readNeed(rec *record, key int) int {
	if rec.blind() {
		return 0
	}
	choice, n := rec.levels[0], w.keys[key].replicas
	if w.keys[key].moved {
		n = 2 * ring.MaxReplicas // so that no number is a majority
	}
	sloppier := choice.Sloppy && !rec.levels[1].Sloppy
	if rec.write && rec.levels[1].Level.Majority(n) && (sloppier || !choice.Level.Majority(n)) {
		choice = quorum.Choice{Level: quorum.Quorum, Sloppy: rec.levels[1].Sloppy}
	}
	return w.replicasNeeded(choice, false, key)
}

// possible reports whether every level of an operation can be satisfied on this ring, wherever it runs.
func (w *world) possible(rec *record) bool {
	key := rec.commands[0].key
	if w.plan.rings.changes {
		return w.alwaysPossible(rec)
	}
	dcs := map[string]bool{}
	for _, n := range w.replicasOf(key) {
		dcs[n.dc] = true
	}
	ring := w.ring.Members()
	for _, c := range rec.levels {
		switch c.Level {
		case quorum.LocalOne, quorum.LocalQuorum, quorum.EachQuorum:
			if everyDC := countDCs(ring); ring[0].DC == "" || len(dcs) < everyDC {
				return false
			}
		case quorum.Any, quorum.Quorum, quorum.All, quorum.Linear:
		default:
			if int(c.Level) > w.keys[key].replicas {
				return false
			}
		}
	}
	return true
}

// alwaysPossible is possible on rings that change: on the smallest that there was.
func (w *world) alwaysPossible(rec *record) bool {
	for _, c := range rec.levels {
		switch c.Level {
		case quorum.LocalOne, quorum.LocalQuorum, quorum.EachQuorum:
			return false // it depends on who is there
		case quorum.Any, quorum.Quorum, quorum.All, quorum.Linear:
		default:
			if int(c.Level) > w.least {
				return false
			}
		}
	}
	return true
}

func countDCs(members []ring.Node) int {
	names := map[string]bool{}
	for i := range members {
		names[members[i].DC] = true
	}
	return len(names)
}
