package machine

import (
	"testing"
	"testing/fstest"
)

func TestLimitFollowsAnAncestorsQuota(t *testing.T) {
	for _, c := range []struct {
		slice        string // its cpu.max
		procs, limit int
		share        float64
		group        string
	}{
		{"max 100000", 32, 32, 32, ""},
		{"400000 100000", 32, 4, 4, "/sys/fs/cgroup/db.slice"},
		{"250000 100000", 32, 3, 2.5, "/sys/fs/cgroup/db.slice"},
		{"50000 100000", 32, 2, 0.5, "/sys/fs/cgroup/db.slice"},
		{"50000 100000", 1, 1, 0.5, "/sys/fs/cgroup/db.slice"},
		{"800000 100000", 4, 4, 4, ""},
	} {
		q := readQuota(fstest.MapFS{
			"proc/self/cgroup": {Data: []byte("0::/db.slice/rondo.service\n")},
			"sys/fs/cgroup/db.slice/rondo.service/cpu.max": {Data: []byte("max 100000\n")},
			"sys/fs/cgroup/db.slice/cpu.max":               {Data: []byte(c.slice)},
		})
		if share, group := q.share(c.procs); q.limit(c.procs) != c.limit || share != c.share || group != c.group {
			t.Errorf("%+v: a limit of %d, and a share of %g in %q", c, q.limit(c.procs), share, group)
		}
	}
}
