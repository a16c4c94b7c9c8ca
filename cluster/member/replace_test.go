package member

import (
	"testing"

	"github.com/rondokv/rondo/cluster/gossip"
	"github.com/rondokv/rondo/engine/object"
)

func TestPredecessor(t *testing.T) {
	members := []Addresses{{ID: 1, Name: "db", Client: "a:1"}, {ID: 2, Name: "db", Client: "b:1"}, {ID: 3, Name: "db3", Client: "c:1"}}
	for name, want := range map[string]struct {
		old   object.NodeID
		waits bool
	}{"db3": {old: 3}, "c:1": {old: 3}, HexID(2): {old: 2}, "new": {}, "db": {waits: true}, "typo": {waits: true}} {
		g := gossip.Member{ID: 9}
		g.Name, g.Client, g.Replaces = "new", "c:1", name
		if old, err := predecessor(g, members); old != want.old || (err != nil) != want.waits {
			t.Errorf("%s: got %d and %v, want %+v", name, old, err, want)
		}
	}
}
