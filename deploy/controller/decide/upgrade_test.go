package decide

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"
)

// upgrading returns three pods of 0.9, whose StatefulSet has just got the template of 0.10 with the gate.
func upgrading() State {
	s := settled(3)
	s.Set.Release, s.Set.Revision = "0.10", "b"
	s.Set.Rolling, s.Set.Partition = true, Gate
	return s
}

func (s *State) upgradePods(ordinals ...int) {
	for _, i := range ordinals {
		s.Pods[i].Release, s.Pods[i].Revision = "0.10", "b"
	}
}

func TestUpgrade(t *testing.T) {
	passed := &Check{Revision: "b", Passed: true}
	const gated = "size=3 pods=3 partition=1000000"
	for _, c := range []struct {
		name    string
		check   *Check
		change  func(*State)
		want    string
		deletes int
	}{
		{"the check begins", nil, func(*State) {}, gated + " +check CheckingUpgrade", 0},
		{"the check runs", &Check{Revision: "b"}, func(*State) {}, gated + " CheckingUpgrade", 0},
		{"the check fails", &Check{Revision: "b", Failure: "no"}, func(*State) {}, gated + " UpgradeRefused", 0},
		{"another revision has passed", &Check{Revision: "x", Passed: true}, func(*State) {}, gated + " -check", 0},
		{"the template has changed again", passed, func(s *State) { s.Set.Outdated = true }, gated, 0},
		{"a pod fails before the check", nil, func(s *State) { s.crash(1) }, gated + " +check CheckingUpgrade WaitingForMembers", 0},
		{
			"restarts before the check",
			nil,
			func(s *State) { s.deletePods(0, 1) },
			"size=3 pods=3 held=p1 released=p0 partition=1000000 +check CheckingUpgrade WaitingToRestart", 0,
		},
		{"all pods are missing", nil, func(s *State) { s.Pods, s.Ring = nil, nil }, gated + " WaitingForRing", 0},
		{"the check passes", passed, func(*State) {}, "size=3 pods=3 released=p0,p1,p2 RestartingTogether", 3},
		{
			"a mixed cluster without a quorum",
			passed,
			func(s *State) { s.upgradePods(2); s.deletePods(1); s.Ring, s.Set.Partition = nil, 0 },
			"size=3 pods=3 released=p0,p1 RestartingTogether", 1,
		},
		{
			"the guard has stopped the rollout",
			passed,
			func(s *State) { s.upgradePods(2); s.crash(2); s.Set.Halted, s.Set.Partition = "b", 2 },
			"size=3 pods=3 released=p0,p1 RestartingTogether", 2,
		},
		{"the user's partition", passed, func(s *State) { s.Set.Partition = 2 }, "size=3 pods=3 partition=2 UpgradePaused", 0},
		{"the user deletes the pods", passed, func(s *State) { s.Set.Revision, s.Set.Partition = "", 0; s.Set.Rolling = false }, "size=3 pods=3 UpgradePaused", 0},
		{"a rollback", passed, func(s *State) { s.Set = settled(3).Set }, "size=3 pods=3 -check Settled", 0},
		{"the end", passed, func(s *State) { s.upgradePods(0, 1, 2); s.Set.Partition = 0 }, "size=3 pods=3 -check Settled", 0},
		{
			"a later rollout of the manifest",
			nil,
			func(s *State) { s.upgradePods(0, 1, 2); s.Set.Revision = "c"; s.deletePods(2, 1) },
			"size=3 pods=3 held=p1 released=p2 WaitingToRestart", 0,
		},
	} {
		s := upgrading()
		s.Check = c.check
		c.change(&s)
		d := Next(Policy{}, s, Memory{})
		if got := summary(d); got != c.want || len(d.Delete) != c.deletes {
			t.Errorf("%s: %d deletions, want %d\n got %s\nwant %s", c.name, len(d.Delete), c.deletes, got, c.want)
		}
	}
}

// runUpgrade is one second of a Kubernetes that evicts pods, and whose new pods get the revision that the partition selects.
func (m *model) runUpgrade() {
	for i, p := range m.Pods {
		switch {
		case !m.sometimes():
		case !p.Terminating() && m.rng.IntN(10) == 0,
			p.Terminating() && slices.Contains(m.Set.Released, p.UID):
			m.Pods[i] = Pod{Ordinal: i, UID: m.newID(), Revision: "a"}
			if i >= m.Set.Partition {
				m.upgradePods(i)
			}
		}
	}
	if m.Check != nil && m.sometimes() {
		m.Check.Passed = true
	}
	if m.rng.IntN(10) == 0 {
		m.Check, m.memory = nil, Memory{}
	}
	if m.rng.IntN(20) == 0 { // the manifest is applied again
		m.Set.Partition = Gate
	}
}

func TestInterruptedUpgradeConverges(t *testing.T) {
	for seed := range uint64(300) {
		m := model{story: story{State: upgrading()}, rng: rand.New(rand.NewPCG(seed, 0))}
		m.Ring = nil
		checked := false
		for second := 0; m.upgradeIsDue() || m.Set.Partition != 0; second++ {
			m.runUpgrade()
			checked = checked || m.Check != nil && m.Check.Passed
			d := m.after(time.Second)
			state := fmt.Sprintf("seed %d, second %d: %s", seed, second, summary(d))
			if !checked && (len(d.Delete) > 0 || d.Set.Partition != Gate) {
				t.Fatal("the upgrade begins without its check:", state)
			}
			if second > 500 {
				t.Fatal("the upgrade does not end:", state)
			}
			for _, p := range d.Delete {
				m.deletePods(p.Ordinal)
			}
			if d.CreateCheck {
				m.Check = &Check{Revision: "b"}
			}
		}
	}
}
