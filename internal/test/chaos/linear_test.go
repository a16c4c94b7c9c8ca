//go:build blackbox

package chaos

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/rondokv/rondo/internal/test/harness"
	"github.com/rondokv/rondo/internal/test/linear"
)

// checkWithin is how long the check of one history may take.
const checkWithin = time.Minute

// linearLength skips the test unless LINEAR gives a duration.
func linearLength(t *testing.T) time.Duration { return longLength(t, "LINEAR") }

// longLength skips the test unless a variable gives a duration. The variable has the name of the test's make target.
func longLength(t *testing.T, variable string) time.Duration {
	text := os.Getenv(variable)
	if text == "" || testing.Short() {
		t.Skip("a long test: make " + strings.ToLower(variable))
	}
	if os.Getenv(apartVariable) == "" {
		harness.Missing(t, "network namespaces (root, ip, nsenter)")
	}
	d, err := time.ParseDuration(text)
	if err != nil || d <= 0 {
		t.Fatalf("%s=%s: expected a duration such as 30m", variable, text)
	}
	return d
}

func TestLinear(t *testing.T) {
	length := linearLength(t)
	for _, size := range sizesOf(t) {
		t.Run(fmt.Sprintf("%d nodes", size), func(t *testing.T) {
			r := newLinearRun(t, size, "LINEAR")
			if r.run(length); r.violations > 0 {
				t.Fatalf("%d histories violate LINEAR", r.violations)
			}
			r.checkCoverage()
		})
	}
}

// TestQuorumIsNotLinear shows that the check can fail. It stops at the first fault that leaves a violation.
func TestQuorumIsNotLinear(t *testing.T) {
	length := linearLength(t)
	r := newLinearRun(t, 3, "QUORUM", "--plain-transactions=yes")
	if r.run(length); r.violations == 0 {
		t.Error("the check found no violation at QUORUM")
	}
}

// linearRun is a cluster whose clients record histories. Each fault gets new keys.
type linearRun struct {
	*scene
	rec        *recorder
	auditor    *recordedClient // reads each key after its fault, and at the end
	subjects   []*subject
	named      int
	faults     map[string]int
	violations int
	slowest    time.Duration // check
}

// newLightScene starts a cluster for a light load, with further flags for each node.
func newLightScene(t *testing.T, size int, flags ...string) *scene {
	return newLightSceneOf(t, size, func(int) []string { return flags })
}

// newLightSceneOf is newLightScene with flags that differ by node.
func newLightSceneOf(t *testing.T, size int, flags func(host int) []string) *scene {
	seed := uint64(harness.Number(t, "SEED", int(time.Now().UnixNano()%1e6), 1))
	t.Logf("SEED=%d", seed)
	if os.Getenv("GOMAXPROCS") == "" {
		t.Setenv("GOMAXPROCS", "1") // under so light a load, a node spends much of its CPU time waking threads
	}
	c := startClusterOf(t, size, flags)
	return &scene{cluster: c, rng: rand.New(rand.NewPCG(seed, 1<<32)), ticksFrom: time.Now()}
}

func newLinearRun(t *testing.T, size int, level string, flags ...string) *linearRun {
	s := newLightScene(t, size, flags...)
	rec := &recorder{level: level, began: s.ticksFrom, byFault: map[string]outcomeCounts{}, byVerb: map[string]outcomeCounts{}}
	return &linearRun{scene: s, rec: rec, auditor: &recordedClient{recorder: rec}, faults: map[string]int{}}
}

func (r *linearRun) run(length time.Duration) {
	r.record(func() {
		var due [][]aimedFault
		for time.Since(r.rec.began) < length && r.violations == 0 {
			if len(due) == 0 {
				due = aimedFaults()
				r.rng.Shuffle(len(due), func(i, j int) { due[i], due[j] = due[j], due[i] })
			}
			for _, f := range due[0] {
				r.inject(f)
			}
			due = due[1:]
		}
	})
}

// record runs the clients while faults runs, and then checks all histories.
func (r *linearRun) record(faults func()) {
	r.awaitService()
	r.aim("none")
	ctx, cancel := context.WithCancel(context.Background())
	var clients sync.WaitGroup
	stop := func() { cancel(); clients.Wait() }
	r.t.Cleanup(r.keep)
	defer r.summarize()
	defer r.auditor.hangUp()
	defer stop()
	for i := range 2 * len(r.nodes) {
		c := &recordedClient{recorder: r.rec, id: i + 1, rng: rand.New(rand.NewPCG(r.rng.Uint64(), 0))}
		clients.Go(func() { c.run(ctx) })
	}
	faults()
	stop()
	if r.violations == 0 {
		// Old keys have been through all later faults and ring changes.
		r.rec.fault = "none"
		r.audit(r.subjects)
	}
}

func (r *linearRun) inject(f aimedFault) {
	victim, subjects := r.aim(f.name)
	pass(time.Second)
	began := time.Since(r.rec.began)
	f.run(r.scene, victim)
	r.faults[f.name]++
	r.awaitService()
	pass(1500 * time.Millisecond) // hints arrive, and the victim becomes primary again
	r.t.Logf("%v to %v: %s, node %d", began.Round(time.Millisecond), time.Since(r.rec.began).Round(time.Millisecond), f.name, victim.number)
	r.audit(subjects)
}

// aim picks a victim, and gives the clients two new keys of each type. The victim is the primary of at least one of the two.
func (r *linearRun) aim(fault string) (victim *node, subjects []*subject) {
	var primary func(string) *node
	r.eventually("a slot has a primary", func() error {
		primary = r.primaries()
		if victim = primary(fmt.Sprint(r.rng.Int())); victim == nil {
			return errors.New("no primary")
		}
		return nil
	})
	for _, d := range dataTypes() {
		for _, aimed := range []bool{true, false} {
			s := &subject{dataType: d}
			for s.key == "" || aimed && primary(s.key) != victim {
				r.named++
				s.key = fmt.Sprintf("%s-%d", d.name, r.named)
			}
			subjects = append(subjects, s)
		}
	}
	r.subjects = append(r.subjects, subjects...)
	r.rec.mu.Lock()
	defer r.rec.mu.Unlock()
	r.rec.nodes, r.rec.inUse, r.rec.fault = slices.Clone(r.nodes), subjects, fault
	return victim, subjects
}

// awaitService waits until every node can write. It does not wait for the end of a hold-down.
func (r *linearRun) awaitService() {
	for _, n := range r.nodes {
		r.await(n, fmt.Sprintf("AT %s SET chaos:probe:%d 1", r.rec.level, r.rng.IntN(100)), wholeWithin)
	}
}

// audit reads keys and checks their histories.
func (r *linearRun) audit(subjects []*subject) {
	for _, s := range subjects {
		r.eventually("a read of "+s.key, func() error {
			r.auditor.moveTo(r.victim())
			if op := r.auditor.do(s, linear.Op{Verb: linear.Read}); op.Fate != linear.Done {
				return errors.New(op.String())
			}
			return nil
		})
		history, began := r.rec.historyOf(s), time.Now()
		err := linear.Check(history, checkWithin)
		r.slowest = max(r.slowest, time.Since(began))
		if errors.Is(err, linear.ErrUndecided) {
			r.t.Fatalf("%s, %d operations: %v", s.key, len(history), err)
		}
		if err != nil {
			r.violations++
			r.t.Logf("VIOLATION at %s: %s, %d operations: %v", r.rec.level, s.key, len(history), err)
			if err := linear.Draw(history, checkWithin, filepath.Join(r.dir, s.key+".html")); err != nil {
				r.t.Error(err)
			}
		}
	}
}

// summarize prints the counts. The clients have stopped.
func (r *linearRun) summarize() {
	var all outcomeCounts
	for _, name := range slices.Sorted(maps.Keys(r.rec.byFault)) {
		r.t.Logf("%-14s %3d times: %s", name, r.faults[name], r.rec.byFault[name])
		for o, n := range r.rec.byFault[name].by {
			all.by[o] += n
		}
	}
	for _, name := range slices.Sorted(maps.Keys(r.rec.byVerb)) {
		r.t.Logf("%-25s %s", name, r.rec.byVerb[name])
	}
	r.t.Logf("%s for %v: %s; %d histories, %d violations; the slowest check took %v", r.rec.level, time.Since(r.rec.began).Round(time.Second), all,
		len(r.subjects), r.violations, r.slowest.Round(time.Millisecond))
	if odd := r.rec.unexpected; len(odd) > 0 {
		r.t.Errorf("%d unexpected errors: %q", len(odd), odd[:min(len(odd), 10)])
	}
}

// checkCoverage fails a run that proves too little.
func (r *linearRun) checkCoverage() {
	for _, f := range slices.Concat(aimedFaults()...) {
		if r.faults[f.name] == 0 {
			r.t.Errorf("the fault %q never happened: the run is too short", f.name)
		} else if f.felt && r.rec.byFault[f.name].disturbed == 0 {
			r.t.Errorf("no client noticed the fault %q", f.name)
		}
	}
	ticks := int(time.Since(r.rec.began) / linearTick)
	succeeded := 0
	for _, c := range r.rec.byVerb {
		succeeded += c.by[OK]
	}
	if least := ticks * len(r.nodes) / 2; succeeded < least { // a quarter of the clients' pace
		r.t.Errorf("only %d operations succeeded, fewer than %d", succeeded, least)
	}
	for _, d := range dataTypes() {
		for _, verb := range slices.Compact(d.verbs) {
			if got, least := r.rec.byVerb[d.name+" "+string(verb)].by[OK], 1+ticks/100; got < least {
				r.t.Errorf("%s %s succeeded only %d times, fewer than %d", d.name, verb, got, least)
			}
		}
	}
}

// keep writes the histories of a failed test beside the logs, one operation on each line.
func (r *linearRun) keep() {
	if !r.t.Failed() {
		return
	}
	var text []byte
	for _, s := range r.subjects {
		for _, op := range s.history {
			line, err := json.Marshal(struct {
				Key string
				linear.Op
			}{s.key, op})
			if err != nil {
				r.t.Error(err)
			}
			text = append(append(text, line...), '\n')
		}
	}
	path := filepath.Join(r.dir, "history.jsonl")
	if err := os.WriteFile(path, text, 0o644); err != nil {
		r.t.Error(err)
	}
	r.t.Logf("the histories are in %s, in nanoseconds since %s", path, r.rec.began.Format(time.RFC3339Nano))
}
