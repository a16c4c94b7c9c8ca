//go:build blackbox

package upgrade

import (
	"path/filepath"
	"testing"

	"github.com/rondokv/rondo/test/harness"
)

// Two of three nodes serve with this build, go back to 0.8 with their data, and are upgraded again.
func TestGoBack(t *testing.T) {
	skipIfShort(t)
	repository := filepath.Join(t.TempDir(), "repository")
	ring, old := startLastRelease(t, 3, "--backup.to", repository), harness.LastRelease(t)
	first, second := ring.Nodes[0], ring.Nodes[1]
	l := startLoad(t, ring)
	l.upgrade(ring, first, 1)
	l.upgrade(ring, second, 1)
	l.checkFeed(ring)
	wantReply(t, first, "+OK", "CONFIG", "SET", "maxmemory", "3gb")
	wantReply(t, first, "+OK", "ACL", "SETUSER", "app", "on", ">secret")
	ring.AdminAt(first, "backup", "unfinished")
	l.runPhase()

	goBack := func(n *harness.Node, end func()) {
		l.restart(ring, func() {
			end()
			n.SetBinary(old)
			n.Start()
		})
		wantReply(t, n, "3221225472", "CONFIG", "GET", "maxmemory")
		wantReply(t, n, "+OK", "AUTH", "app", "secret")
	}
	goBack(first, first.Stop)
	goBack(second, second.Kill) // 0.8 must replay the log of this build
	checkSwitch(t, ring, false)
	l.runPhase()
	l.checkLinearWorks()
	l.checkFeed(ring)
	harness.Must(t, runTool(t, old, "backup", "verify", repository))

	for _, n := range ring.Nodes {
		l.upgrade(ring, n, 1)
	}
	checkSwitch(t, ring, true)
	l.stop()
	for _, c := range l.clients {
		harness.Must(t, l.verifyAll(t.Context(), c))
	}
}

// A node that has never run 0.8 can go back too, if it has joined during the upgrade. No other replica repairs its data here.
func TestGoBackOfNewNode(t *testing.T) {
	skipIfShort(t)
	ctx, old := t.Context(), harness.LastRelease(t)
	ring := startLastRelease(t, 3)
	first, second, lost := ring.Nodes[0], ring.Nodes[1], ring.Nodes[2]
	data := writeAllKinds(t, release08(), connect(t, first, 0))
	lost.Stop()
	joined := ring.Join(t, "new", harness.Options{Flags: append(patient(), "--replace", lost.Clients)})
	ring.Remove(lost)
	ring.Admitted(joined)
	ring.AwaitStable()
	harness.Must(t, data.fill(ctx, connect(t, joined, 0), 10))
	ring.AdminAt(joined, "backup", "unfinished")

	first.Stop()
	second.Stop()
	joined.Stop()
	joined.SetBinary(old)
	joined.Start()
	harness.Must(t, verifyOwnRows(t, joined, data.Ledgers))

	backup, restored := filepath.Join(joined.Dir, "backups", "unfinished"), filepath.Join(t.TempDir(), "restored")
	harness.Must(t, runTool(t, old, "restore", backup, "--dir", restored, "--as", "again"))
}

// A standalone node finishes its upgrade when it starts, even if no other node can join it. Release 0.8 then leaves its data intact.
func TestStandaloneNodeFinishes(t *testing.T) {
	skipIfShort(t)
	for name, flags := range map[string][]string{"joinable": nil, "not joinable": {"--peer", "0.0.0.0:0"}} {
		t.Run(name, func(t *testing.T) {
			dir := filepath.Join(unpack(t, release08().standalone()), "stopped")
			n := harness.StartRondo(t, harness.Options{Dir: dir, Flags: flags})
			if closed := n.Logged("cannot be joined") > 0; closed != (flags != nil) {
				t.Fatalf("the node has no ports for peers: %t", closed)
			}
			wantRefusal(t, n, harness.LastRelease(t), "has format 16")
			reopen(t, dir)
		})
	}
}
