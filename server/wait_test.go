package server

import (
	"math"
	"strconv"
	"strings"
	"testing"

	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/server/executor"
	"github.com/rondokv/rondo/server/routing/topology"
)

// Three replicas are in this datacenter, and three in another. A node is synced (s), has restarted (r), has not synced and was heard from
// since the write (h), or has not synced and is silent (-).
func TestCopiesOnDisk(t *testing.T) {
	local, quorum, confirmed := executor.Holders{All: 4, Near: 2}, executor.Holders{All: 4, Near: math.MaxInt}, executor.Holders{All: 6, Near: math.MaxInt}
	for _, x := range []struct {
		held  executor.Holders
		nodes string
		want  int
	}{
		{local, "sss ---", 2}, {local, "ss- ---", 2}, {local, "ssh ---", 0}, {local, "sss hhh", 1}, {local, "sss shh", 2}, {local, "ssh sss", 1},
		{quorum, "sss hhh", 1}, {quorum, "sss s--", 4}, {quorum, "sss sh-", 2}, {quorum, "--- ---", 0},
		{confirmed, "sss sss", 6}, {confirmed, "ssr rrr", 0},
	} {
		r := syncRound{held: x.held, acknowledged: 4, topology: new(topology.Topology), sets: make([][]ring.NodeID, 1)}
		r.synced, r.heard, r.restarted = map[object.NodeID]bool{}, map[object.NodeID]bool{}, map[object.NodeID]bool{}
		var nodes []object.NodeID
		for i, state := range strings.ReplaceAll(x.nodes, " ", "") {
			id := object.NodeID(i + 1)
			nodes, r.sets[0] = append(nodes, id), append(r.sets[0], ring.NodeID(id))
			r.topology.Members = append(r.topology.Members, topology.Member{Node: id, DC: strconv.Itoa(i / 3)})
			r.synced[id], r.heard[id], r.restarted[id] = state == 's', state != '-', state == 'r'
		}
		if got, _ := r.count(nodes); got != x.want {
			t.Errorf("%+v on %s: %d copies, want %d", x.held, x.nodes, got, x.want)
		}
	}
}
