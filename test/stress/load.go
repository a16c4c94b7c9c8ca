package stress

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/rondokv/rondo/test/harness"
)

// Load is a set of workers on a ring. Set its fields before the first call of Go.
type Load struct {
	// Patience limits each wait for progress, and each wait of an audit.
	Patience time.Duration
	// With Strict, any failed command fails the test.
	Strict bool
	// Deadline returns how long a node without an excuse may take for a command. With it, such a node must not break a connection either.
	// If it is nil, times are only figures.
	Deadline func(began time.Time, command []string) time.Duration
	// Expected are the workloads whose violations do not fail the test, because the test shows that their checks work.
	Expected []string

	t         testing.TB
	ring      *harness.Ring
	seed      uint64
	began     time.Time
	ctx       context.Context
	cancel    func()
	running   sync.WaitGroup
	gate      sync.RWMutex // each step holds it for reading
	rushUntil atomic.Int64 // a duration since began
	rested    atomic.Int64 // the duration of all pauses
	audits    []func()

	mu            sync.Mutex
	phase         string
	workers       []*Worker
	made          uint64  // workers, with those of Insist
	recent, ended tallies // of this phase, and of the earlier phases
	late          time.Duration
	violations    map[string]int // by workload
}

// New returns a load without workers. It stops at the end of the test.
func New(t *testing.T, ring *harness.Ring) *Load {
	t.Helper()
	l := &Load{
		Patience: harness.Patience, t: t, ring: ring, seed: harness.Seed(t), began: time.Now(),
		phase: "start", recent: tallies{}, ended: tallies{}, violations: map[string]int{},
	}
	l.ctx, l.cancel = context.WithCancel(t.Context())
	l.running.Go(l.watchMachine)
	t.Cleanup(l.Stop)
	return l
}

// Go starts a worker that repeats a step.
func (l *Load) Go(spec Spec, step func(*Worker)) {
	w := l.newWorker(spec)
	l.mu.Lock()
	defer l.mu.Unlock()
	l.workers = append(l.workers, w)
	l.running.Go(func() { w.repeat(step) })
}

const auditGroup = "audit"

// Insist repeats a step at random members until it returns nil. It returns the last error once l.Patience has passed. It also works during a pause.
func (l *Load) Insist(level string, step func(*Worker) error) error {
	w := l.newWorker(Spec{Group: auditGroup, Level: level})
	defer w.HangUp()
	return harness.Retry(l.Patience, func() error {
		w.Home = w.Rand.IntN(1 << 20)
		w.beginStep()
		return step(w)
	})
}

// Stop ends the workers, and waits for them.
func (l *Load) Stop() {
	l.cancel()
	l.running.Wait()
}

// Pause lets each worker end its step and close its connections. The workers then rest until resume is called. The rest counts as no gap.
func (l *Load) Pause() (resume func()) {
	l.gate.Lock()
	began := time.Now()
	for _, w := range l.workers {
		w.HangUp()
	}
	return func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		for _, w := range l.workers {
			w.succeeded = time.Now()
		}
		l.rested.Add(int64(time.Since(began)))
		l.gate.Unlock()
	}
}

// OnAudit adds a check to Audit.
func (l *Load) OnAudit(check func()) { l.audits = append(l.audits, check) }

// Audit pauses the workers, and runs the checks of all workloads in the order in which they were added. All members must be up.
func (l *Load) Audit() {
	defer l.Pause()()
	for _, check := range l.audits {
		check()
	}
}

// Progress waits until each worker has done so many more steps without a failure. It gives up at once after a violation in a strict load.
func (l *Load) Progress(steps int) error {
	var goals []int64
	for _, w := range l.workers {
		goals = append(goals, w.steps.Load()+int64(steps))
	}
	var behind error
	_ = harness.Retry(l.Patience, func() error {
		behind = nil
		for i, w := range l.workers {
			if left := goals[i] - w.steps.Load(); left > 0 {
				behind = fmt.Errorf("worker %d of the group %q lacks %d of %d steps", i, w.Group, left, steps)
			}
		}
		if l.Strict && l.t.Failed() {
			return nil
		}
		return behind
	})
	return behind
}

// AwaitProgress is like Progress, but ends the test after an error.
func (l *Load) AwaitProgress(steps int) {
	l.t.Helper()
	harness.Must(l.t, l.Progress(steps))
}

// Elapsed returns the time since New. The ticks of all workers are multiples of their pace on this clock.
func (l *Load) Elapsed() time.Duration { return time.Since(l.began) }

// Busy is Elapsed without the pauses.
func (l *Load) Busy() time.Duration { return l.Elapsed() - time.Duration(l.rested.Load()) }

// Rush lets the workers with Spec.Rushes ignore their pace for a while.
func (l *Load) Rush(d time.Duration) { l.rushUntil.Store(int64(l.Elapsed() + d)) }

// Begin starts a phase, such as a fault. A name may be used again.
func (l *Load) Begin(phase string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for key, t := range l.recent {
		key.Node = 0
		l.ended.of(key).add(t)
	}
	l.phase, l.recent, l.late = phase, tallies{}, 0
}

// Recent returns the tally since the last Begin. If the filter names only a group, the tally includes the gaps that have not ended.
func (l *Load) Recent(f Filter) (sum Tally) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.recent.addTo(&sum, f)
	for _, w := range l.workers {
		if f == (Filter{Group: w.Group}) {
			sum.Gap = max(sum.Gap, time.Since(w.succeeded))
		}
	}
	return sum
}

// Total returns the tally of all phases.
func (l *Load) Total(f Filter) (sum Tally) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.ended.addTo(&sum, f)
	l.recent.addTo(&sum, f)
	return sum
}

// Summary returns a line for each phase, and a line for each kind of command in each group except the audits.
func (l *Load) Summary() string {
	l.mu.Lock()
	rows := map[string]Filter{}
	for _, key := range slices.AppendSeq(slices.Collect(maps.Keys(l.ended)), maps.Keys(l.recent)) {
		rows["phase "+key.Phase] = Filter{Phase: key.Phase}
		if key.Group != auditGroup {
			rows["group "+key.Group+": "+key.Kind] = Filter{Group: key.Group, Kind: key.Kind}
		}
	}
	l.mu.Unlock()
	var b strings.Builder
	for _, name := range slices.Sorted(maps.Keys(rows)) {
		fmt.Fprintf(&b, "\n%-60s %s", name, l.Total(rows[name]))
	}
	return b.String()
}

// mostReports is how many violations of each workload are printed.
const mostReports = 10

// Report records a violation of a workload's promise, unless err is nil. Any goroutine may call it.
func (l *Load) Report(workload string, err error) {
	if err == nil {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	report := l.t.Errorf
	if slices.Contains(l.Expected, workload) {
		report = l.t.Logf
	}
	l.violations[workload]++
	if l.violations[workload] <= mostReports {
		report("VIOLATION at %s, %v, phase %s: %s: %v", time.Now().Format("15:04:05.000"), l.Elapsed().Round(time.Millisecond), l.phase, workload, err)
	}
}

// Violated reports whether a workload has had a violation.
func (l *Load) Violated(workload string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.violations[workload] > 0
}

// Late returns the longest time since Begin for which the machine has kept this process waiting. The nodes may have waited as long.
func (l *Load) Late() time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.late.Round(time.Millisecond)
}

func (l *Load) watchMachine() {
	const beat = 10 * time.Millisecond
	for l.ctx.Err() == nil {
		began := time.Now()
		time.Sleep(beat)
		late := time.Since(began) - beat
		l.mu.Lock()
		l.late = max(l.late, late)
		l.mu.Unlock()
	}
}

// reportLate reports a missed deadline, unless the machine may be to blame.
func (l *Load) reportLate(err error) {
	if late := l.Late(); late > 400*time.Millisecond {
		l.t.Logf("excused, since the machine was late by %v: %v", late, err)
		return
	}
	l.Report("deadlines", err)
}
