package maintain

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rondokv/rondo/cluster/clock/hlc"
	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/dynamo/transfer"
	"github.com/rondokv/rondo/cluster/view/ask"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/internal/stdx"
)

const (
	// repairPoll is how long the Repairer sleeps while all its partitions wait for something.
	repairPoll = 10 * time.Millisecond
	// repairRest is how many times as long as it has worked the Repairer rests. Clients come first.
	repairRest = 4
	// maxRounds bounds the rounds that a node conducts at once. Most of their time they wait.
	maxRounds = 128
	// roundsTogether is how many partitions are checked for a due round at a time.
	roundsTogether = 16
	// purgeInterval is how often a standalone node looks for the rows of flushed databases, and a full node for any dead rows.
	purgeInterval = time.Second
)

// RepairOptions are the parameters of a Repairer.
type RepairOptions struct {
	Self   object.NodeID
	Node   Node
	Asks   *ask.Exchange
	Clock  *hlc.Clock
	Logger *slog.Logger
	// Sync returns once all stored rows are on the disk.
	Sync func() error
	// Interval is how often each partition is repaired; 0 for only on request.
	Interval time.Duration
	// Bandwidth limits the bytes that are copied. It is shared with other transfers.
	Bandwidth *Bandwidth
	// Cache reports whether some keys are a cache, whose dead rows are purged even while a member is down.
	Cache func() bool
	// Disks lets a node that was recently full purge without waiting for rounds.
	Disks local.Disks
	// BeforeMove may wait for the rows of a partition's next Move. The partition is not locked.
	BeforeMove func(partition int)
	// Background is engine.Store.Background.
	Background func() (yield func())
}

// Repairer is the repair scheduler. It begins the rounds of the partitions whose primary this node is, each once an interval, and does
// the node's part in the rounds of other nodes. A round gets the replicas in sync and purges dead rows.
type Repairer struct {
	o        RepairOptions
	auditor  *Auditor            // set by NewAuditor
	copies   stdx.Recent[[]byte] // of localCopies
	wake     signal
	interval atomic.Int64 // a time.Duration
	limit    *Bandwidth

	// Used by Run only:
	dueBy     time.Duration // the interval by which due was computed
	next      int           // the partition that is checked next
	due       time.Time     // when
	lastRound []time.Time   // by partition
	lastPurge time.Time     // of all partitions, without a round
	copied    byteCounts    // of the active partitions
	running   []int         // partitions whose round this node conducts

	mu        sync.Mutex // taken with a partition's mutex held
	active    []int      // partitions that have something to copy or to purge
	requested []int      // partitions whose requested round has not begun, in order
	begun     []int      // partitions whose requested round has not ended
	auditing  []int      // partitions whose requested round has met an unaudited owner
}

// NewRepairer returns a Repairer, which answers ask.Repair and ask.Copies.
func NewRepairer(o RepairOptions) *Repairer {
	r := &Repairer{o: o, wake: newSignal(), copied: byteCounts{}, limit: o.Bandwidth}
	r.SetPace(o.Interval, r.limit.currentRate())
	o.Asks.Handle(ask.Repair, r.answerRepair)
	o.Asks.Handle(ask.Copies, r.answerCopies)
	return r
}

// SetPace replaces RepairOptions.Interval and Rate, also for the rounds under way.
func (r *Repairer) SetPace(interval time.Duration, rate int64) {
	r.interval.Store(int64(interval))
	r.limit.setRate(time.Now(), rate)
	r.wake.send()
}

// Add makes the Repairer step a partition until it has nothing left to copy or to purge.
func (r *Repairer) Add(partition int) {
	r.mu.Lock()
	r.active = append(r.active, partition)
	r.mu.Unlock()
	r.wake.send()
}

// request asks for a round of each of some partitions now, as far as this node is their primary. It returns of how many. A standalone
// node has no replicas to compare, and begins none.
func (r *Repairer) request(partitions []int) (count int) {
	n := r.o.Node
	if standalone(n) {
		return 0
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, i := range partitions {
		if i < 0 || i >= n.Ring().Partitions() || !n.IsPrimary(i) {
			continue
		}
		if count++; !slices.Contains(r.requested, i) {
			r.requested = append(r.requested, i)
		}
	}
	r.wake.send()
	return count
}

// requestsLeft returns how many of the requested rounds have not ended yet.
func (r *Repairer) requestsLeft() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return len(r.requested) + len(r.begun) + len(r.auditing)
}

// auditIfRequested lets a requested repair go on as an audit, because the journals do not show all differences.
func (r *Repairer) auditIfRequested(partition int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if slices.Contains(r.begun, partition) && !slices.Contains(r.auditing, partition) {
		r.auditing = append(r.auditing, partition)
		r.auditor.ask(partition, auditRepair)
	}
}

// audited is for the end of that audit. If it was complete, a further round can purge.
func (r *Repairer) audited(partition int, complete bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.auditing = slices.DeleteFunc(r.auditing, func(i int) bool { return i == partition })
	if complete && !slices.Contains(r.requested, partition) {
		r.requested = append(r.requested, partition)
	}
	r.wake.send()
}

func (r *Repairer) dropRequests() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.requested, r.begun = nil, nil
}

func (r *Repairer) activePartitions() []int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.active)
}

// Run repairs and audits until ctx ends.
func (r *Repairer) Run(ctx context.Context) {
	var others sync.WaitGroup
	defer others.Wait()
	defer r.copies.Wait()
	others.Go(func() { r.runCatchUp(ctx) })
	others.Go(func() { r.auditor.run(ctx) })
	r.lastRound, r.due = make([]time.Time, r.o.Node.Ring().Partitions()), time.Now()
	t := time.NewTimer(0)
	defer t.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-r.wake:
		case <-t.C:
		}
		began := time.Now()
		r.beginPurges(began)
		rest := min(r.beginRounds(began), purgeInterval)
		if wait := r.limit.wait(time.Now(), forRepairs); wait > 0 {
			t.Reset(min(wait, rest))
			continue
		}
		busy, bytes, yielded := r.stepActive(ctx)
		r.limit.take(time.Now(), forRepairs, bytes)
		if busy {
			rest = max((time.Since(began)-yielded)*repairRest, time.Millisecond)
		} else if len(r.running) > 0 && r.requestsLeft() > 0 || len(r.activePartitions()) > 0 { // nobody waits for the end of a scheduled round
			rest = min(rest, repairPoll)
		}
		t.Reset(rest)
	}
}

// stepActive takes each active partition one step further. busy reports whether any had work; bytes is how much was copied.
// yielded is the time that it has left to commands.
func (r *Repairer) stepActive(ctx context.Context) (busy bool, bytes uint64, yielded time.Duration) {
	var unsynced []int
	alone, yield := standalone(r.o.Node), r.o.Background()
	for _, i := range r.activePartitions() {
		if ctx.Err() != nil {
			return false, bytes, yielded
		}
		r.o.BeforeMove(i)
		r.o.Node.Lock(i, func(p Partition) {
			bytes += r.copied.since(i, p.Core().Stats().MovedBytesIn)
			switch s := p.Core().Transfer(); {
			case !p.Core().Repairs(), alone && s.Role != transfer.Purge: // a standalone node has no replica to copy from
				p.Watch().Repairing = false
				delete(r.copied, i)
				r.mu.Lock()
				r.active = slices.DeleteFunc(r.active, func(a int) bool { return a == i })
				r.mu.Unlock()
			case s.Unsynced:
				unsynced = append(unsynced, i)
			case !s.Busy:
				p.Move()
				busy = true
			}
		})
		stepped := time.Now()
		yield()
		yielded += time.Since(stepped)
	}
	if len(unsynced) > 0 {
		r.sync(unsynced)
	}
	return busy, bytes, yielded
}

// sync makes the rows durable that some partitions have copied.
func (r *Repairer) sync(partitions []int) {
	if err := r.o.Sync(); err != nil {
		r.o.Logger.Warn("replicas are not in sync yet", "reason", err)
		return
	}
	for _, i := range partitions {
		r.o.Node.Lock(i, func(p Partition) { p.Step(p.Core().Synced) })
	}
}

// beginRounds begins the rounds that are requested or due, and returns how long until the next one is due.
func (r *Repairer) beginRounds(now time.Time) time.Duration {
	n := r.o.Node
	r.running = slices.DeleteFunc(r.running, func(i int) (ended bool) {
		needsAudit := false
		n.Lock(i, func(p Partition) {
			ended = !p.Core().Round()
			needsAudit = ended && p.Core().Audit.Status().Needed
		})
		if needsAudit {
			r.auditIfRequested(i)
		}
		return ended
	})
	if standalone(n) { // it needs no round to purge
		r.dropRequests() // the ring may have shrunk while repairs were waiting
		return purgeInterval
	}
	r.beginRequested(now)
	interval := time.Duration(r.interval.Load())
	if interval != r.dueBy {
		r.dueBy, r.due = interval, now
	}
	if interval <= 0 {
		return time.Second
	}
	if now.Before(r.due) {
		return r.due.Sub(now)
	}
	partitions := len(r.lastRound)
	gap := interval / time.Duration(partitions)
	now = now.Add(gap * roundsTogether) // rounds that are due soon begin now too, so an idle node wakes less often
	for checked := 0; !now.Before(r.due) && checked < partitions && len(r.running) < maxRounds; checked++ {
		i := r.next
		r.next, r.due = (i+1)%partitions, r.due.Add(gap)
		if now.Sub(r.lastRound[i]) >= interval/2 && n.IsPrimary(i) {
			r.beginRound(i, now)
		}
		if r.o.Cache() {
			n.Lock(i, beginPurge)
		}
	}
	if r.due.Before(now) {
		r.due = now // it cannot keep up
	}
	return max(r.due.Sub(now), time.Millisecond)
}

// beginPurges begins the purges of a node that is standalone or needs disk space.
func (r *Repairer) beginPurges(now time.Time) {
	n := r.o.Node
	if now.Sub(r.lastPurge) < purgeInterval || !standalone(n) && !r.o.Disks.RecentlyFull() {
		return
	}
	r.lastPurge = now
	for i := range n.Ring().Partitions() {
		n.Lock(i, beginPurge)
	}
}

// beginPurge begins a purge that needs no round, if one is due.
func beginPurge(p Partition) { p.Step(func(timing.Time) { p.Core().BeginPurge() }) }

func (r *Repairer) beginRequested(now time.Time) {
	r.mu.Lock()
	r.begun = slices.DeleteFunc(r.begun, func(i int) bool { return !slices.Contains(r.running, i) })
	r.mu.Unlock()
	for len(r.running) < maxRounds {
		r.mu.Lock()
		if len(r.requested) == 0 {
			r.mu.Unlock()
			return
		}
		i := r.requested[0]
		r.requested, r.begun = r.requested[1:], append(r.begun, i)
		r.mu.Unlock()
		r.beginRound(i, now)
	}
}

func (r *Repairer) beginRound(i int, at time.Time) {
	if slices.Contains(r.running, i) {
		return
	}
	if clock := r.o.Clock; !clock.HasRoom(clock.Physical()) { // a round has a time, which no clock may fall behind
		if err := clock.MakeRoom(hlc.Margin); err != nil {
			r.o.Logger.Warn("a repair has not begun", "reason", err)
			return
		}
	}
	r.o.Node.Lock(i, func(p Partition) {
		if p.Step(func(now timing.Time) { p.Core().BeginRound(now) }); p.Core().Round() {
			r.running, r.lastRound[i] = append(r.running, i), at
		}
	})
}
