package machine

import (
	"io/fs"
	"math"
	"os"
	"runtime"
	"time"
)

// quotaLife is how long a reading of the control groups is used. A container's limit can change while the process runs.
const quotaLife = time.Second

// quota is the lowest CPU limit of the process's control group and its ancestors. Go's runtime reads only the process's own group.
type quota struct {
	cores float64 // 0: none
	group string  // its directory
	at    time.Time
}

func readQuota(root fs.FS) *quota {
	cores, group := CPULimit(root)
	return &quota{cores, "/" + group, time.Now()}
}

// LimitCores returns how many cores the process may use. Ask it in place of runtime.GOMAXPROCS, which follows the load.
func LimitCores() int { return process.currentQuota().limit(process.procs()) }

// Share is Limit without rounding. If a control group sets the limit, group is its directory.
func Share() (cores float64, group string) { return process.currentQuota().share(process.procs()) }

// limit rounds as Go's runtime does: up, and to at least two cores.
func (q *quota) limit(procs int) int {
	cores, _ := q.share(procs)
	return min(max(int(math.Ceil(cores)), 2), procs)
}

func (q *quota) share(procs int) (cores float64, group string) {
	if q.cores > 0 && q.cores <= float64(procs) {
		return q.cores, q.group
	}
	return float64(procs), ""
}

// procs returns GOMAXPROCS as it is while the process has all its cores.
func (s *scheduler) procs() int {
	before := s.limit.Load() // a change may come between the readings
	return max(int(before), runtime.GOMAXPROCS(0), int(s.limit.Load()))
}

func (s *scheduler) currentQuota() *quota {
	q := s.quota.Load()
	if q == nil || time.Since(q.at) >= quotaLife {
		q = readQuota(os.DirFS("/"))
		s.quota.Store(q)
	}
	return q
}
