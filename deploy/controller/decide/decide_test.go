package decide

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"
)

// settled returns a healthy cluster at rest.
func settled(size int) State {
	s := State{Now: time.Unix(1e9, 0), Ring: &Ring{Healthy: true}, Set: Set{Name: "db", Revision: "a", Replicas: size, KnownReplicas: size, Size: size}}
	for i := range size {
		s.Pods = append(s.Pods, Pod{Ordinal: i, UID: fmt.Sprint("p", i), Revision: "a", ReadySince: s.Now.Add(-time.Hour)})
		s.Ring.Members = append(s.Ring.Members, Member{ID: fmt.Sprint("n", i), Ordinal: i, Alive: true})
	}
	return s
}

func (s *State) deletePods(ordinals ...int) {
	for i, ordinal := range ordinals {
		s.Pods[ordinal].DeletedAt = s.Now.Add(time.Duration(i-len(ordinals)) * time.Second)
	}
}

func (s *State) crash(ordinal int) {
	s.Pods[ordinal].ReadySince, s.Pods[ordinal].Failing, s.Ring.Members[ordinal].Alive, s.Ring.Healthy = time.Time{}, true, false, false
}

func (s *State) updatePod(ordinal int) {
	s.Set.Revision, s.Set.Rolling, s.Pods[ordinal].Revision = "b", true, "b"
}

func summary(d Decision) string {
	text := fmt.Sprintf("size=%d pods=%d", d.Set.Size, d.Set.Replicas)
	for i, list := range [][]string{d.Leave, d.Set.Surplus, d.Set.Held, d.Set.Released} {
		if len(list) > 0 {
			text += []string{" leave=", " surplus=", " held=", " released="}[i] + strings.Join(list, ",")
		}
	}
	if d.Set.Partition > 0 {
		text += fmt.Sprint(" partition=", d.Set.Partition)
	}
	if d.CreateCheck {
		text += " +check"
	}
	if d.DeleteCheck {
		text += " -check"
	}
	for _, e := range d.Events {
		text += " " + e.Reason
	}
	return text
}

func TestNext(t *testing.T) {
	for _, c := range []struct {
		name   string
		change func(*State)
		want   string
	}{
		{"at rest", func(*State) {}, "size=5 pods=5 Settled"},
		{"no annotations", func(s *State) { s.Set.Size, s.Set.KnownReplicas = None, None }, "size=5 pods=5 Settled"},
		{"grow", func(s *State) { s.Set.Size = 6 }, "size=6 pods=6 WaitingForJoins"},
		{"shrink", func(s *State) { s.Set.Size = 3 }, "size=3 pods=5 leave=n3,n4 surplus=db-3,db-4 Leaving"},
		{"shrink during a plan", func(s *State) { s.Set.Size, s.Ring.Planned = 4, true }, "size=4 pods=5 surplus=db-4 WaitingForData"},
		{"shrink without a ring", func(s *State) { s.Set.Size, s.Ring = 4, nil }, "size=4 pods=5 surplus=db-4 WaitingForRing"},
		{"a surplus member is down", func(s *State) { s.Set.Size = 4; s.crash(4) }, "size=4 pods=5 WaitingForMembers"},
		{
			"shrink while a wanted pod has no member",
			func(s *State) { s.Set.Size, s.Ring.Members = 4, s.Ring.Members[1:] },
			"size=4 pods=5 surplus=db-4 WaitingForJoins",
		},
		{"the member has left", func(s *State) { s.Set.Size, s.Ring.Members = 4, s.Ring.Members[:4] }, "size=4 pods=4 surplus=db-4"},
		{"size 0", func(s *State) { s.Set.Replicas = 0 }, "size=0 pods=0 Stopped"},
		{"size 1", func(s *State) { *s = settled(3); s.Set.Size = 1 }, "size=3 pods=3 InvalidSize Settled"},
		{"a mistyped size", func(s *State) { s.Set.Size = Malformed }, "size=5 pods=5 InvalidSize Settled"},
		{"kubectl scale", func(s *State) { s.Set.Replicas = 4; s.deletePods(4) }, "size=4 pods=4 leave=n4 held=p4 Leaving"},
		{
			"a pod ends too early",
			func(s *State) { s.crash(4); s.Set.Replicas, s.Pods = 4, s.Pods[:4] },
			"size=4 pods=5 RestoringPods WaitingForMembers",
		},
		{
			"a member outside the StatefulSet",
			func(s *State) { s.Ring.Members = append(s.Ring.Members, Member{ID: "x", Ordinal: None, Alive: true}) },
			"size=5 pods=5 Settled",
		},
		{"two restarts", func(s *State) { s.deletePods(3, 1) }, "size=5 pods=5 held=p1 released=p3 WaitingToRestart"},
		{
			"DNS has an old address",
			func(s *State) { s.deletePods(1); s.Pods[2].ReadySince = s.Now.Add(-29 * time.Second) },
			"size=5 pods=5 held=p1 WaitingToRestart",
		},
		{"a replica is behind", func(s *State) { s.deletePods(1); s.Ring.Healthy = false }, "size=5 pods=5 held=p1 WaitingToRestart WaitingForHealth"},
		{"the restart of a dead node", func(s *State) { s.crash(1); s.deletePods(1) }, "size=5 pods=5 released=p1 WaitingForMembers"},
		{"an update fails", func(s *State) { s.updatePod(4); s.crash(4) }, "size=5 pods=5 partition=4 RolloutStopped WaitingForMembers"},
		{"the update recovers", func(s *State) { s.updatePod(4); s.Set.Halted, s.Set.Partition = "b", 4 }, "size=5 pods=5"},
		{
			"the update is corrected",
			func(s *State) {
				s.updatePod(4)
				s.crash(4)
				s.Set.Halted, s.Set.Partition, s.Set.Revision = "b", 4, "c"
			},
			"size=5 pods=5 UpdatingPod WaitingForMembers",
		},
		{"a failed pod is outdated", func(s *State) { s.updatePod(4); s.crash(0) }, "size=5 pods=5 UpdatingPod WaitingForMembers"},
		{"an old pod fails during a halt", func(s *State) { s.updatePod(4); s.crash(4); s.crash(0) }, "size=5 pods=5 partition=4 RolloutStopped WaitingForMembers"},
		{
			"kubectl scale during a halt",
			func(s *State) { s.updatePod(4); s.crash(4); s.Set.Halted, s.Set.Partition, s.Set.Replicas = "b", 4, 4 },
			"size=4 pods=4 partition=4 RolloutStopped WaitingForMembers",
		},
		{
			"shifted ordinals",
			func(s *State) {
				*s = settled(7)
				s.Set.Size, s.Set.Replicas, s.Set.KnownReplicas, s.Set.FirstOrdinal = 5, 5, 5, 2
				s.deletePods(6, 5)
			},
			"size=5 pods=5 held=p5 released=p6 InvalidOrdinals WaitingToRestart",
		},
		{
			"a foreground deletion",
			func(s *State) { s.Set.Deleted, s.Set.Size = true, 4; s.deletePods(0, 1, 2, 3, 4) },
			"size=4 pods=5 released=p0,p1,p2,p3,p4",
		},
		{"invalid autoscaling", func(s *State) { s.Set.Autoscaling = new(Autoscaling) }, "size=5 pods=5 AutoscalingPaused Settled"},
		{"the user's partition", func(s *State) { s.updatePod(4); s.Set.Partition = 4 }, "size=5 pods=5 partition=4 Settled"},
	} {
		s := settled(5)
		c.change(&s)
		if got := summary(Next(Policy{DNSCache: 30 * time.Second}, s, Memory{})); got != c.want {
			t.Errorf("%s:\n got %s\nwant %s", c.name, got, c.want)
		}
	}
}

func TestHold(t *testing.T) {
	s := settled(5)
	s.deletePods(3, 1, 2)
	d := Next(Policy{}, s, Memory{})
	s.Set, s.Now = d.Set, s.Now.Add(heartbeatEvery)
	s.Pods[0].DeletedAt = s.Now
	if set := Hold(s, d.Memory); !slices.Equal(set.Held, []string{"p1", "p2", "p0"}) || !set.Heartbeat.After(d.Set.Heartbeat) {
		t.Errorf("between two decisions: %+v", set)
	}
	s.Ring = nil
	if set := Hold(s, Next(Policy{}, s, d.Memory).Memory); len(set.Held) > 0 {
		t.Errorf("without a ring, the hooks must decide: %+v", set)
	}
}

// story runs the controller on a cluster in which only the StatefulSet and the time change.
type story struct {
	State
	policy Policy
	memory Memory
}

func (s *story) after(d time.Duration) Decision {
	s.Now = s.Now.Add(d)
	next := Next(s.policy, s.State, s.memory)
	s.Set, s.memory = next.Set, next.Memory
	return next
}

func TestOnlyRestartsLosePatience(t *testing.T) {
	s := story{State: settled(5)}
	s.Ring.Healthy, s.Set.Replicas = false, 4
	s.deletePods(4, 0, 1)
	for _, want := range [][]string{{"p4", "p0", "p1"}, {"p4", "p1"}, {"p4"}, {"p4"}} {
		if held := s.after(patience).Set.Held; !slices.Equal(held, want) {
			t.Fatalf("held %v, want %v", held, want)
		}
	}
}

func TestRefusedLeave(t *testing.T) {
	for refusal, held := range map[error]int{errors.New("no disk space"): 1, ErrLogin: 0} {
		s := story{State: settled(4)}
		s.Set.Replicas = 3
		s.deletePods(3)
		s.after(0)
		s.memory.LeaveError = refusal
		if d := s.after(time.Second); d.Leave != nil || len(d.Set.Held) != held || !strings.HasSuffix(summary(d), "LeaveRefused") {
			t.Errorf("after %v: %s", refusal, summary(d))
		}
		if d := s.after(retryAfter); len(d.Leave) != 1 {
			t.Errorf("no retry after %v: %s", refusal, summary(d))
		}
	}
}

func TestAutoscaling(t *testing.T) {
	const silent, fault = -2, -3
	for _, c := range []struct {
		name   string
		racks  string
		advice []int // one a minute, for 6 nodes
		want   int
	}{
		{"too short to grow", "", []int{8, 8}, 6},
		{"the least growth", "", []int{9, 7, 8}, 7},
		{"the maximum", "", []int{12, 12, 12}, 9},
		{"growth with a break", "", []int{8, 8, None, 8, 8}, 6},
		{"growth of a silent cluster", "", []int{8, silent, 8}, 8},
		{"growth with a fault", "", []int{8, 8, fault}, 8},
		{"no further growth before the join", "", []int{7, 7, 7, 9, 9, 9, 9}, 7},
		{"too short to shrink", "", []int{5, 5, 5}, 6},
		{"the least shrinkage", "", []int{4, 5, 4, 4}, 5},
		{"the minimum", "", []int{1, 1, 1, 1}, 3},
		{"a fault restarts the wait", "", []int{5, 5, fault, 5, 5, 5}, 6},
		{"silence restarts the wait", "", []int{5, 5, silent, 5, 5, 5}, 6},
		{"a fault cancels a leave that has not begun", "", []int{5, 5, 5, 5, fault}, 6},
		{"advice that flaps", "", []int{7, 5, 7, 5, 7, 5, 7, 5}, 6},
		{"even racks", "abcabc", []int{3, 3, 3, 3}, 3},
		{"the last pods fill a rack", "aabbcc", []int{3, 3, 3, 3}, 6},
	} {
		s := story{State: settled(6)}
		s.Set.Autoscaling = &Autoscaling{Min: 3, Max: 9, GrowAfter: 2 * time.Minute, ShrinkAfter: 3 * time.Minute}
		for i, rack := range c.racks {
			s.Ring.Members[i].Rack = string(rack)
		}
		for _, wanted := range c.advice {
			if s.Ring.Healthy = wanted != fault; wanted == silent {
				s.Advice = nil
			} else if wanted != fault {
				s.Advice = &Advice{Wanted: wanted}
			}
			s.after(time.Minute)
		}
		if s.Set.Size != c.want {
			t.Errorf("%s: size %d, want %d", c.name, s.Set.Size, c.want)
		}
	}
}

func TestAutoscalerTakesBackPodsWithoutAMachine(t *testing.T) {
	for _, c := range []struct{ pending, advice, want int }{{4, 5, 5}, {4, None, 4}, {3, None, 5}, {3, 3, 3}} {
		s := story{State: settled(5)}
		s.Set.Autoscaling, s.Advice = &Autoscaling{Min: 3, Max: 9, ShrinkAfter: time.Minute}, &Advice{Wanted: c.advice}
		s.crash(c.pending)
		s.Ring = &Ring{Healthy: true, Members: slices.Delete(s.Ring.Members, c.pending, c.pending+1)}
		if early, late := s.after(0).Set.Size, s.after(time.Minute).Set.Size; early != 5 || late != c.want {
			t.Errorf("%+v: the size is %d, and then %d", c, early, late)
		}
	}
}

func TestOrdinal(t *testing.T) {
	for pod, want := range map[string]int{"db-0": 0, "db-12": 12, "db-01": None, "db--1": None, "7": None, "db-2-1": None} {
		if got := Ordinal("db", pod); got != want {
			t.Errorf("%s: got %d, want %d", pod, got, want)
		}
	}
}
