package choice

import (
	"testing"

	"github.com/rondokv/rondo/datatype/object"
)

func report(id object.NodeID, c Condition, reaches ...object.NodeID) *Report {
	return &Report{Node: Node{ID: id}, Condition: c, Reaches: reaches}
}

func TestChoose(t *testing.T) {
	for _, c := range []struct {
		name    string
		reports []*Report
		want    object.NodeID // for a client of node 2; 0: no answer
		moved   bool
	}{
		{"it serves", []*Report{report(1, Serving, 2), report(2, Serving, 1)}, 2, false},
		{"it is down", []*Report{report(1, Serving), report(2, Serving, 1)}, 1, true},
		{"it stops", []*Report{report(2, Stopping, 1), report(1, Avoided, 2)}, 1, true},
		{"it is sick", []*Report{report(1, Serving, 2), report(2, Avoided, 1)}, 1, true},
		{"all are sick", []*Report{report(1, Avoided, 2), report(2, Avoided, 1)}, 2, false},
		{"it has no quorum", []*Report{report(1, Avoided, 2), report(2, Unavailable, 1)}, 1, true},
		{"this node has no quorum", []*Report{report(1, Unavailable, 3), report(3, Serving, 1)}, 0, false},
		{"one link is broken", []*Report{report(1, Serving, 3), report(2, Serving, 3), report(3, Serving, 1, 2)}, 2, false},
		{"only a dead node reached it", []*Report{report(1, Serving), report(2, Serving, 3), report(3, Serving, 2)}, 1, true},
		{"its report is missing", []*Report{report(1, Serving, 3), report(3, Serving, 1, 2)}, 0, false},
	} {
		v, held := NewView(c.reports[0], c.reports[1:]), Pin{Node: 2, Moves: 1}
		for client := range Client(20) {
			pin := v.Choose(client, held)
			if got, _ := v.Master(pin); got.ID != c.want || (pin != held) != c.moved {
				t.Fatalf("%s: node %d with the pin %+v, want node %d", c.name, got.ID, pin, c.want)
			}
		}
	}
}

func TestOneSubnetSpreadsEvenly(t *testing.T) {
	v := NewView(report(1, Serving, 2, 3), []*Report{report(2, Serving), report(3, Serving)})
	var clients [4]int
	for i := range 3000 {
		clients[v.Choose(ClientAt([16]byte{12: 10, 14: byte(i >> 8), 15: byte(i)}), Pin{}).Node]++
	}
	if min(clients[1], clients[2], clients[3]) < 900 {
		t.Errorf("clients by node: %v", clients[1:])
	}
}
