package dynamo

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo/request"
)

// scene plays the lines of a story from Go, for a test that needs a loop or looks into a core.
type scene struct {
	*stage
	t testing.TB
}

// newScene starts a stage whose writes take the quorum path.
func newScene(t testing.TB, nodes, replicas int) scene {
	t.Helper()
	s, err := newStageOf(fmt.Sprintf("cluster nodes=%d replicas=%d plain-writes", nodes, replicas))
	if err != nil {
		t.Fatal(err)
	}
	s.quiet = true
	return scene{s, t}
}

func (s scene) do(lines ...string) {
	s.t.Helper()
	if err := s.runAll(lines); err != nil {
		s.t.Fatal(err)
	}
}

// start begins an operation, and delivers all messages that are not held.
func (s scene) start(a *actor, text string) *play {
	s.t.Helper()
	s.do(a.name + ": " + text)
	return s.requests[len(s.requests)-1]
}

// finish runs an operation to its end.
func (s scene) finish(a *actor, text string) *play {
	s.t.Helper()
	p := s.start(a, text)
	for end := s.now + 1000*timing.Millisecond; !p.done; s.forward(10 * timing.Millisecond) {
		if s.now > end {
			s.t.Fatalf("%s: %s: not finished", a.name, text)
		}
	}
	return p
}

func (s scene) must(a *actor, text, want string) {
	s.t.Helper()
	if p := s.finish(a, text); p.result != want {
		s.t.Fatalf("%s: %s: %q, want %q", a.name, text, p.result, want)
	}
}

func TestQuorumOperations(t *testing.T) {
	s := newScene(t, 5, 3)
	for i, a := range s.nodes {
		s.must(a, fmt.Sprint("SET k v", i), "OK")
		s.must(a, "GET k", fmt.Sprint("v", i))
		s.must(a, "APPEND k x", fmt.Sprintf("v%dx", i))
		s.must(a, "INCR n", fmt.Sprint(i+1))
	}
	for _, a := range s.replicas() {
		s.must(a, "GET k ONE", "v4x")
	}
	s.do("advance 2s")
	for _, a := range s.nodes {
		if a.p.Busy() {
			t.Errorf("%s is still busy", a.name)
		}
	}
}

func TestHintComesHome(t *testing.T) {
	s := newScene(t, 5, 3)
	s.do("down c", "a: SET k v", "expect #1 OK", "a: SET k w ALL", "expect #2 UNAVAILABLE", "advance 1s", "up c", "advance 1s")
	s.must(s.nodes[2], "GET k ONE", "v")
	for _, a := range s.nodes {
		if h := a.p.Hinted(); len(h) != 0 {
			t.Errorf("%s keeps hints for %v", a.name, h)
		}
	}
}

func TestClockCeiling(t *testing.T) {
	s := newScene(t, 5, 3)
	a := s.nodes[0]
	s.must(a, "SET k v", "OK")
	for _, text := range []string{"SET k w", "APPEND k w", "INCR n"} {
		a.stuckAt = a.Now()
		if p := s.finish(a, text); !errors.Is(p.r.Err, request.ErrClockCeiling) {
			t.Errorf("%s at the ceiling: %s", text, p.result)
		}
		for _, replica := range s.replicas() {
			s.must(replica, "GET k ONE", "v")
		}
		a.stuckAt = 0
	}
	s.must(a, "APPEND k w", "vw")
	s.do("advance 2s")
	if a.p.Busy() {
		t.Error("still busy")
	}
}

// A forwarded read that meets its owner's ceiling ends as a local read does, so that the driver begins it again.
func TestForwardedReadMeetsTheCeiling(t *testing.T) {
	s := newScene(t, 5, 3)
	s.must(s.nodes[0], "SET k v ALL", "OK")
	outsider := s.nodes[3]
	for _, a := range s.replicas() {
		a.wall = 10 * time.Millisecond
		a.stuckAt = a.Now()
	}
	if p := s.finish(outsider, "GET k"); !errors.Is(p.r.Err, request.ErrClockCeiling) {
		t.Errorf("at the ceiling: %s", p.result)
	}
	for _, a := range s.replicas() {
		a.stuckAt = 0
	}
	s.must(outsider, "GET k", "v")
}

// A request that found no room below the clock's ceiling is begun again, as it is: it is not finished by what it was before.
func TestBegunAgainAfterTheCeiling(t *testing.T) {
	s := newScene(t, 3, 3)
	a := s.nodes[0]
	a.stuckAt = a.Now()
	p := s.start(a, "SET k v")
	if !p.r.Finished || !errors.Is(p.r.Err, request.ErrClockCeiling) {
		t.Fatalf("at the ceiling: finished %v, %v", p.r.Finished, p.r.Err)
	}
	a.stuckAt, p.done = 0, false
	s.do("hold")
	s.submit(p, p.text)
	if p.r.Finished || p.r.Err != nil {
		t.Fatalf("begun again, before anybody has acked: finished %v, %v", p.r.Finished, p.r.Err)
	}
	s.do("release", "expect #1 OK")
}
