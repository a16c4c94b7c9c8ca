package maintain

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/dynamo/repair"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/view/ask"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/internal/stdx"
)

const (
	// auditSurvey is how often the Auditor looks at the partitions that may have work.
	auditSurvey = 2 * time.Second
	// maxAudits limits the partitions that a node audits at once. Small partitions mostly wait for answers.
	maxAudits = 64
	// maxTierAudits replaces it on a node with a storage tier, which has the memory to read ahead for only a few scans.
	maxTierAudits = 1
	// pacedSteps limits the steps of one turn, because the cost of a range is known only afterwards.
	pacedSteps = 4
	// auditTries is how often in a row a range may fail before the pass is put off, and auditRetry is the pause after a failure.
	auditTries = 4
	auditRetry = time.Second
	// failedPause is how long the Auditor leaves a partition alone after a pass has failed.
	failedPause = time.Minute
	// partialPause is the least time between two passes that lack an owner, unless an operator asks for them.
	partialPause = time.Hour
)

// auditReason says why a partition is audited. A higher reason comes first.
type auditReason uint8

const (
	auditScheduled auditReason = iota + 1 // the interval has passed
	auditSweep                            // no comparison: old tombstones are purged
	auditRequested                        // by an operator
	auditNeeded                           // a round has met an unaudited owner
	auditRepair                           // the same in a requested repair, which the rate does not limit
)

// AuditOptions are the parameters of an Auditor. It takes the other parameters from the Repairer.
type AuditOptions struct {
	Repairer *Repairer
	// Interval is how often each partition is audited; 0 for only on request or when it is unaudited.
	Interval time.Duration
	// Rate returns the limit on the bytes read in a second; 0 for no limit.
	Rate func() int64
	// CheckCounts counts a partition's keys, corrects its stored counts, and returns how many slots had wrong counts. It calls pace with
	// the bytes that it reads.
	CheckCounts func(ctx context.Context, partition int, pace func(bytes int)) (wrong int, err error)
	// JournalOutgrown reports whether a partition's journal is larger than its rows.
	JournalOutgrown func(ctx context.Context, partition int) bool
	// Tier is nil on a node without a tier. Audits pause during an outage.
	Tier Tier
	// NowMillis returns the cluster's time in ms since the Unix epoch.
	NowMillis func() int64
}

// Auditor schedules the audits of the partitions whose primary this node is. The Repairer does the node's part in each range.
type Auditor struct {
	o       AuditOptions
	node    Node
	log     *slog.Logger
	wake    signal
	counts  *countChecker
	sums    stdx.Recent[Audit] // of the partitions
	changed []atomic.Bool      // by partition: Changed was called since the last survey

	// Used by run only:
	tasks []*auditTask
	seen  []auditHistory // by partition
	rests []auditRest    // by partition
	limit bucket

	mu      sync.Mutex
	asked   []*auditTask // that run has not seen yet
	pending int          // len(tasks)
	skipped uint64
}

// auditTask is a pass over one partition, or its sweep.
type auditTask struct {
	partition int
	reason    auditReason
	restart   bool
	begun     bool
	last      local.AuditCounts // at the previous look
	passes    uint64            // when it began
	failures  int               // in a row
	notBefore time.Time
}

// auditHistory is what the Auditor remembers of a partition.
type auditHistory struct {
	task            *auditTask
	failed, partial time.Time
}

// auditRest is the part of a partition's last status that lets a survey skip the partition.
type auditRest struct {
	settled, owner bool
	ended          object.HLC
}

// NewAuditor returns an Auditor, which answers ask.Audit. It works while the Repairer runs, which must not have begun yet.
func NewAuditor(o AuditOptions) *Auditor {
	a := &Auditor{o: o, node: o.Repairer.o.Node, log: o.Repairer.o.Logger, wake: newSignal()}
	a.counts = &countChecker{o: &a.o, node: a.node, log: a.log, wake: newSignal(), passes: map[int]uint64{}}
	a.changed = make([]atomic.Bool, a.node.Ring().Partitions())
	o.Repairer.auditor = a
	o.Repairer.o.Asks.Handle(ask.Audit, a.answer)
	return a
}

// Auditor returns the Auditor that was made for r.
func (r *Repairer) Auditor() *Auditor { return r.auditor }

// Changed is for local.Options.AuditChanged.
func (a *Auditor) Changed(partition ring.Partition) { a.changed[partition].Store(true) }

// ask asks for the audit of a partition.
func (a *Auditor) ask(partition int, reason auditReason) {
	a.mu.Lock()
	a.asked = append(a.asked, &auditTask{partition: partition, reason: reason, restart: reason == auditRequested})
	a.mu.Unlock()
	a.wake.send()
}

// run audits until ctx ends.
func (a *Auditor) run(ctx context.Context) {
	var others sync.WaitGroup
	defer others.Wait()
	defer a.sums.Wait()
	others.Go(func() { a.counts.run(ctx) })
	others.Go(func() { limitJournals(ctx, &a.o) })
	a.seen, a.rests = make([]auditHistory, len(a.changed)), make([]auditRest, len(a.changed))
	var surveyed time.Time
	var unaudited int
	t := time.NewTimer(0)
	defer t.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-a.wake:
		case <-t.C:
		}
		if now := time.Now(); now.Sub(surveyed) >= auditSurvey {
			before := unaudited
			surveyed, unaudited = now, a.survey(ctx, now)
			a.logUnaudited(before, unaudited)
		}
		began := time.Now()
		a.turn(began)
		if len(a.tasks) == 0 {
			t.Reset(auditSurvey)
		} else {
			t.Reset(max(time.Since(began)*repairRest, repairPoll))
		}
	}
}

func (a *Auditor) logUnaudited(before, now int) {
	switch {
	case before == 0 && now > 0:
		a.log.Info("partitions are unaudited, and keep their tombstones until an audit of all replicas ends", "partitions", now)
	case before > 0 && now == 0:
		a.log.Info("all partitions of this node are audited")
	}
}

// survey finds the work that is due, and returns how many partitions are unaudited.
func (a *Auditor) survey(ctx context.Context, now time.Time) (unaudited int) {
	millis := a.o.NowMillis()
	for i, rest := range a.rests {
		resting := rest.settled && !a.changed[i].Load() && (!rest.owner || !a.o.outdated(rest.ended, millis))
		if resting || ctx.Err() != nil {
			continue
		}
		a.changed[i].Store(false)
		var s repair.AuditStatus
		a.node.Lock(i, func(p Partition) {
			s = p.Core().Audit.Status()
			if s.Unsaved {
				p.Step(func(timing.Time) { p.Core().Audit.Save() })
			}
		})
		a.rests[i] = auditRest{settled: s.Settled && !s.Interrupted, owner: s.Owner, ended: s.Ended}
		h := &a.seen[i]
		if s.Unaudited {
			unaudited++
		}
		a.counts.notePasses(i, s.Passes)
		if reason := h.due(&s, now, a.o.scheduled(&s)); reason != 0 && h.task == nil {
			a.add(&auditTask{partition: i, reason: reason})
		}
	}
	return unaudited
}

// scheduled reports whether the interval calls for an audit.
func (o *AuditOptions) scheduled(s *repair.AuditStatus) bool {
	return o.Interval > 0 && s.Interrupted || o.outdated(s.Ended, o.NowMillis())
}

// outdated reports whether the interval has passed since an audit. An audit that seems to lie far ahead had a wrong clock, so it does not count.
func (o *AuditOptions) outdated(ended object.HLC, nowMillis int64) bool {
	age := nowMillis - ended.UnixMilli()
	return o.Interval > 0 && max(age, -age) >= o.Interval.Milliseconds()
}

// due returns why a partition needs a task now; 0 if it needs none.
func (h *auditHistory) due(s *repair.AuditStatus, now time.Time, scheduled bool) auditReason {
	switch {
	case now.Sub(h.failed) < failedPause:
	case s.Needed && s.Possible && (s.AllAlive || now.Sub(h.partial) >= partialPause):
		return auditNeeded
	case s.Unswept:
		return auditSweep
	case !s.Possible || !s.AllAlive || s.Unaudited:
	case scheduled:
		return auditScheduled
	}
	return 0
}

// add queues a task behind the tasks of the same or a higher reason. It replaces the partition's earlier task.
func (a *Auditor) add(t *auditTask) {
	if old := a.seen[t.partition].task; old != nil {
		if !t.restart && old.reason >= t.reason {
			return
		}
		reason := max(t.reason, old.reason)
		if !t.restart && old.reason != auditSweep {
			t = old // its pass goes on
		}
		t.reason = reason
		a.tasks = slices.DeleteFunc(a.tasks, func(other *auditTask) bool { return other == old })
	}
	at := len(a.tasks)
	for at > 0 && a.tasks[at-1].reason < t.reason {
		at--
	}
	a.tasks, a.seen[t.partition].task = slices.Insert(a.tasks, at, t), t
}

// turn takes the first tasks one step further, as far as the rate allows.
func (a *Auditor) turn(now time.Time) {
	a.takeRequests()
	atOnce := maxAudits
	if a.o.Tier != nil {
		if a.o.Tier.Outage() != nil {
			return
		}
		atOnce = maxTierAudits
	}
	a.limit.setRate(now, a.o.Rate())
	steps := pacedSteps
	if a.limit.wait(now) > 0 {
		steps = 0
	}
	for _, t := range a.tasks[:min(len(a.tasks), atOnce)] {
		s, ended := repair.AuditStatus{}, true // if the partition is not served
		a.node.Lock(t.partition, func(p Partition) {
			s = p.Core().Audit.Status()
			bytes := t.observe(&s, now)
			ended = t.ended(&s)
			if t.reason != auditRepair {
				a.limit.take(now, bytes)
			}
			if !ended && t.ready(&s, now) && (steps > 0 || t.reason == auditRepair) {
				steps--
				t.step(p)
			}
		})
		if ended {
			a.end(t, &s, now)
		}
	}
	a.tasks = slices.DeleteFunc(a.tasks, func(t *auditTask) bool { return a.seen[t.partition].task != t })
	a.takeRequests()
}

func (a *Auditor) takeRequests() {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, t := range a.asked {
		a.add(t)
	}
	a.asked, a.pending = nil, len(a.tasks)
}

// observe takes note of what has happened since the previous look, and returns the bytes that were read.
func (t *auditTask) observe(s *repair.AuditStatus, now time.Time) (bytes uint64) {
	if !t.begun {
		t.last, t.passes = s.AuditCounts, s.Passes
	}
	switch {
	case s.Failures != t.last.Failures:
		t.failures++
		t.notBefore = now.Add(auditRetry)
	case s.Ranges != t.last.Ranges:
		t.failures = 0
	}
	bytes, t.last = s.Bytes-t.last.Bytes, s.AuditCounts
	return bytes
}

func (t *auditTask) ended(s *repair.AuditStatus) bool {
	switch {
	case t.failures >= auditTries:
		return true
	case t.reason == auditSweep:
		return !s.Unswept
	case t.reason == auditScheduled && !s.AllAlive: // it goes on from its position when the owner is back
		return true
	}
	return t.begun && !s.Passing
}

func (t *auditTask) ready(s *repair.AuditStatus, now time.Time) bool {
	return !s.Comparing && !now.Before(t.notBefore)
}

func (t *auditTask) step(p Partition) {
	audit := &p.Core().Audit
	switch {
	case t.reason == auditSweep:
		p.Step(func(timing.Time) { audit.Sweep() })
	case t.begun:
		p.Step(audit.Continue)
	default:
		p.Step(func(now timing.Time) { audit.Begin(now, t.restart) })
	}
	t.begun = true
}

func (a *Auditor) end(t *auditTask, s *repair.AuditStatus, now time.Time) {
	h, complete := &a.seen[t.partition], s.Passes > t.passes
	h.task = nil
	switch {
	case t.failures >= auditTries:
		h.failed = now
		a.log.Warn("the audit of a partition is put off", "partition", t.partition, "next", "look for full disks and damaged files in rondo admin ring status")
	case !s.AllAlive && t.reason > auditSweep:
		h.partial = now
	}
	if !complete && t.reason != auditSweep {
		a.mu.Lock()
		a.skipped++
		a.mu.Unlock()
	}
	if t.reason == auditRepair {
		a.o.Repairer.audited(t.partition, complete)
	}
}
