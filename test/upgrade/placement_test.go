//go:build blackbox

package upgrade

import (
	"encoding/json"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/rondokv/rondo/admin/adminapi"
	"github.com/rondokv/rondo/test/harness"
)

// Nine nodes keep their ring through an upgrade, and then change to four peers. No command may fail during that change.
func TestPlacementAfterUpgrade(t *testing.T) {
	skipIfShort(t)
	ring := startLastRelease(t, 9, "--placement.peers", "all")
	first, last := ring.Nodes[0], ring.Nodes[8]
	founded := statusOf(t, first)
	l := startLoad(t, ring)
	for _, n := range ring.Except(last) {
		l.upgrade(ring, n, 1)
	}
	ring.AdminAt(last, "ring", "plan", "--replicas", "2") // 0.8 can read the preview of an upgraded conductor
	l.upgrade(ring, last, 1)
	checkSwitch(t, ring, true)
	ring.AwaitStable()
	if s := statusOf(t, first); s.Epoch != founded.Epoch || s.Hash != founded.Hash {
		t.Fatalf("the upgrade has changed the ring to epoch %d with hash %s", s.Epoch, s.Hash)
	}

	changeToFourPeers(t, ring)
	l.awaitSteps(stepsPerWorker)
	l.stop()
	for _, c := range l.clients {
		harness.Must(t, l.verifyAll(t.Context(), c))
	}
	harness.Must(t, checkKeyspace(t.Context(), l.fixed[0], fixedKeys))
	checkReplicas(t, ring, 4)
	t.Logf("%d steps, %d failed during restarts", l.succeeded.Load(), l.excused.Load())

	ring.Join(t, "old", harness.Options{Binary: harness.LastRelease(t)}).AwaitLog("no common version")
	first.AwaitLog(outdated)
}

// changeToFourPeers returns when the former replicas have deleted their rows.
func changeToFourPeers(t *testing.T, ring *harness.Ring) {
	var preview adminapi.ChangeReply
	harness.Must(t, json.Unmarshal([]byte(ring.Admin("ring", "plan", "--peers", "4", "--json")), &preview))
	for _, n := range preview.Figures.Nodes {
		if n.PeersBefore <= 4 || n.Peers != 4 {
			t.Fatalf("the preview: %+v", n)
		}
	}
	t.Logf("%d vnodes move", preview.Figures.Moves)
	ring.Admin("ring", "commit", "--watch")
	ring.AwaitStable()
	if text := ring.Admin("ring", "status"); !strings.Contains(text, "peers: 4") {
		t.Errorf("the status lacks the limit:\n%s", text)
	}
}

// checkReplicas reads the fixed keys at ALL, and checks with how many peers each node shares them.
func checkReplicas(t *testing.T, ring *harness.Ring, want int) {
	ctx, c := t.Context(), connect(t, ring.Nodes[0], 1)
	sharers := map[*harness.Node]map[*harness.Node]bool{}
	for _, n := range ring.Nodes {
		sharers[n] = map[*harness.Node]bool{}
	}
	for key := range fixedKeys {
		got, err := c.Do(ctx, "AT", "ALL", "GET", key).Int()
		if err != nil || got != key {
			t.Fatalf("GET %d: %d, %v", key, got, err)
		}
		info, err := c.Do(ctx, "KEYINFO", key).Slice()
		harness.Must(t, err)
		var homes []string
		for _, home := range info[slices.Index(info, any("home_replicas"))+1].([]any) {
			fields := words(home) // they also name the writer, which may be a former replica
			homes = append(homes, fields[slices.Index(fields, "address")+1])
		}
		replicas := slices.DeleteFunc(slices.Clone(ring.Nodes), func(n *harness.Node) bool { return !slices.Contains(homes, n.Clients) })
		for _, a := range replicas {
			for _, b := range replicas {
				sharers[a][b] = true
			}
		}
	}
	for n, with := range sharers {
		if peers := len(with) - 1; peers != want {
			t.Errorf("%s has %d peers, want %d", n, peers, want)
		}
	}
}

// Founders of 0.8 and of this build agree on a ring that limits their peers.
func TestFoundersOfTwoReleases(t *testing.T) {
	skipIfShort(t)
	ring := harness.StartRing(t, 3, harness.Options{Flags: patient()})
	for _, n := range ring.Nodes {
		n.Stop()
		harness.Must(t, os.RemoveAll(n.Dir))
	}
	ring.Nodes[2].SetBinary(harness.LastRelease(t))
	ring.Revive()
	if s := statusOf(t, ring.Nodes[0]); s.Peers != 4 {
		t.Errorf("the founders have %d peers", s.Peers)
	}
	harness.Must(t, connect(t, ring.Nodes[2], 0).Do(t.Context(), "AT", "ALL", "SET", "key", "value").Err())
}

func statusOf(t *testing.T, n *harness.Node) *adminapi.Ring {
	t.Helper()
	s, err := n.Status()
	harness.Must(t, err)
	return s
}
