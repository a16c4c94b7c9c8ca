package rival

import (
	"context"
	"errors"
	"strings"
	"sync"
	"testing"
	"time"
)

func TestSteady(t *testing.T) {
	for _, c := range []struct {
		name  string
		costs []time.Duration
		want  bool
	}{
		{"too few windows", []time.Duration{100, 100, 100, 100, 100}, false},
		{"flat", []time.Duration{100, 100, 100, 100, 100, 100}, true},
		{"noisy", []time.Duration{110, 90, 100, 92, 112, 99}, true},
		{"flat after a cold start", []time.Duration{900, 300, 100, 100, 100, 100, 100, 100}, true},
		{"falling by 2 % in each window", []time.Duration{100, 98, 96, 94, 92, 90}, false},
		{"rising", []time.Duration{100, 100, 100, 110, 110, 110}, false},
		{"falling after a plateau", []time.Duration{100, 100, 100, 100, 100, 100, 60}, false},
	} {
		if got := steady(c.costs); got != c.want {
			t.Errorf("%s: steady is %v", c.name, got)
		}
	}
}

func TestPause(t *testing.T) {
	at := func(second int64) time.Time { return time.Unix(second, 0) }
	for _, c := range []struct {
		name  string
		waits []wait
		want  time.Duration
	}{
		{"a stall before the kill", []wait{{at(0), at(9)}, {at(11), at(12)}}, time.Second},
		{"a write across the kill", []wait{{at(5), at(13)}}, 3 * time.Second},
		{"one write waits while others pass", []wait{{at(11), at(12)}, {at(11), at(18)}, {at(12), at(13)}}, 7 * time.Second},
	} {
		if got := pause(c.waits, at(10)); got != c.want {
			t.Errorf("%s: the pause is %s, want %s", c.name, got, c.want)
		}
	}
}

// faultyStore refuses the first write and the first read of each key. It acknowledges all other writes, but stores only what keep returns.
type faultyStore struct {
	Store
	leader string
	keep   func(key string, value []byte) []byte

	mu     sync.Mutex
	values map[string][]byte
	seen   map[string]bool
}

func (f *faultyStore) refuseLocked(request string) error {
	if f.seen[request] {
		return nil
	}
	f.seen[request] = true
	return errors.New("no leader")
}

func (f *faultyStore) Set(_ context.Context, key string, value []byte) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	err := f.refuseLocked("set " + key)
	if err == nil {
		f.values[key] = f.keep(key, value)
	}
	return err
}

func (f *faultyStore) Get(_ context.Context, key string) ([]byte, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.values[key], f.refuseLocked("get " + key)
}

func (f *faultyStore) Leader(context.Context) (string, error) { return f.leader, nil }

// measureFaulty returns a measurement whose servers only sleep.
func measureFaulty(t *testing.T, keep func(key string, value []byte) []byte) *measurement {
	t.Helper()
	c, err := newCluster(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.stop)
	for _, host := range Hosts() {
		if err := c.Spawn(host, "sleep", "3600"); err != nil {
			t.Fatal(err)
		}
	}
	m := newMeasurement(Options{Keys: 100, KillWrites: 100}, c)
	m.store, m.logf = &faultyStore{leader: Hosts()[1], keep: keep, values: map[string][]byte{}, seen: map[string]bool{}}, t.Logf
	return m
}

func TestFailoverKillsTheLeaderAndCountsLostWrites(t *testing.T) {
	damage := func(suffix string, change func([]byte) []byte) func(string, []byte) []byte {
		return func(key string, value []byte) []byte {
			if strings.HasSuffix(key, suffix) {
				return change(value)
			}
			return value
		}
	}
	drop := func([]byte) []byte { return nil }
	for _, c := range []struct {
		name string
		keep func(string, []byte) []byte
		lost int64
	}{
		{"nothing", damage("none", drop), 0},
		{"the first write", damage("user100", drop), 1},
		{"the last write", damage("user199", drop), 1},
		{"every tenth write", damage("7", drop), 10},
		{"one bit", damage("42", func(v []byte) []byte { v[ValueSize-1] ^= 1; return v }), 1},
	} {
		m := measureFaulty(t, c.keep)
		got, err := m.failover(t.Context(), System{}, kill(), 0)
		if err != nil || got.Lost != c.lost || got.Acknowledged != 100 {
			t.Errorf("the store loses %s: got %+v and error %v, want %d lost", c.name, got, err, c.lost)
		}
		for i, s := range m.cluster.servers {
			if s.Exited() != (i == 1) {
				t.Errorf("the server on %s has exited: %v", s.host, s.Exited())
			}
		}
	}
}

func TestFailoverNeedsAKill(t *testing.T) {
	m := measureFaulty(t, func(_ string, value []byte) []byte { return value })
	m.store.(*faultyStore).leader = "unknown"
	if got, err := m.failover(t.Context(), System{}, kill(), 0); err == nil {
		t.Errorf("got %+v, although no server was killed", got)
	}
}
