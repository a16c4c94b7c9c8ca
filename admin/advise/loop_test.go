package advise

import (
	"slices"
	"testing"
)

// pods is a cluster under a steady load. Its nodes share a machine and a large file system. CPU figures are in cores.
type pods struct {
	limit, idle         float64 // of each node
	even, hot           float64 // that the clients ask for, on all keys and on one key
	ceiling             float64 // the CPU use at which a node's disk is saturated; 0: never
	racks, dead, silent int

	strain uint64 // as the meters remember it
}

func (p *pods) facts(n int) Facts {
	return usualFacts(n, 3, func(f *Facts) {
		f.Peers, f.Slots = 4, 16
		each(f, func(i int, m *Member) {
			if p.racks > 0 {
				m.Rack = string(rune('a' + i%p.racks))
			}
			m.Alive = i >= p.dead
			if i < p.dead+p.silent {
				m.Silent, m.Usage = "timed out", Member{}.Usage
				return
			}
			p.measure(m, i-p.dead, n-p.dead)
		})
	})
}

// measure fills in the usage of node i of n. The first three nodes hold the hot key.
func (p *pods) measure(m *Member, i, n int) {
	const operationsPerCore = 300_000
	m.Machine, m.MachineCores, m.Cores, m.Millicores = 1, 512, 1, uint64(1000*p.limit)
	m.FileSystem, m.DiskBytes, m.WindowMillis, m.FullWindowMillis = 1, gib/uint64(n), 30_000, 30_000
	m.Operations = uint64(operationsPerCore * p.even / float64(n))
	m.HotPartition, m.HotOperations = uint64(i), uint64(operationsPerCore*p.even/1024)
	asked := p.idle + p.even/float64(n)
	if i < 3 {
		asked += p.hot / 3
	}
	if i == 0 {
		m.Operations += uint64(operationsPerCore * p.hot)
		m.HotOperations += uint64(operationsPerCore * p.hot)
	}
	used := min(asked, p.limit)
	if p.ceiling > 0 {
		used = min(used, p.ceiling)
	}
	m.BusyMille, m.PeakMille = uint64(1000*used), uint64(1000*min(1.1*used, p.limit))
	if used < asked {
		m.BacklogMille, p.strain = 1000, m.BusyMille
	}
	m.StrainMillicores = p.strain
}

// follow returns the sizes through which the advice leads.
func (p *pods) follow(t *testing.T, n int) []int {
	t.Helper()
	sizes := []int{n}
	for last := ""; ; {
		a := Give(p.facts(n), DefaultLimits())
		if a.Action == Keep {
			return sizes
		}
		n, sizes = a.Wanted, append(sizes, a.Wanted)
		if last != "" && a.Action != last || n > 60 {
			t.Fatalf("%+v: the sizes are %v:\n%s", *p, sizes, adviceText(a))
		}
		last = a.Action
	}
}

func TestAutoscaling(t *testing.T) {
	for name, c := range map[string]struct {
		pods pods
		want []int
	}{
		"even load":              {pods{limit: 0.2, idle: 0.03, even: 0.48}, []int{3, 5}},
		"saturated and silent":   {pods{limit: 0.25, idle: 0.03, even: 0.67, silent: 2}, []int{3, 5}},
		"rest":                   {pods{limit: 0.15, idle: 0.04}, []int{6, 5, 4, 3}},
		"load in three racks":    {pods{limit: 1, idle: 0.03, even: 1.7, racks: 3}, []int{3, 6}},
		"rest in three racks":    {pods{limit: 0.15, idle: 0.04, racks: 3}, []int{10, 9, 6, 3}},
		"a hot key":              {pods{limit: 0.2, idle: 0.03, even: 0.05, hot: 2}, []int{3}},
		"a hot key in even load": {pods{limit: 1, idle: 0.03, even: 1.8, hot: 1}, []int{3, 4}},
		"slow disks":             {pods{limit: 1, idle: 0.03, even: 0.6, ceiling: 0.2}, []int{3, 4}},
		"a dead node":            {pods{limit: 1, idle: 0.03, even: 1.4, dead: 1}, []int{3}},
		"too little CPU to idle": {pods{limit: 0.035, idle: 0.03}, []int{3}},
	} {
		if got := c.pods.follow(t, c.want[0]); !slices.Equal(got, c.want) {
			t.Errorf("%s: the sizes are %v, want %v", name, got, c.want)
		}
	}
}

func TestAutoscalingNeverTurnsBack(t *testing.T) {
	step := 1.25
	if testing.Short() {
		step = 2.5
	}
	for _, p := range []pods{{}, {racks: 3}, {dead: 1}, {dead: 1, racks: 3}, {dead: 2}, {hot: 0.2}, {hot: 4}} {
		for _, limit := range []float64{0.15, 0.25, 1} {
			for load := 0.1; load < 8; load *= step {
				for _, n := range []int{3, 4, 5, 6, 9, 15} {
					p.limit, p.idle, p.even, p.strain = limit, 0.025, load*limit, 0
					p.follow(t, n)
				}
			}
		}
	}
}

func TestWantedHoldsWhileNodesJoin(t *testing.T) {
	p := pods{limit: 1, even: 10}
	f := p.facts(12)
	a := Give(f, DefaultLimits())
	goal := a.Wanted
	f.Waiting = []string{"new"}
	if got := Give(f, DefaultLimits()).Wanted; got != goal || goal < 15 {
		t.Errorf("%d nodes are wanted, and %d while one waits", goal, got)
	}
	for _, stage := range []string{"copying", "stable"} {
		next := p.facts(13)
		each(&next, func(_ int, m *Member) { m.AfterMove, m.WindowMillis = 1, 0 })
		next.Stage, next.Goal = stage, a.Goal(&f)
		f, a = next, Give(next, DefaultLimits())
		if a.Action != Keep || a.Wanted != goal {
			t.Errorf("%s: %s and %d nodes, want keep and %d", stage, a.Action, a.Wanted, goal)
		}
	}
}
