package sim

import (
	"errors"
	"slices"

	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/operation/span"
	"github.com/rondokv/rondo/cluster/quorum"
)

// A hiccup is a pause between two steps of a node. It is too short to break a link, but the peers judge the node late.

const (
	shortestPause, longestPause = 30 * millisecond, 400 * millisecond
	// The real detector finds a peer overdue after overdueAfter, and takes it for late until lateFor after its next reply.
	overdueAfter, lateFor = 24 * millisecond, 250 * millisecond
)

// hiccup waits for its node to take some steps.
type hiccup struct {
	r     rng
	steps int
}

// calmForHiccups takes all faults but hiccups and verdicts of lateness from a stable run, unless its features need them.
func (p *plan) calmForHiccups() {
	p.onlyHiccups = p.profile == ProfileStable && p.has(featureHiccups) && !p.has(featureSick) && !p.rings.changes
	if !p.onlyHiccups {
		return
	}
	p.faults, p.repeat = [faultKinds]faultPlan{}, 0
	p.deadline = 2 * longestPause // the default of operation-timeout
	p.netMin, p.netMean, p.syncMean = min(p.netMin, 200*microsecond), min(p.netMean, 500*microsecond), min(p.syncMean, millisecond)
	p.think = 3 * contestRounds * second * Time(p.clients) / Time(max(p.ops, 1)) // so that the clients outlast the contest
}

// judgesLate reports whether nodes of the run find their peers late.
func (p *plan) judgesLate() bool { return p.has(featureLate) || p.has(featureHiccups) }

// stepped follows each step of a core.
func (n *node) stepped() {
	h, w := n.hiccup, n.w
	if h == nil {
		return
	}
	h.steps--
	if h.steps > 0 {
		return
	}
	n.hiccup = nil
	if w.phase != chaos || n.pausedUntil > w.now {
		return
	}
	lasts := h.r.log(shortestPause, longestPause)
	w.totals.effects[hiccups]++
	w.trace.line(w.now, n.index, onFault, [3]uint64{uint64(faultPause), 0, uint64(lasts)}, func() string { return "hiccup" })
	n.pause(lasts)
	n.hiccupUntil = n.pausedUntil
	w.after(lasts-1, nil, func() { n.scatterBacklog(h.r) })
	for _, observer := range w.nodes {
		notices, answered := overdueAfter+h.r.around(overdueAfter/2), n.pausedUntil+w.plan.trip()
		if observer != n && notices < lasts {
			w.after(notices, observer, func() { observer.judge(n, lateness{overdue: answered, late: answered + lateFor}) })
		}
	}
}

// scatterBacklog delays some of the messages that have waited for the end of a pause. The goroutines of a real node resume in any order.
func (n *node) scatterBacklog(r rng) {
	var kept []event
	for _, e := range n.backlog {
		if e.life != 0 || r.chance(0.5) {
			kept = append(kept, e)
			continue
		}
		e.at = n.w.now + 1 + r.around(100*microsecond)
		n.w.push(e)
	}
	n.backlog = kept
}

// checkUnharmed is I68: if hiccups and verdicts of lateness are the only faults, no command fails that runs as with default settings.
func (w *world) checkUnharmed(rec *record) {
	flush := rec.commands[0].verb == verbFlush
	if timeout, ok := errors.AsType[*request.TimeoutError](rec.err); ok && flush && timeout.Progress != request.NotStarted && rec.finished-rec.invoked < w.plan.deadline*3/4 {
		return // a real node repeats it
	}
	if !w.plan.onlyHiccups || !rec.byDefault() || rec.commands[0].verb.sweeps() {
		return
	}
	w.totals.Checks[checkUnharmed]++
	if rec.err != nil && !errors.Is(rec.err, span.ErrAlone) {
		w.fail("I68 hiccup", rec.commands[0].key, "nodes have only paused or seemed late, yet %v", rec)
	}
}

// judge gives the node a verdict on a peer.
func (n *node) judge(peer *node, verdict lateness) {
	if n.w.phase != chaos || n.pausedUntil > n.w.now {
		return
	}
	n.w.totals.effects[judgedLate]++
	n.lateness[peer.id] = verdict
	for p := range n.parts {
		n.step(p, func(part *dynamo.Partition) { part.Overdue(n.time(), peer.id) })
	}
}

// greetings is how many flushes greet sends.
const greetings = 3

// greet lets a node flush some partitions as soon as another node is back. If that node has restarted, its clock may be ahead,
// and its registers then refuse the Reads of plain operations.
func (t transactor) greet(n *node) {
	w := t.w
	if w.plan.flush == 0 {
		return
	}
	w.after(0, n, func() {
		for range greetings {
			if c := t.admit(n); c != nil && n.pausedUntil <= w.now {
				w.begin(n, w.invoke(c.index, n, c.flush(t.r.IntN(w.plan.common)), [2]quorum.Choice{atQuorum, atQuorum}, false, w.patience()), c)
			}
		}
	})
}

// checkFlushed is a part of I1: when a flush is acknowledged, a node has its tombstone. At the end of the run a later flush would hide the loss.
func (w *world) checkFlushed(rec *record) {
	key, stamp := rec.commands[0].key, rec.results[0].stamp
	w.totals.Checks[checkAcked]++
	if !slices.ContainsFunc(w.nodes, func(n *node) bool { return !n.keyState(key).Database.Before(stamp) }) {
		w.fail("I1 acked", key, "no node has the tombstone of %v", rec)
	}
}
