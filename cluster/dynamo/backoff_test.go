package dynamo

import (
	"strings"
	"testing"

	"github.com/rondokv/rondo/cluster/clock/timing"
)

func TestUnansweredQuestionsBackOff(t *testing.T) {
	for _, c := range []struct {
		name  string
		lines []string
	}{
		{"prepare", []string{"unasked", "hold prepare", "a: INCR k"}},
		{"accept", []string{"unasked", "a: INCR k", "hold accept", "a: INCR k"}},
		{"permission", []string{"crash a", "restart a", "hold ask-permission", "a: SET k 1"}},
		{"receipt", []string{
			"unasked", "a: INCR k", "hold pass", "c: INCR k", "advance 1s", "drop pass", "unhold", "crash a", "b suspects a", "c suspects a",
			"hold recall", "resend #2",
		}},
	} {
		t.Run(c.name, func(t *testing.T) {
			s, err := newStageOf("cluster nodes=3 replicas=3")
			if err != nil {
				t.Fatal(err)
			}
			if err := s.runAll(c.lines); err != nil {
				t.Fatal(err)
			}
			first := len(s.held)
			for range 70 {
				s.forward(10 * timing.Millisecond)
			}
			// After 50, 100, 200 and 400 ms. A fixed pause would give 14 repeats.
			if first == 0 || len(s.held) < 3*first || len(s.held) > 6*first {
				t.Errorf("%d questions became %d in 700 ms\n%s", first, len(s.held), printed(s))
			}
		})
	}
}

func TestPreparedEntryCostsFewReminders(t *testing.T) {
	s, err := newStageOf("cluster nodes=4 replicas=3")
	if err != nil {
		t.Fatal(err)
	}
	if err := s.runAll([]string{"d: t1 lock k", "d: t1 prepare SET k 1", "expect #2 done", "advance 20s"}); err != nil {
		t.Fatal(err)
	}
	told := printed(s)
	// After 1, 2, 3, 5, 9 and 17 seconds.
	if n := strings.Count(told, "remind from b"); n != 6 {
		t.Errorf("%d reminders in 20 s\n%s", n, told)
	}
	if _, later, _ := strings.Cut(told, "remind from"); strings.Contains(later, "accept to") {
		t.Errorf("a reminder began a round\n%s", told)
	}
	if err := s.runAll([]string{"crash a", "advance 1100ms"}); err != nil {
		t.Fatal(err)
	}
	if told = printed(s); !strings.Contains(told, "prepare from b") {
		t.Errorf("the next primary took no ballot within a second\n%s", told)
	}
}
