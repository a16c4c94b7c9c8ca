package replog

import (
	"testing"

	"github.com/rondokv/rondo/cluster/wire"
)

func TestFollowersConfirmWhileLeaderIsFrozen(t *testing.T) {
	w, a, b, c := beginThree(t, Limits{})
	x := a.write()
	a.frozen = true
	fromB, fromC := b.read(), c.read()
	w.pass(hedgeAfter)
	w.expect(fromB.current && fromC.current && b.has(x), "the followers answer each other")
	w.expect(b.promised == x.Ballot, "that takes no new ballot")
	w.mustRecover()
}

func TestReadsShareOneQuestion(t *testing.T) {
	w, _, b, _ := beginThree(t, Limits{})
	sent := w.sent
	one, other := b.beginRead(0), b.beginRead(1)
	w.settle()
	w.expect(one.current && other.current && w.sent == sent+2, "one question and one answer confirm both reads")
}

func TestLaggingReplicaIsNotCurrent(t *testing.T) {
	w, a, _, c := beginThree(t, Limits{})
	w.loses = func(p packet) bool { return p.to == c && p.Kind() == wire.KindAppend }
	a.write()
	rd := c.read()
	w.expect(rd.ended && !rd.current, "the answer names an entry that C lacks")
}

func TestDeposedLeaderIsNotCurrent(t *testing.T) {
	w, a, b, _ := beginThree(t, Limits{})
	w.isolate(a)
	b.takeOver()
	b.write()
	rd := a.read()
	w.pass(200 * ms)
	w.expect(a.leads() && !rd.ended, "A believes that it leads, and still waits for an answer")
	w.loses = func(p packet) bool { return p.Kind() == wire.KindAppend }
	w.pass(200 * ms)
	w.expect(rd.ended && !rd.current, "the answer names a higher log")
}

func TestEarlierAnswerConfirmsNothing(t *testing.T) {
	for _, life := range []string{"same life", "next life"} {
		t.Run(life, func(t *testing.T) {
			w, a, _, c := beginThree(t, Limits{})
			w.holds = func(p packet) bool { return p.to == c }
			c.read()
			answer := w.flying[0]
			w.isolate(c)
			a.write()
			if life == "next life" {
				c.restart()
			}
			rd := c.read()
			w.deliver(answer)
			w.settle()
			w.expect(!rd.ended, "the answer is older than the read")
		})
	}
}

func TestReadWaitsForEntriesOfItsPartition(t *testing.T) {
	w := begin(t, 5, Limits{})
	a, b := w.replicas[0], w.replicas[1]
	w.holds = func(p packet) bool { return p.to == b && frameOf(p).Commit > b.commit }
	x := a.write()
	w.expect(a.has(x) && b.holds(x) && !b.has(x), "B has stored x, and does not know of the commit")
	own, other := b.read(), b.beginRead(1)
	w.settle()
	w.expect(!own.ended && other.current, "only the read of x's partition waits")
	w.heal()
	w.settle()
	w.expect(own.current, "the commit ends the wait")
}

func TestTakeoverFailsHeldRead(t *testing.T) {
	w := begin(t, 5, Limits{})
	a, b := w.replicas[0], w.replicas[1]
	w.loses = func(p packet) bool { return p.to == b && frameOf(p).Commit > b.commit }
	a.write()
	rd := b.read()
	w.expect(!rd.ended, "B waits for the commit")
	w.replicas[2].takeOver()
	w.expect(rd.ended && !rd.current, "the read goes to the new leader")
}

func TestConfirmationNamesIncompleteReplica(t *testing.T) {
	w, a, b, _ := beginThree(t, Limits{})
	a.partitions[0].port.SetComplete(true, 0)
	stray, other := b.read(), b.beginRead(1)
	w.settle()
	w.expect(stray.doubted && !other.doubted, "only the partition with a stray row is doubted")
}

func TestReadFailsWithoutMajority(t *testing.T) {
	w, a, b, c := beginThree(t, Limits{})
	a.crash()
	c.crash()
	rd := b.read()
	w.pass(CheckInterval)
	w.expect(rd.ended && !rd.current, "the read does not wait for ever")
	w.mustRecover()
}
