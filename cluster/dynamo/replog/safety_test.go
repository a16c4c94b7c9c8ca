package replog

import (
	"errors"
	"slices"
	"testing"

	"github.com/rondokv/rondo/cluster/wire"
)

// begin returns a log at rest. Its first replica is the usual primary, and leads.
func begin(t *testing.T, replicas int, limits Limits) *world {
	w := newWorld(t, replicas, limits, 0)
	w.expect(w.await(second, w.rests), "a new log comes to rest")
	return w
}

func beginThree(t *testing.T, limits Limits) (w *world, a, b, c *replica) {
	w = begin(t, 3, limits)
	return w, w.replicas[0], w.replicas[1], w.replicas[2]
}

func (w *world) expect(holds bool, claim string) {
	w.t.Helper()
	if !holds {
		w.fatalf("not true: %s", claim)
	}
}

// isolate loses all messages from and to some replicas, and no other messages. The verdicts on these replicas do not change.
func (w *world) isolate(these ...*replica) { w.loses = touches(these...) }

func touches(these ...*replica) func(packet) bool {
	return func(p packet) bool { return slices.Contains(these, p.from) || slices.Contains(these, p.to) }
}

// frameOf returns the frame in a packet; an empty frame for any other message.
func frameOf(p packet) *wire.Append {
	if m, is := p.Message.(*wire.Append); is {
		return m
	}
	return &wire.Append{}
}

// campaign makes a replica try to lead for half a second, and reports whether it has got the promises.
func (r *replica) campaign() bool {
	return r.w.await(500*ms, func() bool {
		r.partitions[0].port.Campaign()
		r.w.settle()
		return r.leading != nil
	})
}

func (r *replica) takeOver() {
	r.w.t.Helper()
	r.w.expect(r.campaign() && r.w.await(second, r.leads), r.String()+" takes over")
}

func (r *replica) restart() {
	r.crash()
	r.start()
}

func (r *replica) restartDamaged() {
	r.crash()
	r.damage()
	r.start()
	r.w.expect(r.lost, "the damage is noticed")
}

func (r *replica) holds(rec *record) bool { return r.tail.has(rec.Position) }

func (r *replica) complete() bool { return r.Status().Incomplete == 0 }

func TestFollowerCommitsInOneTrip(t *testing.T) {
	w, a, b, c := beginThree(t, Limits{})
	w.holds = func(p packet) bool { return p.to == a }
	x := a.write()
	w.expect(b.has(x) && c.has(x), "each follower knows that it makes a majority with the leader")
	w.expect(!a.has(x), "the leader waits for an ack")
	w.mustRecover()
}

func TestFollowerOfFiveAwaitsTheCommit(t *testing.T) {
	w := begin(t, 5, Limits{})
	a, b := w.replicas[0], w.replicas[1]
	w.isolate(w.replicas[2:]...)
	x := a.write()
	w.pass(second)
	w.expect(b.holds(x) && !b.has(x) && !a.has(x), "two of five commit nothing")
	w.mustRecover()
}

func TestOnlyDurableEntriesCount(t *testing.T) {
	for _, slow := range []string{"leader", "follower"} {
		t.Run(slow, func(t *testing.T) {
			w, a, b, c := beginThree(t, Limits{})
			w.isolate(c)
			a.stalled, b.stalled = slow == "leader", slow == "follower"
			x := a.write()
			w.pass(second)
			w.expect(b.holds(x), "the frame does not wait for a slow disk for ever")
			w.expect(a.commit < x.Index && b.commit < x.Index, "one disk commits nothing")
			w.mustRecover()
		})
	}
}

// Figure 8 of the Raft paper: a majority stores an entry of an earlier ballot, and a later leader still replaces it.
func TestEarlierBallotIsNotCommittedByCounting(t *testing.T) {
	w, a, b, c := beginThree(t, Limits{})
	w.isolate(a)
	x := a.write()

	w.loses = func(p packet) bool { return touches(a)(p) || p.Kind() == wire.KindAppend }
	w.expect(c.campaign(), "C gets B's promise, and appends an entry that stays with C")

	w.loses = func(p packet) bool { return touches(c)(p) || frameOf(p).Ballot.Counter > x.Ballot.Counter }
	a.restart()
	w.expect(a.campaign(), "A gets B's promise")
	w.pass(100 * ms)
	w.expect(b.holds(x) && a.matched(&a.peers[0]) == x.Index, "B has acknowledged x, and lacks the first entry of A's new ballot")
	w.expect(a.commit < x.Index, "the leader does not commit x")
	w.expect(b.commit < x.Index, "the follower does not commit x")

	w.isolate(a)
	c.restart()
	c.takeOver()
	w.expect(!b.holds(x), "C has replaced x")
	w.mustRecover()
}

// After a crash the candidate would not know of its ballot, and could help the old leader to commit.
func TestNoFrameBeforeOwnPromiseIsDurable(t *testing.T) {
	w, a, b, c := beginThree(t, Limits{})
	w.isolate(a)
	b.stalled = true
	last := c.tail.last()
	w.expect(b.campaign(), "B gets C's promise")
	w.pass(second)
	w.expect(c.tail.last() == last, "C gets no entry")
	b.stalled = false
	w.expect(w.await(second, b.leads), "B leads once its disk has answered")
	w.mustRecover()
}

func TestPromiseCountsOnlyWhenDurable(t *testing.T) {
	w, a, b, c := beginThree(t, Limits{})
	w.isolate(a)
	c.stalled = true
	w.expect(!b.campaign(), "B waits for C's disk")

	// C's own campaign makes it refuse the repeated question. That answer must not pass for the promise.
	w.loses = func(p packet) bool { return touches(a)(p) || p.from == c && p.Kind() == wire.KindPoll }
	c.partitions[0].port.Campaign()
	w.expect(!b.campaign(), "B still waits")
	w.mustRecover()
}

func TestPromiseSurvivesPowerCut(t *testing.T) {
	w, a, b, c := beginThree(t, Limits{})
	w.loses = func(p packet) bool { return touches(a)(p) || p.Kind() == wire.KindAppend }
	w.expect(b.campaign(), "B gets C's promise")
	c.losePower()
	c.start()

	w.isolate(b)
	x := a.write()
	w.expect(!c.holds(x) && !a.has(x), "C refuses the old leader")
	w.expect(!a.leads(), "the old leader learns of the new ballot")
	w.mustRecover()
}

func TestShorterLogTakesOverByFetching(t *testing.T) {
	w, a, b, c := beginThree(t, Limits{FrameBytes: 1})
	w.isolate(c)
	written := []*record{a.write(), a.write(), a.write()}
	w.isolate(a)
	c.takeOver()
	for _, x := range written {
		w.expect(c.has(x), "C has fetched and merged the entry")
	}
	w.expect(b.complete() && c.complete(), "nobody needs a repair")
	w.mustRecover()
}

// diverged returns a log whose old leader A has two entries that nobody else has. B has taken over, and has committed x at the index of the second.
func diverged(t *testing.T) (w *world, a, b, c *replica, x *record) {
	w, a, b, c = beginThree(t, Limits{FrameBytes: 1})
	w.isolate(a)
	a.write()
	a.write()
	b.takeOver()
	return w, a, b, c, b.write()
}

func TestFrameNeedsTheEntryBeforeIt(t *testing.T) {
	w, a, b, _, x := diverged(t)
	w.loses = func(p packet) bool { return p.to == a && frameOf(p).After.Index < x.Index }
	y := b.write()
	w.expect(a.tail.last() == x.Index && !a.holds(y), "A does not put y behind its own entry")
	w.mustRecover()
}

func TestCommitNumberCoversOnlyComparedEntries(t *testing.T) {
	w, a, b, _, x := diverged(t)
	probe := b.frame(a.commit, 0)
	w.deliver(packet{from: b, to: a, Message: probe})
	w.expect(probe.Commit == x.Index && a.commit == probe.After.Index, "A does not commit its own entries")
	w.mustRecover()
}

func TestHigherBallotBeatsLongerLog(t *testing.T) {
	w, a, b, _, x := diverged(t)
	a.write()
	w.isolate(b)
	a.restart()
	a.takeOver()
	w.expect(a.has(x), "A has adopted C's shorter log")
	w.mustRecover()
}

func TestAckOfEarlierBallotDoesNotCount(t *testing.T) {
	w := begin(t, 5, Limits{})
	a, b := w.replicas[0], w.replicas[1]
	w.isolate(w.replicas[2:]...)
	a.write()
	w.expect(a.matched(&a.peers[0]) == 2, "B has acknowledged the second entry of A's first ballot")

	// C replaces that entry without A and B, and A takes the log back without B. B's report is still A's latest.
	w.loses = func(p packet) bool { return touches(a, b)(p) || p.Kind() == wire.KindAppend }
	w.expect(w.replicas[2].campaign(), "C gets the promises of D and E")
	w.isolate(b)
	w.replicas[2].takeOver()
	a.takeOver()
	w.expect(a.matched(&a.peers[0]) == 0, "B has none of the entries that A has now")
	w.mustRecover()
}

func TestMinorityElectsNobody(t *testing.T) {
	w := begin(t, 5, Limits{})
	w.isolate(w.replicas[:3]...)
	w.expect(!w.replicas[3].campaign(), "E's promise is not enough for D")
	w.mustRecover()
}

func TestLowerBallotGetsNoPromise(t *testing.T) {
	w, a, b, c := beginThree(t, Limits{})
	w.holds = func(p packet) bool { return p.from == b && p.to == c }
	b.takeOver()
	poll := w.flying[0]
	w.holds = never
	a.takeOver()
	w.deliver(poll)
	w.expect(poll.Kind() == wire.KindPoll && c.promised == a.promised, "B's late question does not change C's promise")
}

func TestNewLeaderWaitsForItsFirstCommit(t *testing.T) {
	w, a, b, c := beginThree(t, Limits{})
	w.loses = func(p packet) bool { return touches(a)(p) || p.to == c && p.Kind() == wire.KindAppend }
	w.expect(b.campaign(), "B gets C's promise")
	view := b.partitions[0].port.View()
	w.expect(view.Campaigns && view.Ballot == wire.Ballot{}, "B evaluates nothing yet")
	w.mustRecover()
}

func TestOnlyDurableMergesCount(t *testing.T) {
	w, a, b, c := beginThree(t, Limits{KeepFor: second})
	w.isolate(c)
	x := a.write()
	b.stalled = true
	w.pass(5 * second)
	w.expect(b.has(x) && a.tail.base.Index < x.Index, "the tail keeps x, because a crash of B could take its rows")
	w.mustRecover()
}

func TestOldBallotAppendsNothing(t *testing.T) {
	w, a, b, _ := beginThree(t, Limits{})
	old := a.promised
	b.takeOver()
	a.takeOver()
	_, err := a.partitions[0].port.Append(old, wire.LogEntry{})
	w.expect(errors.Is(err, ErrDeposed), "an entry that was evaluated before B's ballot is refused")
}

func TestLostEntriesAreSentAgain(t *testing.T) {
	for _, when := range []string{"in the tail", "at rest"} {
		t.Run(when, func(t *testing.T) {
			w, a, b, _ := beginThree(t, Limits{})
			a.put(wire.LogEntry{Sync: true})
			w.expect(w.await(second, w.rests), "B has synced all merges so far")
			b.stuck = when == "in the tail"
			x := a.write()
			if when == "at rest" {
				w.expect(w.await(second, w.rests), "all have dropped x")
			}
			b.losePower()
			b.start()
			w.expect(!b.has(x) && !b.holds(x), "B has lost the entry that it has acknowledged")
			w.isolate(b) // its first report is lost too
			w.settle()
			w.heal()
			w.expect(w.await(2*second, w.rests), "B catches up, although nothing is written")
			if when == "at rest" {
				w.expect(!b.complete(), "B has skipped x")
			} else {
				w.expect(b.has(x) && b.complete(), "B has got x again")
			}
		})
	}
}

func TestLeaderBelievesTheLatestReport(t *testing.T) {
	w := begin(t, 5, Limits{})
	a, b := w.replicas[0], w.replicas[1]
	c := w.replicas[2]
	var ack packet
	w.loses = func(p packet) bool {
		if p.from == b {
			ack = p
		}
		return touches(w.replicas[2:]...)(p)
	}
	x := a.write()
	b.losePower()
	b.start()
	w.loses = func(p packet) bool { return touches(w.replicas[2:]...)(p) || p.to == b }
	w.pass(200 * ms)

	w.deliver(ack)
	w.isolate(b, w.replicas[3], w.replicas[4])
	w.pass(second)
	w.expect(c.holds(x) && a.commit < x.Index, "the ack of B's former life does not make a majority with C's ack")
	w.mustRecover()
}

func TestSyncedEntrySurvivesPowerCutOfAll(t *testing.T) {
	for _, when := range []string{"in the tail", "at rest"} {
		t.Run(when, func(t *testing.T) {
			w, a, _, _ := beginThree(t, Limits{})
			x := a.put(wire.LogEntry{Sync: true})
			if when == "at rest" {
				w.expect(w.await(second, w.rests), "all have dropped x")
			}
			for _, r := range w.replicas {
				r.losePower()
				r.start()
			}
			w.mustSpread(x, w.replicas...)
			w.mustRecover()
		})
	}
}

func TestRestartLeavesFollowerComplete(t *testing.T) {
	w, a, b, _ := beginThree(t, Limits{})
	w.loses = func(p packet) bool { return frameOf(p).Base > b.tail.base.Index }
	x := a.write()
	w.pass(second)
	w.expect(a.tail.base == x.Position && b.tail.base.Index < x.Index, "B has not heard that the leader has dropped x")
	b.restart()
	w.mustRecover()
	w.expect(b.complete(), "B has remembered its merge of x")
}

// skipped returns a log whose replica C is down, and lacks an entry that has left the tail.
func skipped(t *testing.T) (w *world, a, b, c *replica) {
	w, a, b, c = beginThree(t, Limits{KeepFor: second})
	c.crash()
	x := a.write()
	w.pass(900 * ms)
	w.expect(a.holds(x) && a.tail.base.Index < x.Index, "the tail waits for C")
	w.pass(second)
	w.expect(a.tail.base == x.Position, "the tail waits no longer than the limit")
	return w, a, b, c
}

func TestLaggingFollowerSkips(t *testing.T) {
	w, a, b, c := skipped(t)
	c.start()
	w.isolate(b)
	w.mustSpread(a.write(), a, c)
	w.expect(!c.complete() && !a.partitions[0].port.View().Agreed, "C is incomplete, and the leader knows it")
	c.restart()
	w.expect(!c.complete(), "C is still incomplete after a restart")
	w.mustRecover()
}

func TestStaleSkipDropsNothing(t *testing.T) {
	w, a, b, c := skipped(t)
	var skip packet
	w.loses = func(p packet) bool {
		if frameOf(p).Skip {
			skip = p
		}
		return false
	}
	c.start()
	a.write()
	w.expect(w.await(2*second, w.rests), "C has skipped, and its tail has moved on")

	w.isolate(b)
	x := a.write()
	c.restart()
	w.deliver(skip)
	w.expect(c.holds(x), "C keeps the entry that it has helped to commit")
	w.mustRecover()
}

func TestStuckMergeLeavesReplicaIncomplete(t *testing.T) {
	w, a, _, c := beginThree(t, Limits{KeepFor: second})
	c.stuck = true
	x := a.write()
	w.pass(3 * second)
	w.expect(c.tail.base == x.Position && !c.complete(), "C has dropped an entry that it could not merge, and says so")
	w.mustRecover()
}

func TestReplacedEagerEntryLeavesReplicaIncomplete(t *testing.T) {
	for _, life := range []string{"same life", "next life"} {
		t.Run(life, func(t *testing.T) {
			w, a, b, _ := beginThree(t, Limits{})
			w.isolate(a)
			x := a.put(wire.LogEntry{Eager: true})
			w.expect(a.has(x) && a.partitions[0].port.View().Unsettled, "A has merged x before its commit")
			if life == "next life" {
				a.restart()
			}
			b.takeOver()
			w.heal()
			w.pass(900 * ms)
			w.expect(!a.holds(x) && !a.complete(), "x is a stray row now")
			w.mustRecover()
		})
	}
}

func TestDamagedLogNeedsAllPromises(t *testing.T) {
	w, a, b, c := beginThree(t, Limits{})
	w.isolate(c)
	x := a.write()
	w.isolate(a)
	b.restartDamaged()

	// Only A has x now.
	w.expect(!b.campaign(), "C's promise is not enough for B")
	w.expect(!c.campaign(), "B promises nothing")
	fromB, fromC := b.read(), c.read()
	w.pass(second)
	w.expect(!fromB.current && !fromC.current, "B confirms no read")

	w.loses = func(p packet) bool { return p.to == b && p.Kind() == wire.KindAppend }
	w.expect(w.await(5*second, func() bool { return b.promised.Node == b.id }), "B has all promises, and waits for the entries")
	b.restart()
	w.expect(b.lost, "a crash before it has the entries leaves B without a vote")

	w.heal()
	w.expect(w.await(5*second, b.leads), "B takes over")
	w.expect(w.model.end(b).follows(x) && !b.complete(), "B's log goes through x, and B is incomplete")
	w.mustRecover()
}

func TestDamagedLogDoesNotVote(t *testing.T) {
	w := newWorld(t, 3, Limits{}, 0)
	a, b := w.replicas[0], w.replicas[1]
	w.isolate(w.replicas[2]) // so A's tail has all entries, and its frames fit an empty log
	w.settle()
	w.isolate(w.replicas...)
	b.restartDamaged()
	x := a.write()
	w.deliver(packet{from: a, to: b, Message: a.frame(0, x.Index)})
	w.expect(!b.holds(x), "B may have promised a higher ballot, so it takes no frame")
	w.mustRecover()
}

func TestAcceptDataLossGivesTheVoteBack(t *testing.T) {
	w, a, b, c := beginThree(t, Limits{})
	c.crash()
	b.restartDamaged()
	x := a.write()
	w.pass(second)
	w.expect(!a.has(x), "the log stands still while C is down")
	b.acceptsLoss = true
	b.restart()
	w.mustSpread(x, a, b)
	w.expect(!b.complete(), "B is incomplete")
	w.mustRecover()
}

func TestTwoDamagedLogsOfFive(t *testing.T) {
	w := begin(t, 5, Limits{})
	x := w.replicas[0].write()
	w.replicas[0].restartDamaged()
	w.replicas[3].restartDamaged()
	w.mustRecover()
	w.expect(w.model.firm.follows(x), "x is still committed")
}

func TestTwoDamagedLogsOfThree(t *testing.T) {
	w, a, b, c := beginThree(t, Limits{})
	w.isolate(c)
	a.write()
	a.restartDamaged()
	b.restartDamaged()
	w.heal()
	w.expect(!w.await(10*second, func() bool { return a.leads() || b.leads() || c.leads() }), "nobody leads, because a commit may be gone")
}

func TestIdleLeaderProvesItsOwnMerge(t *testing.T) {
	w := begin(t, 2, Limits{})
	a, b := w.replicas[0], w.replicas[1]
	a.stuck = true
	x := a.write()
	rewrite(b) // any batch proves B's merge
	w.settle()
	b.partitions[0].port.SetComplete(true, 0) // and any report names it
	w.settle()
	w.expect(a.merged(&a.peers[0]) == x.Index, "A has no reason to probe B")
	a.stuck = false
	w.expect(w.await(2*second, w.rests), "A stores a batch after its merge, and drops x")
}

func TestFullTailRefuses(t *testing.T) {
	w, a, b, c := beginThree(t, Limits{KeepBytes: 1000, KeepFor: second})
	b.stuck, c.stuck = true, true
	for a.Status().TailBytes < 4000 {
		a.write()
	}
	w.pass(10 * second)
	_, err := a.append(0, wire.LogEntry{})
	w.expect(errors.Is(err, ErrFull), "the tail keeps what only the leader has merged, and takes no more")
	w.mustRecover()
}

func TestRefusedBatchIsOfferedAgain(t *testing.T) {
	w, a, b, c := beginThree(t, Limits{})
	w.isolate(c)
	b.refuses, b.stuck = true, true // a merge would bring another sync
	x := a.put(wire.LogEntry{Sync: true})
	w.pass(second)
	w.expect(!a.has(x), "B acknowledges nothing")
	b.refuses = false
	w.mustSpread(x, a)
	b.losePower()
	b.start()
	w.expect(b.holds(x), "B has synced x")
	w.mustRecover()
}

func TestRewrite(t *testing.T) {
	w, a, b, c := beginThree(t, Limits{})
	w.isolate(c) // so the tail stays
	x, y := a.write(), a.write()
	b.damage()
	rewrite(b)
	z := a.write()
	b.restart()
	w.expect(!b.lost && b.promised == a.promised, "B has its promise")
	w.expect(b.holds(x) && b.holds(y) && b.holds(z), "B has its entries")
	w.mustRecover()
}

func TestCellsAreUsedAgainAfterRestart(t *testing.T) {
	w, a, b, c := beginThree(t, Limits{})
	for range 10 {
		a.write()
	}
	w.isolate(c)
	w.pass(second)
	w.expect(len(b.rows()) == 2, "B has its head, and the tenth cell, whose merge C has not reported")
	b.restart()
	a.write()
	w.pass(second)
	w.expect(len(b.rows()) == 3 && b.disk.used == 10, "the next entry is in an earlier cell")
	w.mustRecover()
}
