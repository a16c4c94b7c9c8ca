package member

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"

	"github.com/rondokv/rondo/cluster/member/gossip"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/datatype/object"
)

// A node that was down must not advise to empty a member that has joined meanwhile. No node warns about a member that has just left.
func TestLaterMemberIsNotRefused(t *testing.T) {
	const at = "127.0.0.1:1000"
	members := []ring.Member{{Node: ring.Node{ID: 1, Weight: 1}, Client: at, Peer: at, Gossip: at}}
	d, err := ring.Found(ring.Founding{Cluster: strings.Repeat("1", 32), Name: "n", Replicas: 3, Slots: 1024, Members: members})
	if err != nil {
		t.Fatal(err)
	}
	view, epoch := &RingView{Document: d, lineage: 7}, uint64(d.Epoch)
	for name, c := range map[string]struct {
		epoch, lineage uint64
		kind           gossip.ChangeKind
		refused        bool
	}{
		"a later ring":       {epoch + 1, 7, gossip.Up, false},
		"the same ring":      {epoch, 7, gossip.Up, true},
		"has just left":      {epoch, 7, gossip.Updated, false},
		"another cluster":    {epoch + 1, 8, gossip.Updated, true},
		"an emptied founder": {0, 0, gossip.Updated, true},
	} {
		var log strings.Builder
		m := &Membership{self: 1, log: slog.New(slog.NewTextHandler(&log, nil))}
		m.o.ClientID = HexID
		change := gossip.Change{Kind: c.kind}
		change.Member.ID, change.Member.Epoch, change.Member.Lineage = 2, c.epoch, c.lineage
		m.stranger(view, change)
		if strings.Contains(log.String(), "a node is refused") != c.refused {
			t.Errorf("%s: the log has %q", name, log.String())
		}
	}
}

func TestOnlyTheEndOfALeaveIsNoWarning(t *testing.T) {
	view := &RingView{Document: &ring.Document{Members: []ring.Member{{Node: ring.Node{ID: 2}}, {Node: ring.Node{ID: 3}, Leaving: true}}}}
	for _, c := range []struct {
		id    object.NodeID
		state gossip.State
		want  slog.Level
	}{{2, gossip.Left, slog.LevelWarn}, {3, gossip.Dead, slog.LevelWarn}, {3, gossip.Left, slog.LevelInfo}} {
		if got := new(Membership).downLevel(view, &gossip.Member{ID: c.id, State: c.state}); got != c.want {
			t.Errorf("member %d is %v: level %v, want %v", c.id, c.state, got, c.want)
		}
	}
}

// After a recovery the lost nodes are members until their partitions have new owners, but they count as left behind from the
// start. Survivors still accept the former cluster id from each other.
func TestLeftBehindMembers(t *testing.T) {
	var members []ring.Member
	for id := ring.NodeID(1); id <= 5; id++ {
		at := fmt.Sprintf("127.0.0.1:%d", 1000+id)
		members = append(members, ring.Member{Node: ring.Node{ID: id, Weight: 1}, Client: at, Peer: at, Gossip: at})
	}
	old, err := ring.Found(ring.Founding{Cluster: strings.Repeat("1", 32), Name: "n", Replicas: 3, Slots: 1024, Members: members})
	if err != nil {
		t.Fatal(err)
	}
	d, err := ring.Recover(old, []ring.NodeID{1, 2}, strings.Repeat("2", 32))
	if err != nil {
		t.Fatal(err)
	}
	if d.Plan == nil || d.Member(5) == nil {
		t.Fatalf("a recovery without a plan: %+v", d)
	}
	c, err := newRingView(d)
	if err != nil {
		t.Fatal(err)
	}
	for id := object.NodeID(1); id <= 6; id++ {
		g := gossip.Member{ID: id, Meta: gossip.Meta{Epoch: 1, Lineage: lineage(old.Cluster)}}
		if got, want := c.leftBehind(&g), id > 2 && id < 6; got != want {
			t.Errorf("node %d is left behind: %v", id, got)
		}
		if got, want := c.peerOf(Addresses{ID: id}).Former, id <= 2; got != want {
			t.Errorf("node %d is talked to under the id of before: %v", id, got)
		}
		if c.removed(&g) {
			t.Errorf("node %d of before is linked to", id)
		}
		for _, told := range []uint64{0, lineage(d.Cluster)} { // 0: an older node, which announces none
			g.Lineage = told
			if c.leftBehind(&g) || !c.removed(&g) {
				t.Errorf("node %d of lineage %x is not told that it is no member any more", id, told)
			}
		}
	}
}
