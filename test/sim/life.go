package sim

import (
	"slices"

	"github.com/rondokv/rondo/cluster/clock/hlc"
)

// hardware is the machine of a node, with what survives the death of its process.
type hardware struct {
	outages uint64 // it was started again as often
	kept    hlc.MovingCeiling
	reach   Time // how far ahead the clock may have been when that was kept, at most
}

// uptime goes by the quartz of the monotonic clock.
func (n *node) uptime() hlc.Uptime {
	return hlc.Uptime{Boot: n.outages + 1, Since: n.source()}
}

func (n *node) keepMoving(m hlc.MovingCeiling) error {
	n.kept = m
	least := n.w.leadSince(n.w.now) + keptSlack
	n.reach = max(least, min(n.reach, 2*least))
	return nil
}

// outlive decides whether a crash was the process's or the machine's: what the kernel had been handed is lost with the machine only. In
// some runs it always is.
func (n *node) outlive(lost int) {
	if lost > 0 || n.w.plan.rng("outages").chance(0.3) {
		n.outages++
		n.w.outage = true
	}
}

// clockErrors is how wrong the clocks of a run have been.
type clockErrors struct {
	fastest, slowest Time // of all readings of wall clocks: how far from the time, slow ones below 0
	outage           bool // a machine was started again: its clock may be ahead for a while
	leads            []lead
}

// lead is by how much the clock of a process may begin ahead of the time, at most. A node that hears of it keeps that it may be a little further
// ahead; if it is killed at once its next process begins there. So leads add up where processes die one soon after the other.
type lead struct{ at, by Time }

const (
	keptSlack = 30 * millisecond // what a node leaves itself above the clocks that it has heard of
	keptError = 10 * millisecond // of the time for which the machine is up
)

// leadSince returns how far ahead clocks may have been, from some moment within the last seconds on, because processes began ahead.
func (w *world) leadSince(t Time) (most Time) {
	w.leads = slices.DeleteFunc(w.leads, func(l lead) bool { return l.at+l.by+3*second < w.now })
	for _, l := range w.leads {
		if l.at < w.now {
			most = max(most, l.by-max(0, t-l.at))
		}
	}
	return most
}

// begins takes down the lead of a process that begins.
func (w *world) begins(n *node) {
	w.leads = append(w.leads, lead{w.now, max(n.reach, w.leadSince(w.now)) + keptError})
}

// notes takes down by how much a reading of a wall clock is wrong, and returns it.
func (e *clockErrors) notes(by Time) Time {
	e.fastest, e.slowest = max(e.fastest, by), min(e.slowest, by)
	return by
}

// lifeError is how far off a key's life may be when all clocks are right, and processes do not die one after the other.
const lifeError = 100 * millisecond

// checkLife is I22: a key lives as long as it was told to, by true time, within the difference of the clocks, even if processes
// are killed. A write with an unknown outcome may take effect at any time.
func (w *world) checkLife(rec *record, i int) {
	saw := &rec.results[i].saw
	if w.outage || w.clocks.mayUseWrongTime() || w.phase != chaos || saw.expireAt == 0 {
		return
	}
	x, ok := w.expiryOf(rec, i)
	if !ok {
		return
	}
	w.totals.Checks[checkLife]++
	asked := Time(x.command().n) * millisecond
	off := w.fastest - w.slowest + w.now*Time(w.plan.rate)/1e6
	passed := saw.expireAt < rec.results[i].stamp.HLC.UnixMilli()
	if early := x.rec.invoked + asked - rec.finished; passed && early > off+max(lifeError, rec.lead+keptSlack) {
		w.fail("I22 life", x.command().key, "it had ended %d ms early, by %v, for %v", early/millisecond, x.rec, rec)
	}
	if late := rec.invoked - x.rec.finished - asked; !passed && x.rec.outcome == succeeded && late > off+max(lifeError, x.rec.lead+keptSlack) {
		w.fail("I22 life", x.command().key, "it goes on %d ms late, by %v, for %v", late/millisecond, x.rec, rec)
	}
}

// expiryOf returns who wrote the expiry that a command saw.
func (w *world) expiryOf(rec *record, i int) (touch, bool) {
	saw := &rec.results[i].saw
	id, ok := w.owner[saw.expiry]
	if !ok {
		return touch{}, false
	}
	by := w.records[id]
	j := slices.IndexFunc(by.commands, func(c command) bool { return c.key == rec.commands[i].key })
	return touch{by, j}, j >= 0 && slices.Contains(by.ends[j], saw.expireAt)
}
