package bench

import (
	"time"

	"github.com/rondokv/rondo/bench/proc"
)

// meter takes the CPU time of server and client over a stretch.
type meter struct {
	pid    int
	begin  time.Time
	server proc.CPUTimes
	client time.Duration
}

func startMeter(pid int) (*meter, error) {
	cpu, err := proc.CPU(pid)
	return &meter{pid: pid, begin: time.Now(), server: cpu, client: proc.OwnCPU()}, err
}

// read sets the CPU figures of s. REQUIRES: s.Operations is set.
func (m *meter) read(s *Sample) error {
	now, err := proc.CPU(m.pid)
	if err != nil {
		return err
	}
	span := time.Since(m.begin).Seconds()
	used := now.Sub(m.server)
	s.CPUPerOp = perOp(used.Total, s.Operations)
	s.SystemPerOp = perOp(used.System, s.Operations)
	s.ServerBusy = used.Total.Seconds() / span
	s.ClientBusy = (proc.OwnCPU() - m.client).Seconds() / span
	return nil
}

// perOp is in microseconds.
func perOp(d time.Duration, ops int64) float64 {
	return float64(d) / float64(time.Microsecond) / float64(max(ops, 1))
}
