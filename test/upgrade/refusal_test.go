//go:build blackbox

package upgrade

import (
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/rondokv/rondo/test/harness"
)

// Parts of the messages about refused peers.
const (
	tooOld     = "A running cluster must finish its upgrade to 0.8 first"
	unfinished = "it has not finished its upgrade to 0.8"
	outdated   = "upgrade that node too"
	goOn       = "start release 0.8 on this node now"
)

// wantRefusal restarts a node with a binary, and expects it to exit with some messages.
func wantRefusal(t *testing.T, n *harness.Node, binary string, messages ...string) {
	t.Helper()
	if n.Running() {
		n.Stop()
	}
	n.SetBinary(binary)
	err := n.TryStart()
	if err == nil {
		t.Fatalf("the node serves, and should say %q", messages)
	}
	for _, text := range messages {
		n.AwaitLog(text)
	}
}

// An operator who goes on before 0.8 has met all members is stopped at the first node, and loses nothing by following the message.
func TestUnfinishedUpgrade(t *testing.T) {
	skipIfShort(t)
	c, old := openCluster(t, release07()), harness.LastRelease(t)
	first, second := c.start(0, old), c.start(1, old)
	c.verifyAndWrite(first)
	wantRefusal(t, first, "", unfinished, goOn)
	c.start(0, old)
	c.verifyAndWrite(second)

	// The members of 0.8 finish as soon as the missing member says hello, even if it runs this build and refuses them.
	c.start(2, "")
	awaitWhole(t, c.Ring)
	for i := range c.Nodes {
		c.verifyAndWrite(c.start(i, ""))
		awaitWhole(t, c.Ring)
	}
	checkSwitch(t, c.Ring, true)
}

// A node that was forgotten in the upgrade of a stopped cluster can come back by way of 0.8, unless it has to finish without a member.
func TestForgottenMember(t *testing.T) {
	skipIfShort(t)
	c := openCluster(t, release07())
	first, second := c.start(0, ""), c.start(1, "")
	c.verifyAndWrite(first)
	second.Stop()
	forgotten := c.start(2, harness.LastRelease(t))
	first.AwaitLog(unfinished)
	second.Start()
	awaitWhole(t, c.Ring)
	c.verifyAndWrite(forgotten)
	checkSwitch(t, c.Ring, false)
}

// An upgraded cluster stays upgraded, even after a restart with a member down. A node that joins then learns that from the members.
func TestNoWayBack(t *testing.T) {
	skipIfShort(t)
	ring, old := startLastRelease(t, 3), harness.LastRelease(t)
	for _, n := range ring.Nodes {
		n.Stop()
		n.Upgrade()
	}
	checkSwitch(t, ring, true)
	first, last := ring.Nodes[0], ring.Nodes[2]
	wantRefusal(t, last, old, "has format 16")

	first.Stop()
	first.Start()
	stranger := ring.Join(t, "old", harness.Options{Binary: old})
	stranger.AwaitLog("no common version")
	first.AwaitLog(outdated)
	stranger.Kill()
	ring.Join(t, "new", harness.Options{Flags: []string{"--replace", last.Clients}}).AwaitLog(allUpgraded)
}

// A 0.8 node has no recorded level while it waits for admission. The members' record suffices for a link.
func TestLastReleaseJoinsDuringUpgrade(t *testing.T) {
	skipIfShort(t)
	ring := startLastRelease(t, 3)
	first, last := ring.Nodes[0], ring.Nodes[2]
	harness.Must(t, connect(t, first, 0).Set(t.Context(), "key", "value", 0).Err())
	last.Stop()
	for _, n := range ring.Nodes[:2] {
		n.Stop()
		n.Upgrade()
	}
	joined := ring.Join(t, "old", harness.Options{Binary: harness.LastRelease(t), Flags: []string{"--replace", last.Clients}})
	joined.AwaitLog(allOnLastRelease)
	c := connect(t, joined, 0)
	harness.Eventually(t, harness.Patience, "a read at the new node", func() error { return c.Get(t.Context(), "key").Err() })
	checkSwitch(t, ring, false)
}

// A standalone node of 0.8 has finished its upgrade by itself, so nodes of this build can join it.
func TestJoinOfStandaloneNode(t *testing.T) {
	skipIfShort(t)
	first := harness.StartRondo(t, harness.Options{Binary: harness.LastRelease(t)})
	harness.Must(t, connect(t, first, 0).Set(t.Context(), "key", "value", 0).Err())
	second := harness.StartRondo(t, harness.Options{Flags: []string{"--join", first.Clients}})
	harness.Eventually(t, harness.Patience, "a read at the new node", func() error { return connect(t, second, 0).Get(t.Context(), "key").Err() })
}

// An operator who skips 0.8 is stopped at the first node, and loses nothing. The node then has the store format of 0.8.
func TestTooOldCluster(t *testing.T) {
	for _, r := range clusterReleases() {
		t.Run(r.commit, func(t *testing.T) {
			old := r.binary(t)
			ring := harness.StartRing(t, 3, harness.Options{Binary: old, Flags: patient()})
			first, second, third := ring.Nodes[0], ring.Nodes[1], ring.Nodes[2]
			data := records{Ledgers: []*ledger{newLedger(kinds()[0], "small")}}
			use := func(n *harness.Node) {
				t.Helper()
				c := connect(t, n, 0)
				harness.Must(t, data.fill(t.Context(), c, 10))
				harness.Must(t, data.verifyAll(t.Context(), c))
			}
			use(first)
			joining := ring.Join(t, "new", harness.Options{})
			joining.AwaitLog("cannot join")
			joining.AwaitLog(tooOld)
			<-joining.Exited()
			wantRefusal(t, first, "", tooOld, goOn)
			use(second)
			wantRefusal(t, first, old, "has format 15")

			// A node that was forgotten does not keep the others from restarting.
			second.Stop()
			third.Stop()
			first.Upgrade()
			second.Upgrade()
			third.Start()
			second.AwaitLog(tooOld)
			first.Stop()
			first.Start()
			use(first)

			third.Stop()
			third.Upgrade()
			awaitWhole(t, ring)
			use(third)
			third.AwaitLog(allUpgraded)
			wantRefusal(t, third, old, "has format 16")
			if r == release07() { // its backups have the present version
				return
			}
			third.Upgrade()
			awaitWhole(t, ring)
			_, err := third.Run("admin", "backup", "monday")
			harness.Must(t, err)
			restore := exec.CommandContext(t.Context(), old, "restore", filepath.Join(third.Dir, "backups", "monday"), "--dir", filepath.Join(t.TempDir(), "data"))
			out, err := restore.CombinedOutput()
			if err == nil || r != release02() && !strings.Contains(string(out), "newer version of rondo") {
				t.Errorf("the restore by the older build: %v\n%s", err, out)
			}
		})
	}
}

// A member of 0.8 could pass rows on to a member of 0.7. So this build does not work with it, and does not make it cut that link.
func TestTooOldNeighbour(t *testing.T) {
	c, last := openCluster(t, release07()), harness.LastRelease(t)
	oldest := c.start(0, release07().binary(t))
	middle, newest := c.start(1, last), c.start(2, last)
	awaitWhole(t, c.Ring)
	wantRefusal(t, newest, "", tooOld, goOn)
	c.verifyAndWrite(oldest)
	if middle.Logged(allOnLastRelease) > 0 {
		t.Error("0.8 has ended its upgrade beside a member of 0.7")
	}
	c.verifyAndWrite(c.start(2, last))
}
