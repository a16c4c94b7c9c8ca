package sim

import (
	"slices"

	"github.com/rondokv/rondo/cluster/quorum"
)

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
