package restorer

import (
	"maps"
	"testing"

	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/datatype/object"
)

func TestAssign(t *testing.T) {
	at := func(id ring.NodeID, client, dc, rack string) ring.Member {
		return ring.Member{Node: ring.Node{ID: id, DC: dc, Rack: rack}, Client: client}
	}
	backup := []ring.Member{at(1, "a", "east", "x"), at(2, "b", "east", "x"), at(3, "c", "west", "y")}
	for _, tc := range []struct {
		name     string
		nodes    []ring.Member
		want     map[object.NodeID]object.NodeID
		warnings int
	}{
		{"the same machines", []ring.Member{at(7, "c", "west", "y"), at(8, "b", "east", "x"), at(9, "a", "east", "x")}, map[object.NodeID]object.NodeID{7: 3, 8: 2, 9: 1}, 0},
		{"a rack wins over an address", []ring.Member{at(7, "a", "west", "y"), at(8, "c", "east", "x"), at(9, "b", "east", "x")}, map[object.NodeID]object.NodeID{7: 3, 8: 1, 9: 2}, 0},
		{"other racks", []ring.Member{at(7, "d", "west", "z"), at(8, "e", "east", "z"), at(9, "f", "east", "x")}, map[object.NodeID]object.NodeID{7: 3, 8: 2, 9: 1}, 2},
		{"no places", []ring.Member{at(7, "d", "", ""), at(8, "a", "", ""), at(9, "e", "", "")}, map[object.NodeID]object.NodeID{7: 2, 8: 1, 9: 3}, 3},
	} {
		seats, warnings := assign(tc.nodes, backup)
		got := map[object.NodeID]object.NodeID{}
		for _, s := range seats {
			got[s.Node] = s.Member
		}
		if !maps.Equal(got, tc.want) || len(seats) != len(backup) || len(warnings) != tc.warnings {
			t.Errorf("%s: %v with the warnings %q, want %v with %d", tc.name, got, warnings, tc.want, tc.warnings)
		}
	}
}
