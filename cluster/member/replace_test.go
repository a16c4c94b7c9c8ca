package member

import (
	"crypto/sha256"
	"fmt"
	"strings"
	"testing"

	"github.com/rondokv/rondo/cluster/member/gossip"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/datatype/object"
)

func TestPredecessor(t *testing.T) {
	members := []Addresses{{ID: 1, Name: "db", Client: "a:1"}, {ID: 2, Name: "db", Client: "b:1"}, {ID: 3, Name: "db3", Client: "c:1"}}
	for name, want := range map[string]struct {
		old   object.NodeID
		waits bool
	}{"db3": {old: 3}, "c:1": {old: 3}, HexID(2): {old: 2}, "new": {}, "db": {waits: true}, "typo": {waits: true}} {
		g := gossip.Member{ID: 9}
		g.Name, g.Client, g.Replaces = "new", "c:1", name
		if old, err := predecessor(g, members, &RingView{Document: &ring.Document{}}); old != want.old || (err != nil) != want.waits {
			t.Errorf("%s: got %d and %v, want %+v", name, old, err, want)
		}
	}
}

func TestPredecessorAfterAFailedReplacement(t *testing.T) {
	members := []Addresses{{ID: 1, Client: "a:1"}, {ID: 2, Client: "a:1"}}
	failed := ring.Member{Node: ring.Node{ID: 1}, Leaving: true}
	for name, d := range map[string]*ring.Document{
		"copying": {Plan: &ring.PlanNote{Changes: []ring.Change{{Kind: ring.Replace, ID: 2, Member: failed}}}},
		"aborted": {Members: []ring.Member{failed}},
	} {
		g := gossip.Member{ID: 9}
		g.Client, g.Replaces = "a:1", "a:1"
		if old, err := predecessor(g, members, &RingView{Document: d}); old != 2 || err != nil {
			t.Errorf("%s: got %d and %v, want the lost member", name, old, err)
		}
	}
}

func TestPredecessorByDigest(t *testing.T) {
	pod := func(n int) string { return fmt.Sprint(strings.Repeat("p", 252), n, ":6379") }
	members := []Addresses{{ID: 1, Client: pod(1)}, {ID: 2, Client: pod(2)}}
	for _, c := range []struct {
		self, replaces int
		old            object.NodeID
		waits          bool
	}{{self: 2, replaces: 2, old: 2}, {self: 3, replaces: 1, old: 1}, {self: 3, replaces: 3}, {self: 3, replaces: 4, waits: true}} {
		g, sum := gossip.Member{ID: 9}, sha256.Sum256([]byte(pod(c.replaces)))
		g.Client, g.Replaces = pod(c.self), fmt.Sprintf("#%x", sum[:8])
		if old, err := predecessor(g, members, &RingView{Document: &ring.Document{}}); old != c.old || (err != nil) != c.waits {
			t.Errorf("%+v: got %d and %v", c, old, err)
		}
	}
}

func TestLongestNameFitsTheDocument(t *testing.T) {
	fits := strings.Repeat("h", ring.MaxText-2) + ":1"
	m := RingMember(gossip.Member{ID: 1, Gossip: "[fd00::1]:17379", Meta: gossip.Meta{Client: fits + "6379", Forward: fits}})
	if m.Client != "[fd00::1]:16379" || m.Forward != fits {
		t.Errorf("the document has %s and %s", m.Client, m.Forward)
	}
}
