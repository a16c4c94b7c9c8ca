package member

import (
	"maps"
	"testing"

	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/datatype/object"
)

// Clients are not sent to the few nodes whose clocks are refused. If there are many such nodes, this node's own clock is wrong.
// It must not show all others as failed then, since all clients would come to it.
func TestMisdated(t *testing.T) {
	d := &ring.Document{}
	for id := range 5 {
		d.Members = append(d.Members, ring.Member{Node: ring.Node{ID: ring.NodeID(id + 1), Weight: 1}})
	}
	set := func(ids ...object.NodeID) map[object.NodeID]bool {
		s := map[object.NodeID]bool{}
		for _, id := range ids {
			s[id] = true
		}
		return s
	}
	for _, tc := range []struct {
		name                 string
		alive, doubted, want map[object.NodeID]bool
	}{
		{"nobody", set(2, 3, 4, 5), set(), set()},
		{"one of five", set(2, 3, 4, 5), set(3), set(3)},
		{"two of five", set(2, 3, 4, 5), set(3, 4), set(3, 4)},
		{"three of five", set(2, 3, 4, 5), set(3, 4, 5), set()},
		{"all others", set(2, 3, 4, 5), set(2, 3, 4, 5), set()},
		{"a dead one counts for neither", set(2, 3), set(3, 4), set(3)},
		{"one of two", set(2), set(2), set()},
	} {
		got := misdated(d, 1, func(id object.NodeID) bool { return tc.alive[id] }, func(id object.NodeID) bool { return tc.doubted[id] })
		if !maps.Equal(got, tc.want) {
			t.Errorf("%s: %v, want %v", tc.name, got, tc.want)
		}
	}
}
