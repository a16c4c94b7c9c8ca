package usage

import (
	"fmt"
	"hash/fnv"
	"os"

	"github.com/prometheus/procfs"

	"github.com/rondokv/rondo/internal/cgroup"
	"github.com/rondokv/rondo/internal/cores"
)

// cpuLimit returns how many cores the process may keep busy now. If a control group sets that limit, dir is the group's directory.
func cpuLimit() (limit float64, dir string) {
	limit = float64(cores.Limit())
	if quota, group := cgroup.CPULimit(os.DirFS("/")); quota > 0 && quota <= limit {
		return quota, "/" + group
	}
	return limit, ""
}

// cpuSetID is the same for processes that may run on the same cores; 0 where that is not known.
func cpuSetID() uint64 {
	self, err := procfs.Self()
	if err != nil {
		return 0
	}
	status, err := self.NewStatus()
	if err != nil {
		return 0
	}
	return idOf(status.CpusAllowedList)
}

func idOf(parts ...any) uint64 {
	h := fnv.New64a()
	_, _ = fmt.Fprintln(h, parts...) // a hash takes all
	return h.Sum64()
}
