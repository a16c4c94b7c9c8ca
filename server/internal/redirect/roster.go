package redirect

import (
	"slices"

	"github.com/rondokv/rondo/server/topology"
)

// roster is the ids of the only members that a connection's MOVED may name. The nil roster allows all members.
//
// phpredis crashes at a MOVED to a node that is not in its map, unless the map lists a replica for the slot. It never names itself, has no
// pipelines, and fetches the map on a connection that it then closes. Until a connection does otherwise, its roster is the primaries of
// the time when it was opened.
type roster []string

func (r roster) allows(h *History, member int32) bool {
	return r == nil || member >= 0 && slices.Contains(r, h.Map.Members[member].ID)
}

// rosterOf returns the primaries of a map and of its datacenter's map.
func rosterOf(t *topology.Topology) roster {
	if t == nil {
		return nil
	}
	r := rosterOf(t.Datacenter())
	for _, m := range t.Primaries() {
		r = append(r, m.ID)
	}
	return r
}
