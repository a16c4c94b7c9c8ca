package bench

import (
	"time"

	"github.com/rondokv/rondo/bench/load"
	"github.com/rondokv/rondo/bench/raw"
	"github.com/rondokv/rondo/internal/proc"
)

// cpuOf is the CPU time of some processes together.
func cpuOf(pids []int) (sum proc.CPUTimes, err error) {
	for _, pid := range pids {
		c, err := proc.CPU(pid)
		if err != nil {
			return sum, err
		}
		sum.User, sum.System, sum.Total = sum.User+c.User, sum.System+c.System, sum.Total+c.Total
	}
	return sum, nil
}

// metered runs a load, and adds to its sample the CPU time that the servers and this process spent meanwhile.
func metered(run func() (Sample, error), servers ...int) (Sample, error) {
	before, err := cpuOf(servers)
	if err != nil {
		return Sample{}, err
	}
	begin, own := time.Now(), proc.OwnCPU()
	s, err := run()
	if err != nil {
		return s, err
	}
	after, err := cpuOf(servers)
	span, used := time.Since(begin).Seconds(), after.Sub(before)
	s.CPUPerOp, s.SystemPerOp = perOp(used.Total, s.Operations), perOp(used.System, s.Operations)
	s.ServerBusy, s.ClientBusy = used.Total.Seconds()/span, (proc.OwnCPU()-own).Seconds()/span
	return s, err
}

// perOp is in microseconds.
func perOp(d time.Duration, ops int64) float64 {
	return float64(d) / float64(time.Microsecond) / float64(max(ops, 1))
}

// rawSample has the figures that the raw client knows.
func rawSample(r raw.Result) Sample {
	if r.Done == 0 {
		return Sample{}
	}
	return Sample{Operations: r.Done, Elapsed: r.Elapsed, Throughput: float64(r.Done) / r.Elapsed.Seconds(), Latency: load.Summarize(r.Hist)}
}
