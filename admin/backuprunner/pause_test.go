package backuprunner

import (
	"testing"

	"github.com/rondokv/rondo/admin/adminapi"
)

func TestPauseWhileAMemberIsDown(t *testing.T) {
	down := []adminapi.NodeBackup{{Node: "c"}}
	for _, step := range []string{stepProbe, stepResume} {
		for name, tc := range map[string]struct {
			reaches []int
			missing []adminapi.NodeBackup
			pauses  bool
		}{
			"no node reaches it":  {[]int{2, 2}, down, true},
			"only a link is cut":  {[]int{2, 3}, down, false},
			"it reaches no node":  {[]int{2, 0}, down, false},
			"it has come back":    {[]int{3, 3, 3}, nil, false},
			"another member dies": {[]int{2}, append(down, adminapi.NodeBackup{Node: "b"}), false},
		} {
			p := adminapi.BackupStatus{Missing: tc.missing}
			for _, n := range tc.reaches {
				p.Nodes = append(p.Nodes, adminapi.NodeBackup{Step: step, Reaches: n})
			}
			if err := stepError(&p, step, down); (err == nil) != tc.pauses {
				t.Errorf("%s, at %s: %v", name, step, err)
			}
		}
	}
}

func TestClosedPartitionsCountAsMissing(t *testing.T) {
	p := closedAsMissing(&adminapi.BackupStatus{
		Nodes: []adminapi.NodeBackup{{Node: "a", ClosedPartitions: 5}, {Node: "b"}}, Missing: []adminapi.NodeBackup{{Node: "c"}},
	})
	if len(p.Nodes) != 1 || p.Nodes[0].Node != "b" || len(p.Missing) != 2 {
		t.Errorf("got %+v, want only b to count", p)
	}
}
