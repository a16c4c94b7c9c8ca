package health

import (
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/view"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// Busy tracks which nodes run a large step: one that reads or writes thousands of rows, or megabytes. Such a step holds its
// partition's mutex, and for some time the store. Operations that depend on a busy node do not time out. A long script makes its node busy too.
//
// So does a write stall, in which the store takes no writes until a flush or a compaction has ended. Clients that write faster than the
// disks then wait, and get no errors.
//
// A node is busy only for as long as the work that it has counted, or one flush, can take. So a disk that hangs does not keep it busy.

// Busy knows until when each node is busy. Any goroutine may use it.
type Busy struct {
	view   *view.View
	ticker *view.Ticker
	send   func(object.NodeID, wire.Message) bool
	stall  func() time.Duration

	self    atomic.Bool  // this node is busy
	stalled atomic.Int64 // the timing.Time until which AnyStall is true

	// nodes has the timing.Time until which operations wait for a node; this node is among them. It is nil until a node is busy. The map is
	// replaced, never changed. Writers hold mu.
	nodes atomic.Pointer[map[object.NodeID]*atomic.Int64]

	mu       sync.Mutex // taken with the mutexes of partitions held
	steps    []*BusyStep
	stalls   map[object.NodeID]timing.Time // until when a node counts as stalled
	large    timing.Time                   // until when large work, and not only a write stall, makes this node busy
	working  timing.Time                   // until when the latest Progress counts
	notified timing.Time                   // when the other members were last notified
}

// NewBusy returns a tracker that notifies the other members with send. stall returns the age of the store's write stall, or 0.
func NewBusy(v *view.View, t *view.Ticker, send func(object.NodeID, wire.Message) bool, stall func() time.Duration) *Busy {
	return &Busy{view: v, ticker: t, send: send, stall: stall, stalls: make(map[object.NodeID]timing.Time)}
}

// BusyStep is a large step of this node. It is kept until it has ended and is due.
type BusyStep struct {
	durable *atomic.Uint64 // the partition's latest durable batch
	began   timing.Time
	due     timing.Time // when it should have ended
	ended   bool        // the mutex was released
	batch   uint64      // the partition's latest batch at that time

	Commit timing.Time // how long its batches may take to become durable. The partition's mutex guards it
}

const (
	// busyAfter is how long a large step must have taken until the node counts as busy.
	busyAfter = 50 * timing.Millisecond
	// notifyEvery is how often a busy node notifies the other members.
	notifyEvery = 100 * timing.Millisecond
	// progressLasts is how long a call of Progress keeps the node busy.
	progressLasts = 5 * notifyEvery
	// A large step is due after dueBase, plus dueFactor times the time of the work that was counted.
	dueBase   = 1000 * timing.Millisecond
	dueFactor = 4
	// longestStall is how long one write stall keeps the node busy. A flush that takes longer has probably met a disk that hangs.
	longestStall = 10_000 * timing.Millisecond
	// stallLasts is how long a stall counts after it was last seen or reported.
	stallLasts = 2 * notifyEvery
	// stallBody is the body of a notice during a write stall.
	stallBody = "\x01"
)

// Grow gives a step time for more work. If s is nil, the step becomes a large one. durable is the number of its
// partition's latest durable batch.
func (b *Busy) Grow(s *BusyStep, durable *atomic.Uint64, t timing.Time) *BusyStep {
	now := b.view.Time()
	b.mu.Lock()
	defer b.mu.Unlock()
	if s == nil {
		s = &BusyStep{durable: durable, began: now, due: now + dueBase}
		b.steps = append(b.steps, s)
		b.ticker.Need(now)
	}
	s.due = max(s.due, now) + dueFactor*t
	return s
}

// End records that a large step releases its mutex. From now on only a large batch keeps the node busy.
func (b *Busy) End(s *BusyStep, batch uint64) {
	now := b.view.Time()
	b.mu.Lock()
	defer b.mu.Unlock()
	if s.counts(now) {
		b.markLargeLocked(now)
	}
	s.ended, s.batch, s.due = true, batch, min(s.due, now+dueFactor*s.Commit)
}

// Progress makes this node busy for a moment. Long work that no rows measure, such as a script, calls it for as long as it goes on.
// pause is how much longer than a moment the next call may take.
func (b *Busy) Progress(pause timing.Time) {
	if b.view.Alone() {
		return
	}
	now := b.view.Time()
	b.mu.Lock()
	defer b.mu.Unlock()
	b.working = max(b.working, now+progressLasts+pause)
	b.markLargeLocked(now)
	b.ticker.Need(now)
}

// counts reports whether the step makes its node busy.
func (s *BusyStep) counts(now timing.Time) bool { return now-s.began >= busyAfter && now < s.due }

// Tick marks this node as busy while it has a large step or a write stall, and notifies the other members. Only the ticker calls it.
func (b *Busy) Tick(now timing.Time) {
	stall := timing.Time(b.stall())
	// The other nodes take over the work of a sick node, and must not wait for it.
	awaited := stall >= busyAfter && stall < longestStall && !b.view.Peer(b.view.ID).Sickness.Impaired()
	if awaited {
		b.markStalled(b.view.ID, now)
	}
	notify := b.refresh(now, stall, awaited)
	if !notify {
		return
	}
	notice := &wire.Notice{Header: b.view.Header(0), What: local.NoticeBusy}
	notice.Budget = uint32(max(1, b.view.Timeout/timing.Millisecond))
	if awaited {
		notice.Body = []byte(stallBody)
	}
	for _, id := range b.view.Others() {
		b.send(id, notice)
	}
}

// refresh reports whether it is time to notify the other members. awaited says that operations wait for the stall.
func (b *Busy) refresh(now, stall timing.Time, awaited bool) bool {
	stalled := stall >= busyAfter
	b.mu.Lock()
	defer b.mu.Unlock()
	// A large batch can fill the store's write buffer, so that later batches wait although it is durable.
	large := now < b.working || slices.ContainsFunc(b.steps, func(s *BusyStep) bool {
		return s.counts(now) && (!s.ended || s.durable.Load() < s.batch || stalled)
	})
	b.steps = slices.DeleteFunc(b.steps, func(s *BusyStep) bool { return s.ended && now >= s.due })
	if len(b.steps) > 0 || stall > 0 || b.self.Load() {
		b.ticker.Need(now)
	}
	switch {
	case large:
		b.markLargeLocked(now)
	case awaited:
		b.markLocked(b.view.ID, now+b.view.Timeout)
	default:
		if b.self.Load() && b.Until(b.view.ID) <= now {
			b.self.Store(false)
		}
		return false
	}
	if now-b.notified < notifyEvery {
		return false
	}
	b.notified = now
	return true
}

// Receive handles the notice of a busy peer.
func (b *Busy) Receive(from object.NodeID, m *wire.Notice) {
	now := b.view.Time()
	until := now + timing.Time(m.Budget)*timing.Millisecond
	if string(m.Body) == stallBody {
		b.markStalled(from, now)
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.markLocked(from, until)
}

func (b *Busy) markStalled(id object.NodeID, now timing.Time) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.stalls[id] = now + stallLasts
	b.stalled.Store(int64(now + stallLasts))
}

func (b *Busy) markLargeLocked(now timing.Time) {
	b.large = now + b.view.Timeout
	b.markLocked(b.view.ID, b.large)
}

func (b *Busy) markLocked(id object.NodeID, until timing.Time) {
	nodes := b.busyNodes()
	if nodes[id] == nil {
		grown := map[object.NodeID]*atomic.Int64{id: new(atomic.Int64)}
		maps.Copy(grown, nodes)
		b.nodes.Store(&grown)
		nodes = grown
	}
	nodes[id].Store(max(nodes[id].Load(), int64(until)))
	if id == b.view.ID {
		b.self.Store(true)
	}
}

// Self reports whether this node is busy, as of the latest tick or large step.
func (b *Busy) Self() bool { return b.self.Load() }

// AnyStall reports whether a write stall makes any node busy. It takes no lock.
func (b *Busy) AnyStall() bool { return b.view.Time() < timing.Time(b.stalled.Load()) }

// StallAt reports whether a write stall makes a replica of a slot busy.
func (b *Busy) StallAt(slot object.Slot) bool {
	if !b.AnyStall() {
		return false
	}
	now := b.view.Time()
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.ContainsFunc(b.view.Owners(slot), func(id ring.NodeID) bool { return now < b.stalls[object.NodeID(id)] })
}

// Large reports whether large work makes this node busy. Such work explains delays, while a write stall may be the sign of a slow disk.
func (b *Busy) Large() bool {
	now := b.view.Time()
	b.mu.Lock()
	defer b.mu.Unlock()
	return now < b.large
}

func (b *Busy) busyNodes() map[object.NodeID]*atomic.Int64 {
	if nodes := b.nodes.Load(); nodes != nil {
		return *nodes
	}
	return nil
}

// Until returns local.Peer.BusyUntil. It takes no lock.
func (b *Busy) Until(id object.NodeID) timing.Time {
	if until := b.busyNodes()[id]; until != nil {
		return timing.Time(until.Load())
	}
	return 0
}

// AnyWithin reports whether any node is busy, or was busy less than d ago.
func (b *Busy) AnyWithin(d time.Duration) bool {
	since := b.view.Time() - timing.Time(d)
	for _, until := range b.busyNodes() {
		if timing.Time(until.Load()) > since {
			return true
		}
	}
	return false
}
