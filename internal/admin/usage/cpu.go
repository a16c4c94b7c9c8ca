package usage

import (
	"fmt"
	"hash/fnv"

	"github.com/prometheus/procfs"
)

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
