//go:build blackbox

package upgrade

import (
	"fmt"
	"os"
	"slices"
	"testing"

	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/test/harness"
)

// way is an order of restarts that gives this build to all nodes of a cluster of 0.9.
type way struct {
	name string
	// upgrade calls pause between its steps, with the nodes that have a majority then.
	upgrade func(t *testing.T, ring *harness.Ring, pause func(majority ...*harness.Node))
}

func ways() []way {
	return []way{{"together", restartTogether}, {"killed", killTogether}, {"one by one", restartOneByOne}}
}

// restartTogether follows docs/upgrade.md.
func restartTogether(_ *testing.T, ring *harness.Ring, pause func(...*harness.Node)) {
	stopAll(ring.Nodes)
	pause()
	startWith("", ring.Nodes...)
}

func killTogether(_ *testing.T, ring *harness.Ring, pause func(...*harness.Node)) {
	killAll(ring.Nodes)
	pause()
	startWith("", ring.Nodes...)
}

// restartOneByOne is the mistake of an operator who upgrades three nodes as for earlier releases.
// Nodes of both releases also restart while the cluster is mixed.
func restartOneByOne(t *testing.T, ring *harness.Ring, pause func(...*harness.Node)) {
	first, second := ring.Nodes[0], ring.Nodes[1]
	third := ring.Nodes[2]
	first.Stop()
	first.Upgrade()
	wantAdvice(t, first)
	pause(second, third)

	second.Stop()
	second.Start()
	pause(second, third)

	second.Stop()
	second.Upgrade()
	wantAdvice(t, second)
	pause(first, second)

	killAll([]*harness.Node{first, third})
	harness.StartAll(first, third)
	wantAdvice(t, first)
	pause(first, second)

	if len(ring.Running()) != len(ring.Nodes) {
		t.Fatalf("only %v still run", ring.Running())
	}
	checkSwitch(t, ring, false)
	third.Stop()
	third.Upgrade()
}

// wantAdvice expects a node of this build to say what to do about the members of 0.9.
func wantAdvice(t *testing.T, n *harness.Node) {
	t.Helper()
	n.AwaitLog(advice)
	awaitOutput(t, n, "status", advice)
	if _, err := n.Run("status", "--check"); err == nil {
		t.Errorf("%s finds a mixed cluster healthy", n)
	}
}

// Three nodes of 0.9 are upgraded under load. They lose no acknowledged write, tear no transaction, and keep their change feed whole.
func TestUpgradeUnderLoad(t *testing.T) {
	for _, w := range ways() {
		if testing.Short() && w.name != "one by one" {
			continue
		}
		t.Run(w.name, func(t *testing.T) {
			ring := startLastRelease(t, 3)
			l := startLoad(t, ring)
			unfed := l.startFeed()
			l.runPhase()
			l.checkLinearWorks()
			if w.name == "killed" {
				w.upgrade = l.killAmidTransactions
			}
			var weak weakWrites
			l.restart(ring, func() {
				w.upgrade(t, ring, func(majority ...*harness.Node) {
					weak.write(t, ring.Running())
					l.runOn(majority)
				})
			})
			checkSwitch(t, ring, true)
			l.runPhase()
			l.checkLinearWorks()
			l.checkFlush(ring)
			l.checkFeed(ring)
			l.finish()
			l.checkFeedSince(unfed, connect(t, ring.Nodes[0], 15))
			weak.verify(t, ring.Nodes[0])
		})
	}
}

// runOn lets the load run during an outage. If some nodes have a majority, each of them must run transactions.
func (l *load) runOn(majority []*harness.Node) {
	if len(majority) == 0 {
		l.awaitSteps(1)
		return
	}
	for _, n := range majority {
		a, c := &account{Name: "probe"}, connect(l.t, n, 0)
		harness.Eventually(l.t, harness.Patience, "a transaction at "+n.String(), func() error { return a.transfer(l.t.Context(), c, inMulti) })
	}
	before := l.succeeded.Load()
	l.awaitSteps(stepsPerPhase)
	if l.succeeded.Load() == before {
		l.t.Errorf("no step of the load has succeeded on %v", majority)
	}
}

// weakWrites are the writes at ONE that both sides of a mixed cluster have acknowledged.
type weakWrites struct{ members []string }

func (w *weakWrites) write(t *testing.T, nodes []*harness.Node) {
	for _, n := range nodes {
		member, c := fmt.Sprint("member", len(w.members)), connect(t, n, 0)
		harness.Eventually(t, harness.Patience, "a write at ONE", func() error { return c.Do(t.Context(), "AT", "ONE", "SADD", "weak", member).Err() })
		w.members = append(w.members, member)
	}
}

func (w *weakWrites) verify(t *testing.T, n *harness.Node) {
	got, err := connect(t, n, 0).Do(t.Context(), "AT", "ALL", "SMEMBERS", "weak").StringSlice()
	slices.Sort(got)
	slices.Sort(w.members)
	if err != nil || !slices.Equal(got, w.members) {
		t.Errorf("the writes at ONE: %v, %v; want %v", got, err, w.members)
	}
}

// killAmidTransactions is killTogether under load. It starts 0.9 again until a kill has left prepared entries, which is a matter of chance.
func (l *load) killAmidTransactions(t *testing.T, ring *harness.Ring, pause func(...*harness.Node)) {
	hasPrepared := func(n *harness.Node) bool {
		return slices.ContainsFunc(readStore(t, n.Dir).open, (*wire.Entry).Prepared)
	}
	ring.Until("a kill has left prepared entries", func() bool {
		ring.Revive()
		l.runOn(ring.Nodes)
		killAll(ring.Nodes)
		return slices.ContainsFunc(ring.Nodes, hasPrepared)
	})
	pause()
	startWith("", ring.Nodes...)
}

// A member is down during the upgrade, and returns with 0.9. The other members serve without it, and bring it in sync after its upgrade.
func TestLateMember(t *testing.T) {
	skipIfShort(t)
	t.Parallel()
	ring := startLastRelease(t, 3)
	first, second := ring.Nodes[0], ring.Nodes[1]
	late := ring.Nodes[2]
	data := writeSmallKeys(t, first)
	late.Kill()
	awaitData(t, first, data)
	writeMore(t, first, data) // 0.9 keeps the hints
	stopAll(ring.Nodes)
	startWith("", first, second)
	awaitData(t, second, data)
	writeMore(t, second, data)
	harness.Must(t, checkOutput(first, "admin ring finish-upgrade", "which is down"))

	late.Start()
	wantAdvice(t, first)
	late.AwaitLog("no common version")
	harness.Must(t, checkOutput(first, "admin ring finish-upgrade", "an earlier release"))
	wantReply(t, late, "-UNAVAILABLE", "GET", "key")
	awaitData(t, first, data)
	writeMore(t, first, data)
	checkSwitch(t, ring, false)

	late.Stop()
	late.Upgrade()
	awaitWhole(t, ring)
	checkSwitch(t, ring, true)
	awaitInSync(t, first)
	stopAll([]*harness.Node{first, second})
	harness.Must(t, verifyOwnRows(t, late, data.Ledgers))
}

// A member of 0.9 never returns. Only a node of this build can replace it, which ends the upgrade.
func TestLostMember(t *testing.T) {
	skipIfShort(t)
	t.Parallel()
	ring := startLastRelease(t, 3)
	first, lost := ring.Nodes[0], ring.Nodes[2]
	data := writeSmallKeys(t, first)
	stopAll(ring.Nodes)
	startWith("", ring.Except(lost)...)
	replace := append(patient(), "--replace", lost.Clients)
	old := ring.Join(t, "old", harness.Options{Binary: harness.LastRelease(t), Flags: replace})
	old.AwaitLog("no common version")
	old.Kill()

	joined := ring.Join(t, "new", harness.Options{Flags: replace})
	ring.Remove(lost)
	ring.Admitted(joined)
	checkSwitch(t, ring, true)
	awaitData(t, joined, data)
}

// A node of this build that joins a cluster of 0.9 waits, and is admitted after the upgrade of the members.
func TestJoinOfLastRelease(t *testing.T) {
	skipIfShort(t)
	t.Parallel()
	for _, size := range []int{1, 3} {
		t.Run(fmt.Sprint("nodes=", size), func(t *testing.T) {
			joinAndUpgrade(t, harness.StartRing(t, size, harness.Options{Binary: harness.LastRelease(t), Flags: patient()}))
		})
	}
}

func joinAndUpgrade(t *testing.T, ring *harness.Ring) {
	data := writeSmallKeys(t, ring.Nodes[0])
	joining := ring.Join(t, "new", harness.Options{Flags: patient()})
	joining.AwaitLog(advice)
	awaitOutput(t, joining, "status", advice)
	writeMore(t, ring.Nodes[0], data)
	if s := statusOf(t, ring.Nodes[0]); len(s.Members) != len(ring.Nodes) {
		t.Fatalf("0.9 has admitted the node: %+v", s.Members)
	}

	stopAll(ring.Nodes)
	startWith("", ring.Nodes...)
	ring.Admitted(joining)
	joining.AwaitLog(allUpgraded)
	awaitData(t, joining, data)
}

// Founders of two releases wait for each other, and found their ring once all run this build.
func TestFoundersOfTwoReleases(t *testing.T) {
	skipIfShort(t)
	t.Parallel()
	ring := harness.StartRing(t, 3, harness.Options{Flags: patient()})
	first, old := ring.Nodes[0], ring.Nodes[2]
	stopAll(ring.Nodes)
	old.SetBinary(harness.LastRelease(t))
	for _, n := range ring.Nodes {
		harness.Must(t, os.RemoveAll(n.Dir))
		n.Launch()
	}
	first.AwaitLog(advice)
	old.Kill()
	old.Upgrade()
	awaitWhole(t, ring)
	wantReply(t, old, "+OK", "AT", "ALL", "SET", "key", "value")
}
