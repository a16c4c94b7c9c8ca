package expiry

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/cluster/view/ask"
)

// model is a node whose keys expire as soon as they are written. Rates are rows a second.
type model struct {
	capacity, offered, connections float64
	backlog                        float64
	pressure                       backpressure
}

// run returns the rate of the writes, and the greatest debt.
func (m *model) run(length time.Duration) (rate float64, peak backpressure) {
	for left := length; left > 0; {
		removed := min(m.backlog, 2000)
		took, pause := time.Duration(removed/m.capacity*1e9), Interval
		if removed < m.backlog {
			pause = m.pressure.pause(took)
		}
		elapsed := took + pause
		added := elapsed.Seconds() / (1/m.offered + m.pressure.delay().Seconds()/m.connections)
		m.backlog += added - removed
		m.pressure = m.pressure.after(passResult{
			Elapsed: elapsed, Lag: time.Duration(m.backlog / m.capacity * 1e9),
			Added: int64(added), Deleted: int64(removed), Due: int(removed), Removed: int(removed),
		})
		peak.debt = max(peak.debt, m.pressure.debt)
		rate, left = rate+added/length.Seconds(), left-elapsed
	}
	return rate, peak
}

func TestWritersGetTheRateOfTheSweep(t *testing.T) {
	for _, connections := range []float64{1, 50, 10_000} {
		for _, offered := range []float64{60e3, 500e3} {
			m := model{capacity: 50e3, offered: offered, connections: connections}
			m.run(5 * time.Minute)
			if rate, _ := m.run(time.Minute); m.backlog > 2*m.capacity || rate < 0.9*m.capacity {
				t.Errorf("%+v: %.0f writes a second", m, rate)
			}
			m.offered = 1000
			m.run(15 * time.Second)
			if m.pressure.delay() != 0 {
				t.Errorf("%+v: writers still wait after the load", m)
			}
		}
	}
}

func TestSweepHurriesBeforeWritersWait(t *testing.T) {
	m := model{capacity: 50e3, offered: 35e3, connections: 50}
	if _, peak := m.run(time.Minute); peak.delay() != 0 || peak.calls() == leastCalls || m.backlog > 2*m.capacity {
		t.Errorf("%+v, peak %+v", m, peak)
	}
}

func TestMassExpiryCausesNoDebt(t *testing.T) {
	m := model{capacity: 50e3, offered: 10e3, connections: 50, backlog: 10e6}
	if _, peak := m.run(time.Hour); peak.debt != 0 || m.pressure.behind {
		t.Errorf("%+v, peak %+v", m, peak)
	}
}

func TestOnlyGrowthCausesDebt(t *testing.T) {
	for name, pass := range map[string]passResult{
		"removals that change nothing": {Lag: time.Hour, Due: 2000, Removed: 2000},
		"locks that are released":      {Lag: time.Hour, Due: 2000, Removed: 2000, Added: 50_000, Deleted: 52_000},
		"a sweep that is on time":      {Added: 50_000},
	} {
		if p := (backpressure{behind: true}).after(pass); p.debt != 0 {
			t.Errorf("%s: %+v", name, p)
		}
	}
}

func TestStuckSweepCausesNoDebt(t *testing.T) {
	for _, stuck := range []passResult{{Due: 2000}, {Due: 2000, Removed: 100}, {Failed: true}} {
		stuck.Lag, stuck.Added = time.Hour, 1e6
		p := backpressure{behind: true, debt: maxDebt}.after(stuck)
		next := p.after(passResult{Lag: time.Hour, Added: 1e6, Due: 2000, Removed: 2000})
		if p != (backpressure{}) || next.debt != 0 {
			t.Errorf("%+v: the state is %+v, and then %+v", stuck, p, next)
		}
	}
}

func TestDelayOfASilentNodeEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := Expirer{delays: newDelays(nil, ask.New(t.Context(), ask.Options{}))}
		e.delays.Set(7, time.Second)
		time.Sleep(delayLease / 2)
		e.delays.Set(8, time.Millisecond)
		for _, want := range []time.Duration{time.Second, time.Millisecond, 0} {
			if got := e.Delay(); got != want {
				t.Errorf("the delay is %v, want %v", got, want)
			}
			time.Sleep(delayLease / 2)
		}
	})
}
