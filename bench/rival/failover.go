package rival

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rondokv/rondo/bench/load"
	"github.com/rondokv/rondo/internal/proc"
)

// Failover is the result of one failure test.
type Failover struct {
	Pause time.Duration `json:"pause_ns"` // the longest time after the fault that a write of the usual driver waited, with its retries
	// HealthyPause is the pause of clients that use only the healthy nodes. It is 0 if the test has no such clients.
	HealthyPause time.Duration `json:"healthy_pause_ns,omitempty"`
	Acknowledged int64         `json:"acknowledged"`
	Lost         int64         `json:"lost"` // acknowledged writes that a later read did not find
}

// fault is what happens to the leader's server.
type fault struct {
	name       string
	begin, end func(*proc.Process) error // end runs after the last write
	// silent says that the server's connections stay open, so that its own clients wait for their timeout.
	silent bool
}

func kill() fault {
	return fault{name: "kill", begin: func(p *proc.Process) error { p.Kill(); return nil }, end: func(*proc.Process) error { return nil }}
}

func freeze() fault {
	return fault{name: "freeze", begin: (*proc.Process).Pause, end: (*proc.Process).Resume, silent: true}
}

// The fault begins after 1/faultShare of the writes.
const faultShare = 5

// jitWarmUp lets a JIT compiler compile the code of a write, whose first runs are slow enough to look like a pause.
const jitWarmUp = 20 * time.Second

// MeasureFailovers runs the kill test and the freeze test. Each test gets a new cluster, so that it sees no effect of the other fault.
func MeasureFailovers(ctx context.Context, s System, o Options, tempDir string, progress io.Writer) (Result, error) {
	r := newResult(s, Options{KillWrites: o.KillWrites}) // no other option affects these tests
	test := func(f fault, figures *Failover) error {
		version, err := onCluster(ctx, s, o, tempDir, progress, func(ctx context.Context, m *measurement) (err error) {
			*figures, err = m.failover(ctx, s, f, KillRate)
			return err
		})
		if err != nil {
			return fmt.Errorf("%s test: %w", f.name, err)
		}
		r.Version = version
		return nil
	}
	err := test(kill(), &r.Kill)
	if err == nil {
		err = test(freeze(), &r.Freeze)
	}
	return r, err
}

// failover applies a fault to the leader while clients write new keys. Then it reads the keys back.
func (m *measurement) failover(ctx context.Context, s System, f fault, rate float64) (r Failover, _ error) {
	if s.JIT {
		_, err := m.step(ctx, load.Options{Duration: jitWarmUp, Rate: rate}, m.write)
		if err != nil {
			return r, fmt.Errorf("warm up: %w", err)
		}
	}
	leader, err := m.leader(ctx)
	if err != nil {
		return r, err
	}
	drivers := []Writer{m.store}
	if f.silent && s.Avoid != nil {
		healthy, err := s.Avoid(m.cluster, leader.host)
		if err != nil {
			return r, fmt.Errorf("connect to the healthy nodes: %w", err)
		}
		drivers = append(drivers, healthy)
	}
	m.logf("%s test: writing %d new keys; the leader is %s", f.name, m.KillWrites, leader.host)
	var began time.Time
	waits, err := m.writeNewKeys(ctx, drivers, rate, cmp.Or(s.KillTimeout, time.Second), func() error {
		began = time.Now()
		return f.begin(leader.Process)
	})
	if err = cmp.Or(err, f.end(leader.Process)); err != nil {
		return r, fmt.Errorf("write: %w", err)
	}
	r = Failover{Pause: pause(waits[0], began), Acknowledged: m.KillWrites}
	if len(waits) > 1 {
		r.HealthyPause = pause(waits[1], began)
		m.logf("%s test: a pause of %s for clients of the healthy nodes", f.name, r.HealthyPause.Round(time.Millisecond))
	}
	r.Lost, err = m.countLost(ctx)
	if err != nil {
		return r, fmt.Errorf("read the writes back: %w", err)
	}
	m.logf("%s test: a pause of %s; %d of %d acknowledged writes are lost", f.name, r.Pause.Round(time.Millisecond), r.Lost, r.Acknowledged)
	return r, nil
}

// leader asks the system for its leader.
func (m *measurement) leader(ctx context.Context) (server, error) {
	var host string
	err := retry(ctx, slowAttempt, func(ctx context.Context) (err error) {
		host, err = m.store.Leader(ctx)
		return err
	})
	if err != nil {
		return server{}, fmt.Errorf("find the leader: %w", err)
	}
	return m.cluster.server(host)
}

// wait is the time from a write's first attempt to its acknowledgement.
type wait struct{ began, ended time.Time }

// writeNewKeys divides the keys and the rate among the drivers, and returns the waits of each driver. A client repeats its write until the
// write is acknowledged. Each driver has its own clients, so that a stalled driver does not hold back the writes of another.
func (m *measurement) writeNewKeys(ctx context.Context, drivers []Writer, rate float64, timeout time.Duration, beginFault func() error) ([][]wait, error) {
	waits, errs, shares := make([][]wait, len(drivers)), make([]error, len(drivers)), int64(len(drivers))
	var running sync.WaitGroup
	for i, driver := range drivers {
		first, end := m.KillWrites*int64(i)/shares, m.KillWrites*int64(i+1)/shares
		waits[i] = make([]wait, end-first)
		running.Go(func() {
			errs[i] = forEach(ctx, end-first, rate/float64(shares), func(ctx context.Context, n int64) error {
				if i == 0 && n == end/faultShare {
					err := beginFault()
					if err != nil {
						return err
					}
				}
				began := time.Now()
				err := retry(ctx, timeout, func(ctx context.Context) error { return m.writeTo(ctx, driver, m.Keys+first+n) })
				waits[i][n] = wait{began, time.Now()}
				return err
			})
		})
	}
	running.Wait()
	return waits, cmp.Or(errs...)
}

// pause returns the longest wait. The time before the fault does not count.
func pause(waits []wait, fault time.Time) (longest time.Duration) {
	for _, w := range waits {
		longest = max(longest, min(w.ended.Sub(w.began), w.ended.Sub(fault)))
	}
	return longest
}

// countLost reads each key of a failure test. A failed read is repeated, but a missing or wrong value is final.
func (m *measurement) countLost(ctx context.Context) (int64, error) {
	var lost atomic.Int64
	err := forEach(ctx, m.KillWrites, 0, func(ctx context.Context, n int64) error {
		return retry(ctx, slowAttempt, func(ctx context.Context) error {
			err := m.read(ctx, m.Keys+n)
			if errors.Is(err, errWrongValue) {
				lost.Add(1)
				return nil
			}
			return err
		})
	})
	return lost.Load(), err
}
