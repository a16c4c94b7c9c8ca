package server

import (
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/server/topology"
)

// members returns n members, with node i at 10.0.0.i:7000+i. The named ones have failed.
func members(n int, failed ...object.NodeID) []topology.Member {
	var ms []topology.Member
	for i := 1; i <= n; i++ {
		ms = append(ms, topology.Member{
			Node: object.NodeID(i), Host: "10.0.0." + strconv.Itoa(i), Port: 7000 + i, PeerPort: 17000 + i,
			Failed: slices.Contains(failed, object.NodeID(i)),
		})
	}
	return ms
}

// lists returns preference lists of eight partitions over n nodes. That of partition p begins with node p%n+1.
func lists(n, replicas int) [][]object.NodeID {
	out := make([][]object.NodeID, 8)
	for p := range out {
		for i := range replicas {
			out[p] = append(out[p], object.NodeID((p+i)%n+1))
		}
	}
	return out
}

func mustTopology(t testing.TB, v topology.View) *topology.Topology {
	t.Helper()
	topo, err := topology.New(v)
	if err != nil {
		t.Fatal(err)
	}
	return topo
}

// threeNodes connects to the second node of three. The third has failed.
func threeNodes(t *testing.T) *client {
	v := topology.View{Version: 3, Epoch: 7, Self: 2, Members: members(3, 3), Lists: lists(3, 3)}
	v.Members[2].Host = "node-c.example"
	return newRingRig(t, v).dialCluster()
}

func TestClusterInfo(t *testing.T) {
	info := threeNodes(t).do("CLUSTER", "INFO").Str
	for _, line := range []string{"cluster_state:ok", "cluster_slots_assigned:16384", "cluster_known_nodes:3", "cluster_size:2", "cluster_current_epoch:7"} {
		if !strings.Contains(info, line+"\r\n") {
			t.Errorf("no %s in %q", line, info)
		}
	}
	// The two failed nodes are all replicas of some slots. The other nodes show this and keep serving.
	holed := newRingRig(t, view(5, 2, 2, 3)).dialCluster()
	if info := holed.do("CLUSTER", "INFO").Str; !strings.Contains(info, "cluster_state:ok\r\n") || !strings.Contains(info, "slots_ok:12288\r\n") ||
		!strings.Contains(info, "slots_fail:4096\r\n") {
		t.Errorf("slots without a living replica: %q", info)
	}
}

func TestUnknownMember(t *testing.T) {
	c := threeNodes(t)
	c.want("-ERR Unknown node foo", "CLUSTER", "COUNT-FAILURE-REPORTS", "foo")
	c.wantPrefix(":", "CLUSTER", "COUNT-FAILURE-REPORTS", topology.ClientNodeID(3))
}
