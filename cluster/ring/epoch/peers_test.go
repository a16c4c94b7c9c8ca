package epoch

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/rondokv/rondo/cluster/ring"
)

func setPeers(n int) []ring.Change { return []ring.Change{{Kind: ring.SetPeers, Peers: n}} }

func TestPlansWithOtherPeersDiffer(t *testing.T) {
	if sameChanges(setPeers(4), setPeers(8)) || !sameChanges(setPeers(4), setPeers(4)) {
		t.Error("plans are not compared by their peers")
	}
}

func TestPreviewCountsPeersOnlyWithALimit(t *testing.T) {
	members := []ring.Member{{Node: ring.Node{ID: 1, Weight: 1}}, {Node: ring.Node{ID: 2, Weight: 1}}}
	d, err := ring.Found(ring.Founding{Cluster: "01", Name: "test", Replicas: 2, Slots: 1024, Members: members})
	if err != nil {
		t.Fatal(err)
	}
	m := &Machine{self: 1, doc: d, view: View{Alive: func(ring.NodeID) bool { return true }}}
	for want, changes := range map[bool][]ring.Change{true: setPeers(4), false: {{Kind: ring.SetWeight, ID: 1, Weight: 2}}} {
		o := m.show(Command{Changes: changes})
		text, err := json.Marshal(o)
		if err != nil || o.Code != CodeOK || strings.Contains(strings.ToLower(string(text)), "peers") != want {
			t.Errorf("%v: %s, %v", changes[0].Kind, text, err)
		}
	}
}
