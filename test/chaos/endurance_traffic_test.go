//go:build blackbox

package chaos

import (
	"slices"
	"testing"
	"time"

	"golang.org/x/time/rate"

	"github.com/rondokv/rondo/test/stress"
)

const (
	trafficGroup   = "traffic"
	trafficClients = 64
)

// traffic keeps a cluster at half of its capacity, with the checked reads and writes of stress.Keys. The pace stays the same during a fault.
type traffic struct {
	t    *testing.T
	load *stress.Load
	keys *stress.Keys
	pace *rate.Limiter // shared by all clients, so the rest make up for a client whose node is down
}

// startTraffic measures the capacity with clients that never pause, and then slows the clients down.
func startTraffic(t *testing.T, l *stress.Load) *traffic {
	const warmUp, measured = 5 * time.Second, 20 * time.Second
	tr := &traffic{t: t, load: l, keys: stress.NewKeys(l), pace: rate.NewLimiter(rate.Inf, trafficClients)}
	for i := range trafficClients {
		step := tr.keys.Writer(20, 5)
		l.Go(stress.Spec{Group: trafficGroup, Route: stress.Wander, Home: i, Patience: answerWithin}, func(w *stress.Worker) {
			time.Sleep(tr.pace.Reserve().Delay())
			step(w)
		})
	}
	time.Sleep(warmUp)
	capacity := tr.measure("capacity", measured)
	if capacity < trafficClients {
		t.Fatalf("the cluster serves almost nothing: %s", l.Recent(stress.Filter{}))
	}
	t.Logf("the capacity is %.0f commands a second", capacity)
	tr.pace.SetLimit(rate.Limit(capacity / 2))
	return tr
}

// measure lets a phase pass, and returns how many commands succeeded in each second of it.
func (tr *traffic) measure(phase string, length time.Duration) float64 {
	tr.load.Begin(phase)
	began := time.Now()
	time.Sleep(length)
	return float64(tr.load.Recent(stress.Filter{Group: trafficGroup}).OK()) / time.Since(began).Seconds()
}

// requirePace fails a run whose load was too light. The rates are from the rests between the faults.
func (tr *traffic) requirePace(rates []float64) {
	got, want := slices.Sorted(slices.Values(rates))[len(rates)/2], float64(tr.pace.Limit())
	tr.t.Logf("between the faults, the cluster served a median of %.0f commands a second; half of its capacity is %.0f", got, want)
	if got < 0.8*want {
		tr.t.Errorf("FAILED: want at least 80%% of that pace; the rates were %.0f", rates)
	}
}
