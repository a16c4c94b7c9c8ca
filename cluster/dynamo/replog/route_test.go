package replog

import (
	"testing"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/datatype/object"
)

// takeovers returns how many ballots have led, apart from the first.
func (w *world) takeovers() int { return len(w.model.leaders) - 1 }

func (r *replica) routes() object.NodeID { return r.partitions[0].port.Route(noneRefused) }

// operate follows an operation from replica to replica, and makes the last replica lead.
func (r *replica) operate() {
	for range r.w.replicas {
		to := r.w.replicas[r.routes()-1]
		if to == r {
			r.partitions[0].port.Campaign()
			return
		}
		r = to
	}
}

func TestCutLinkCausesOneTakeover(t *testing.T) {
	w, a, b, c := beginThree(t, Limits{})
	w.loses = func(p packet) bool { return !touches(c)(p) }
	a.verdicts[b.id], b.verdicts[a.id] = local.Peer{}, local.Peer{}
	for range 600 {
		w.pass(100 * ms)
		for _, r := range w.replicas {
			r.operate()
		}
		if a.leads() {
			a.write()
		}
	}
	w.expect(b.leads() && w.takeovers() == 1, "B has taken over, and keeps the log")
	w.expect(a.routes() == c.id && c.routes() == b.id, "A's operations go through C")
	w.mustRecover()
}

// failOver stops the usual primary, and returns the stand-in.
func (w *world) failOver() (standIn *replica) {
	w.t.Helper()
	w.replicas[0].crash()
	w.pass(2 * CheckInterval)
	for _, r := range w.replicas[1:] {
		if r.leads() {
			return r
		}
	}
	w.fatalf("nobody takes over")
	return nil
}

func TestRestartedPrimaryDoesNotDeposeStandIn(t *testing.T) {
	w, a, _, _ := beginThree(t, Limits{})
	standIn := w.failOver()
	ballot := standIn.promised
	a.start()
	for range 90 {
		a.operate()
		w.pass(10 * ms)
	}
	w.expect(standIn.leads() && a.promised == ballot, "A follows the stand-in")
	w.expect(w.await(second, a.leads), "A gets the log back")
}

// A candidate that has missed a ballot asks with the same counter. Its higher node id must not win.
func TestCandidateThatMissedBallotDisturbsNobody(t *testing.T) {
	w, _, b, c := beginThree(t, Limits{})
	w.isolate(c)
	b.takeOver()
	w.loses = func(p packet) bool { return p.to == c && len(frameOf(p).Entries) > 0 }
	c.partitions[0].port.Campaign()
	w.pass(500 * ms)
	w.expect(b.leads() && w.takeovers() == 1 && c.routes() == b.id, "C has only learnt of B's ballot")
}

// A wish to lead is about the leader that was known at the time.
func TestNewBallotEndsWishToLead(t *testing.T) {
	w, _, b, c := beginThree(t, Limits{})
	c.succession.retryAt = w.now + longestBackoff // as after a failed try
	c.partitions[0].port.Campaign()
	b.takeOver()
	w.expect(!c.partitions[0].view.Campaigns, "the operation that has waited for C's try may go to B")
	w.pass(500 * ms)
	w.expect(b.leads() && w.takeovers() == 1, "C leaves the log to B")
}

func TestPromiseToFailedCandidateLeavesNoVacancy(t *testing.T) {
	w, a, b, c := beginThree(t, Limits{})
	w.loses = func(p packet) bool { return p.to == b || p.from == b && p.to == a }
	b.partitions[0].port.Campaign()
	w.settle()
	b.restart()
	w.heal()
	x := a.write()
	w.expect(!c.holds(x) && !a.leads(), "C's promise has deposed A, and B does not know of its own ballot")
	w.mustRecover()
}

func TestHandBackDoublesAfterRelapse(t *testing.T) {
	w, a, _, _ := beginThree(t, Limits{})
	handsBackAfter := func(hold timing.Time) {
		t.Helper()
		w.failOver()
		a.start()
		w.expect(!w.await(hold, a.leads), "the stand-in keeps the log for its time")
		w.expect(w.await(second, a.leads), "the stand-in hands the log back")
		w.pass(second)
	}
	for _, seconds := range []timing.Time{1, 2, 4, 8, 16, 32, 32} {
		handsBackAfter(seconds * second)
	}
	w.pass(32 * second)
	handsBackAfter(second)
}

func TestNoHandBackToLaggingPrimary(t *testing.T) {
	w, a, _, _ := beginThree(t, Limits{})
	standIn := w.failOver()
	a.start()
	a.stalled = true
	w.pass(10 * second)
	w.expect(standIn.leads() && w.takeovers() == 1, "a primary that stores nothing does not get the log")
	w.mustRecover()
}

func TestLeaderWhoseStoreRefusesIsReplaced(t *testing.T) {
	w, a, b, c := beginThree(t, Limits{})
	a.refuses = true
	a.write()
	w.expect(!a.leads() && a.routes() != a.id, "A resigns, and sends its operations away")
	b.takeOver()
	w.pass(10 * second)
	w.mustSpread(b.write(), b, c)
	w.mustRecover()
}

// Each replica calls each peer overdue in a tenth of all moments, and always has an operation.
func TestJitteryLatenessCausesFewTakeovers(t *testing.T) {
	const moment, duration = 50 * ms, 600 * second
	w, _, _, _ := beginThree(t, Limits{})
	for range duration / moment {
		for _, r := range w.replicas {
			for i := range r.peers {
				r.verdicts[r.peers[i].id] = local.Peer{Alive: true, Overdue: w.rand.IntN(10) == 0}
			}
		}
		for _, r := range w.replicas {
			r.operate()
		}
		w.pass(moment)
	}
	// A takeover and a hand-back in each longest hold, and in each of the five shorter holds.
	if most := 2 * int(duration/holds.Longest+6); w.takeovers() > most {
		t.Errorf("%d takeovers, expected at most %d", w.takeovers(), most)
	}
	w.mustRecover()
}
