package topology

import (
	"strings"
	"testing"
)

func TestReplicaIsListedWithItsMember(t *testing.T) {
	v := View{Version: 1, Self: 1, Members: members(3, 2), Lists: lists(3, 3)}
	for i, dc := range []string{"eu", "eu", "us"} {
		v.Members[i].DC, v.Members[i].Replica = dc, &Replica{Host: "read." + dc, Port: 9001 + i}
	}
	all := mustTopology(t, v)
	if failed := "read.eu:9002@17002 slave,fail " + ClientNodeID(2) + " 0 0 0 disconnected\n"; !strings.Contains(all.Replies().Nodes, failed) {
		t.Errorf("no failed replica in\n%s", all.Replies().Nodes)
	}
	for topo, remote := range map[*Topology]bool{all: true, all.Datacenter(): false} {
		for _, reply := range append(topo.Replies().Slots[:], topo.Replies().Shards[:]...) {
			text := string(reply.AppendTo(nil, 3))
			if !strings.Contains(text, ":9001") || strings.Contains(text, ":9002") || strings.Contains(text, ":9003") != remote {
				t.Errorf("want the live replicas (of other datacenters: %t), got %q", remote, text)
			}
		}
	}
}
