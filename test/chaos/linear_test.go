//go:build blackbox

package chaos

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/rondokv/rondo/test/harness"
	"github.com/rondokv/rondo/test/ledger"
	"github.com/rondokv/rondo/test/linear"
	"github.com/rondokv/rondo/test/stress"
)

const (
	linearWorkload = "histories"
	// linearFaults is a list for faultsNamed.
	linearFaults = "kill,bounce,majority,pause,hiccup,cut,halves,mute,deaf,bridge,skew,join"
	// checkWithin is how long the check of one history may take.
	checkWithin = time.Minute
)

func TestLinear(t *testing.T) {
	length := longLength(t, "LINEAR")
	forSizes(t, func(t *testing.T, size, _ int) {
		s := newSceneOf(t, size, light())
		defer s.conclude(faultsOr(linearFaults))
		recordFor(s, "LINEAR", linearFaults, length)
	})
}

// TestOneIsNotLinear shows that the check can fail. Its faults leave an old primary running. It stops at the first fault that leaves a violation.
func TestOneIsNotLinear(t *testing.T) {
	length := longLength(t, "LINEAR")
	s := newSceneOf(t, 3, light())
	s.load.Expected = []string{linearWorkload}
	recordFor(s, "ONE", "mute,deaf,cut,pause", length)
	if !s.load.Violated(linearWorkload) {
		t.Error("the check found no violation at ONE")
	}
}

// recordFor injects faults until the time is over, or a history is not linearizable.
func recordFor(s *scene, level, names string, length time.Duration) {
	startHistories(s, level)
	over := func() bool { return s.load.Elapsed() >= length || s.load.Violated(linearWorkload) }
	for !over() {
		s.round(faultsOr(names), over)
	}
	if !s.load.Violated(linearWorkload) {
		s.audit()
	}
}

// histories is a workload whose clients record all operations, which package linear checks. Each fault gets new keys.
type histories struct {
	*scene
	level    string
	subjects []*subject
	slowest  time.Duration // check

	mu    sync.Mutex
	inUse []*subject
}

func startHistories(s *scene, level string) {
	r := &histories{scene: s, level: level}
	r.aim(s.Nodes[0])
	for i := range 2 * len(s.Nodes) {
		c := &recordedClient{histories: r, id: i + 1}
		s.load.Go(stress.Spec{Group: linearWorkload, Home: c.id, Pace: tick, Level: level, Patience: linearPatience}, c.run)
	}
	s.beforeFault = append(s.beforeFault, r.aim)
	s.afterFault = append(s.afterFault, func() { r.check(r.inUse) })
	s.load.OnAudit(func() { r.check(r.subjects) }) // old keys have been through all later faults and ring changes
	s.coverage = append(s.coverage, r.checkCoverage)
	type record struct {
		Key string
		linear.Op
	}
	keep(s, "histories", func() (all []record) {
		for _, sub := range r.subjects {
			for _, op := range sub.history {
				all = append(all, record{sub.key, op})
			}
		}
		return all
	})
}

// aim gives the clients two new keys of each type. The victim is the primary of the first key, unless it is held down.
func (r *histories) aim(victim *harness.Node) {
	var fresh []*subject
	primary := r.Primaries(r.Nodes[0])
	for _, d := range dataTypes() {
		name := fmt.Sprintf("%s-%d", d.name, len(r.subjects))
		for _, key := range append(tagsOf(primary, victim, name, 1), name) {
			fresh = append(fresh, &subject{dataType: d, key: strings.Trim(key, "{}")})
		}
	}
	r.subjects = append(r.subjects, fresh...)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.inUse = fresh
}

// check reads keys, and checks their histories.
func (r *histories) check(subjects []*subject) {
	for _, s := range subjects {
		harness.Must(r.t, r.load.Insist(r.level, func(w *stress.Worker) error {
			op := (&recordedClient{histories: r, w: w}).do(s, linear.Op{Verb: linear.Read})
			return harness.Unless(op.Fate == linear.Done, "%s: %s", s.key, op)
		}))
		history, began := r.historyOf(s), time.Now()
		err := linear.Check(history, checkWithin)
		r.slowest = max(r.slowest, time.Since(began))
		if errors.Is(err, linear.ErrUndecided) {
			r.t.Fatalf("%s, %d operations: %v", s.key, len(history), err)
		}
		if err != nil {
			r.load.Report(linearWorkload, fmt.Errorf("%s at %s, %d operations: %w", s.key, r.level, len(history), err))
			harness.Must(r.t, linear.Draw(history, checkWithin, filepath.Join(r.dir, s.key+".html")))
		}
	}
}

func (r *histories) checkCoverage() {
	r.t.Logf("%d histories; the slowest check took %v", len(r.subjects), r.slowest.Round(time.Millisecond))
	r.require(stress.Filter{Group: linearWorkload}, r.ticks()*len(r.Nodes)/2) // a quarter of the clients' pace
	for _, d := range dataTypes() {
		for _, verb := range slices.Compact(d.verbs) {
			r.require(stress.Filter{Group: linearWorkload, Kind: d.name + " " + string(verb)}, r.ticks()/100)
		}
	}
}

// gapWatchFor is how long the writes go on after a fault whose gap is measured, at least.
const gapWatchFor = 4 * time.Second

// measureGaps prints the gaps of GAP_TRIALS trials. Each trial has a new cluster, so that no node is held down.
// start starts workers in the group "gap", and returns the fault.
func measureGaps(t *testing.T, name string, start func(*scene) (fail func())) {
	var gaps []time.Duration
	for range harness.Number(t, "GAP_TRIALS", 5, 1) {
		t.Run(name, func(t *testing.T) {
			s := newScene(t, 3)
			s.load.Patience = readyWithin
			fail := start(s)
			time.Sleep(time.Second)
			s.load.Begin(name)
			fail()
			time.Sleep(gapWatchFor)
			s.load.AwaitProgress(1)
			sum := s.load.Recent(stress.Filter{Group: "gap"})
			t.Logf("%s; the machine was late by up to %v", sum, s.load.Late())
			gaps = append(gaps, sum.Gap.Round(time.Millisecond))
			s.load.Audit()
		})
	}
	slices.Sort(gaps)
	t.Logf("%s: the longest gap of each trial: %v", name, gaps)
}

// TestFailoverGap prints the longest time between two successful LINEAR writes of one client, when the key's primary fails.
func TestFailoverGap(t *testing.T) {
	longLength(t, "LINEAR")
	for _, name := range []string{"killed", "cut off"} {
		measureGaps(t, name, func(s *scene) func() {
			counter := &ledger.Counter{Key: s.awaitTags(s.Nodes[0], "gap", 1)[0]}
			for _, home := range []int{1, 2} {
				spec := stress.Spec{Group: "gap", Home: home, Pace: 10 * time.Millisecond, Level: "LINEAR", Patience: linearPatience}
				s.load.Go(spec, func(w *stress.Worker) { w.Report("gap", stress.Increment(w, counter)) })
			}
			if name == "killed" {
				return s.Nodes[0].Kill
			}
			return func() { s.net.Cut(s.Nodes[:1], s.Nodes[1:]) }
		})
	}
}
