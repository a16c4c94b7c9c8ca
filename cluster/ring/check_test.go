package ring

import "testing"

func TestDeparts(t *testing.T) {
	stays, leaves, dropped := Node{ID: 1}, Node{ID: 2}, Node{ID: 3}
	d := Document{Members: []Member{{Node: stays}, {Node: leaves}, {Node: dropped}}}
	for _, plan := range []*PlanNote{nil, {Target: []Target{{Node: stays}, {Node: leaves, Leaving: true}}}} {
		d.Plan = plan
		for i, m := range d.Members {
			if want := plan != nil && i > 0; d.Departs(&m) != want {
				t.Errorf("with the plan %+v, node %d departs: %t", plan, m.ID, !want)
			}
		}
	}
}
