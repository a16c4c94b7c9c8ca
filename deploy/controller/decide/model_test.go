package decide

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"
)

// model is a rough Kubernetes and a rough ring, whose steps take random times.
type model struct {
	story
	rng     *rand.Rand
	ids     int
	leaving []string // in the plan under way
	wanted  int
}

func (m *model) newID() string { m.ids++; return fmt.Sprint(m.ids) }

func (m *model) sometimes() bool { return m.rng.IntN(4) == 0 }

func (m *model) userActs() {
	size := []int{0, 3, 4, 5, 7, 12}[m.rng.IntN(6)]
	switch action := m.rng.IntN(5); {
	case action == 0: // helm upgrade
		m.Set.Size, m.Set.KnownReplicas, m.wanted = size, m.Set.Replicas, size
	case action == 1 && size != m.Set.KnownReplicas: // kubectl scale
		m.Set.Replicas, m.wanted = size, size
	case action == 2:
		m.memory = Memory{}
	case action == 3 && len(m.Pods) > 0:
		m.deletePods(m.rng.IntN(len(m.Pods)))
	case action == 4:
		m.Pods = slices.DeleteFunc(m.Pods, func(Pod) bool { return m.sometimes() })
	}
}

func (m *model) runPods() {
	m.Pods = slices.DeleteFunc(m.Pods, func(p Pod) bool {
		return p.Terminating() && (m.Set.Replicas == 0 || slices.Contains(m.Set.Released, p.UID)) && m.sometimes()
	})
	for i := range m.Set.Replicas {
		if _, exists := m.pod(i); !exists && m.sometimes() {
			m.Pods = append(m.Pods, Pod{Ordinal: i, UID: m.newID(), Revision: "a"})
		}
	}
	slices.SortFunc(m.Pods, func(a, b Pod) int { return a.Ordinal - b.Ordinal })
	for i := range m.Pods {
		p := &m.Pods[i]
		if p.Ordinal >= m.Set.Replicas && !p.Terminating() {
			p.DeletedAt = m.Now
		}
		switch member := m.Ring.has(func(x Member) bool { return x.Ordinal == p.Ordinal }); {
		case member && !p.Ready() && m.sometimes():
			p.ReadySince = m.Now
		case !member && !m.Ring.Planned && !p.Terminating() && !slices.Contains(m.Set.Surplus, PodName("db", p.Ordinal)) && m.sometimes():
			m.Ring.Members, m.Ring.Planned = append(m.Ring.Members, Member{ID: m.newID(), Ordinal: p.Ordinal}), true
		case !member:
			p.ReadySince = time.Time{}
		}
	}
}

func (m *model) runRing() {
	r := m.Ring
	r.Members = slices.DeleteFunc(r.Members, func(x Member) bool { return x.Leaving && x.Alive && m.sometimes() })
	for i := range r.Members {
		p, _ := m.pod(r.Members[i].Ordinal)
		r.Members[i].Alive = p.Ready()
	}
	r.Healthy = !r.has(func(x Member) bool { return !x.Alive })
	if r.Planned && r.Healthy && m.sometimes() {
		for i, x := range r.Members {
			r.Members[i].Leaving = x.Leaving || slices.Contains(m.leaving, x.ID)
		}
		r.Planned = false
	}
	r.Changing = r.Planned
}

// tick runs one second, and returns a broken invariant or "".
func (m *model) tick() string {
	m.runPods()
	m.runRing()
	before := m.Set
	d := m.after(time.Second)
	if len(d.Leave) > 0 {
		m.leaving, m.Ring.Planned = d.Leave, true
	}
	stopping := m.Ring.members(func(x Member) bool {
		p, _ := m.pod(x.Ordinal)
		return x.Alive && slices.Contains(d.Set.Released, p.UID) && !slices.Contains(before.Released, p.UID)
	})
	switch {
	case d.Set.Size != m.wanted:
		return "the wanted size is lost"
	case m.wanted > 0 && m.Ring.has(func(x Member) bool { return x.Ordinal >= d.Set.Replicas && x.Ordinal < before.Replicas }):
		return "a member loses its pod"
	case m.Ring.has(func(x Member) bool {
		return slices.Contains(d.Leave, x.ID) && (x.Ordinal < max(m.wanted, MinSize) || !m.Ring.Healthy)
	}):
		return "a wrong member leaves"
	case len(stopping) > 1:
		return "two members stop together"
	}
	return ""
}

func TestOverlappingActionsConverge(t *testing.T) {
	for seed := range uint64(300) {
		m := model{story: story{State: settled(3)}, rng: rand.New(rand.NewPCG(seed, 0)), wanted: 3}
		for second := 0; second < 100 || !m.Set.Settled; second++ {
			if second < 100 && m.sometimes() {
				m.userActs()
			}
			if broken := m.tick(); broken != "" || second > 2000 {
				t.Fatalf("seed %d, second %d: %q\n%+v\n%+v", seed, second, broken, m.State, *m.Ring)
			}
		}
		if len(m.Pods) != m.wanted || m.wanted > 0 && len(m.Ring.Members) != m.wanted {
			t.Fatalf("seed %d: %d pods and %d members, want %d", seed, len(m.Pods), len(m.Ring.Members), m.wanted)
		}
	}
}
