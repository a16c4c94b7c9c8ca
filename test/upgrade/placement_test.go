//go:build blackbox

package upgrade

import (
	"encoding/json"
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
	first := ring.Nodes[0]
	founded := statusOf(t, first)
	l := startLoad(t, ring)
	l.restart(ring, func() { restartTogether(t, ring, func(...*harness.Node) {}) })
	checkSwitch(t, ring, true)
	ring.AwaitStable()
	if s := statusOf(t, first); s.Epoch != founded.Epoch || s.Hash != founded.Hash {
		t.Fatalf("the upgrade has changed the ring to epoch %d with hash %s", s.Epoch, s.Hash)
	}

	changeToFourPeers(t, ring)
	l.awaitSteps(stepsPerWorker)
	l.finish()
	harness.Must(t, checkKeyspace(t.Context(), l.fixed[0], fixedKeys))
	checkReplicas(t, ring, 4)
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

func statusOf(t *testing.T, n *harness.Node) *adminapi.Ring {
	t.Helper()
	s, err := n.Status()
	harness.Must(t, err)
	return s
}
