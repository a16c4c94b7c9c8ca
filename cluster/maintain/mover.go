package maintain

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rondokv/rondo/cluster/dynamo/transfer"
	"github.com/rondokv/rondo/cluster/maintain/bulkload"
	"github.com/rondokv/rondo/cluster/outbox"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/ring/epoch"
	"github.com/rondokv/rondo/cluster/view/ask"
	"github.com/rondokv/rondo/datatype/object"
)

const (
	// moveAtOnce is how many partitions are copied or cleared at a time.
	moveAtOnce = 4
	// movePatience is how long a partition may make no progress before another one gets its turn.
	movePatience = 2 * time.Second
	// moveReport is how often the keeper gets a progress report.
	moveReport = 500 * time.Millisecond
	// moveRest bounds how long the mover sleeps while there is work, since a tick may have ended what a partition waited for.
	moveRest = 20 * time.Millisecond
	// moveLook is how often a node that owns nothing checks whether its hints are gone.
	moveLook = time.Second
)

// Moves is the node's progress in copying and clearing partitions.
type Moves struct {
	Epoch     ring.Epoch // the ring that the work is for
	Copying   bool       // otherwise clearing, if anything is left
	Done      int        // partitions
	Left      int
	BytesDone uint64
	BytesLeft uint64 // estimated from the partitions that are done
	Rows      uint64
	Rate      float64 // bytes a second, recently; 0 during a stall
	// ETA is how long the rest takes at that rate; negative: not known.
	ETA time.Duration

	advanced time.Time // zero while the ring is stable and nothing is left
}

// Idle returns for how long the node has made no progress in a change of the ring. Waiting for the rate limit counts as progress.
func (s Moves) Idle(now time.Time) time.Duration {
	if s.advanced.IsZero() {
		return 0
	}
	return now.Sub(s.advanced)
}

// MoverOptions are the parameters of a Mover.
type MoverOptions struct {
	Self object.NodeID
	Node Node
	// Bandwidth limits the bytes that are copied or cleared. It is shared with other transfers.
	Bandwidth *Bandwidth
	// Report gives the keeper the node's progress. A report that is not taken is repeated. It is nil on a standalone node.
	Report func(epoch.Progress) (taken bool)
	// CatalogSettled reports whether the catalog has moved for an epoch too.
	CatalogSettled func(ring.Epoch) bool
	// Outbox must be empty before the node leaves.
	Outbox *outbox.Outbox
	Load   LoadOptions
	// Background is engine.Store.Background.
	Background func() (yield func())
}

// Mover copies and clears the partitions that move: a few at a time, in the order of their numbers, and no faster than its rate.
// It determines the partitions with work once for each ring.
type Mover struct {
	o       MoverOptions
	wake    signal
	scanned atomic.Bool // work is that of the present ring
	limit   *Bandwidth
	sources loadSources

	// Used by Run only:
	work       work
	startJob   func(*loadJob)
	yield      func()
	meter      meter
	reported   epoch.Progress
	reportedAt time.Time
	advanced   time.Time // the last progress

	mu    sync.Mutex
	moves Moves
}

// work is the Mover's work for one ring.
type work struct {
	epoch   ring.Epoch
	stage   ring.Stage
	loading bool
	owner   bool // the node owns partitions

	copies, clears []int // partitions that wait for their turn. Copies go first, since other nodes wait for them
	active         []*movingPartition
	done           int // partitions
	bytes, rows    uint64
	doneBytes      uint64 // of the partitions that are done

	// The work of closed partitions is left until they open, which causes a rescan.
	closedCopies, closedClears int
}

// noteClosed counts the work that a closed partition may have.
func (w *work) noteClosed(r *ring.Ring, p ring.Partition, self ring.NodeID) {
	switch {
	case slices.Contains(r.Loaders(p), self), slices.Contains(r.Copiers(p), self):
		w.closedCopies++
	case !r.Owns(p, self): // it may have rows or hints
		w.closedClears++
	}
}

// movingPartition is one partition that is being copied or cleared.
type movingPartition struct {
	partition   int
	copy        bool
	bytes, rows uint64
	since       time.Time // of its last progress
	job         *loadJob  // nil unless it is being loaded
}

// NewMover returns a Mover.
func NewMover(o MoverOptions) *Mover {
	m := &Mover{o: o, wake: newSignal(), limit: o.Bandwidth, yield: o.Background()}
	m.sources.o, m.sources.held = &m.o, map[loadID]*bulkload.Source{}
	o.Load.Asks.Handle(ask.Load, m.sources.answer)
	return m
}

// SetRate replaces the rate of the shared Bandwidth, also for the partitions under way.
func (m *Mover) SetRate(rate int64) { m.limit.setRate(time.Now(), rate) }

// Wake tells the Mover that something it waits for may have happened.
func (m *Mover) Wake() { m.wake.send() }

// Rescan makes the Mover check all partitions again, as it must after a change of the ring.
func (m *Mover) Rescan() {
	m.scanned.Store(false)
	m.Wake()
}

// Status returns the node's progress.
func (m *Mover) Status() Moves {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.moves
}

// Run moves partitions until ctx ends.
func (m *Mover) Run(ctx context.Context) {
	t := time.NewTimer(0)
	defer t.Stop()
	var jobs sync.WaitGroup
	defer jobs.Wait()
	m.startJob = func(j *loadJob) { jobs.Go(func() { j.run(ctx, m.Wake) }) }
	defer m.leaveAll()
	for ctx.Err() == nil {
		if !m.scanned.Swap(true) {
			m.scan()
		}
		m.sources.prune()
		wait := m.pass(time.Now())
		if m.report(time.Now()) {
			wait = min(wait, moveReport)
		}
		if wait == 0 {
			continue
		}
		t.Reset(wait)
		select {
		case <-ctx.Done():
		case <-m.wake:
		case <-t.C:
		}
	}
}

// idleMove is how long the Mover sleeps without work; a change wakes it.
const idleMove = time.Hour

// scan determines the work for the present ring.
func (m *Mover) scan() {
	w := &m.work
	m.leaveAll()
	r := m.o.Node.Ring()
	*w = work{epoch: r.Epoch(), stage: r.Stage(), loading: r.Loading()}
	if m.o.Report == nil {
		return
	}
	self := ring.NodeID(m.o.Self)
	for i := range r.Partitions() {
		open := false
		m.o.Node.Lock(i, func(p Partition) {
			open = true
			switch s := p.Core().Transfer(); {
			case s.Role == transfer.Copy && !s.Done:
				w.copies = append(w.copies, i)
			case s.Role == transfer.Copy:
				w.done++
			case s.Role == transfer.Clear:
				w.clears = append(w.clears, i)
			}
		})
		if !open {
			w.noteClosed(r, ring.Partition(i), self)
		}
		w.owner = w.owner || r.Owns(ring.Partition(i), self)
	}
}

// pass steps each partition under way once, and returns how long to wait for the next pass.
func (m *Mover) pass(now time.Time) time.Duration {
	w := &m.work
	m.fill(now)
	if len(w.active) == 0 {
		if w.loading || !w.owner && m.o.Report != nil {
			return moveLook
		}
		return idleMove
	}
	if wait := m.limit.wait(now, forMoves); wait > 0 {
		m.advanced = now
		return min(wait, moveRest)
	}
	blocked := true
	for i := 0; i < len(w.active); i++ {
		l := w.active[i]
		s, moved := m.step(l)
		if s.Bytes > l.bytes || s.Rows > l.rows {
			m.limit.take(now, forMoves, s.Bytes-min(l.bytes, s.Bytes))
			w.bytes += s.Bytes - min(l.bytes, s.Bytes)
			w.rows += s.Rows - min(l.rows, s.Rows)
			l.bytes, l.rows, l.since = s.Bytes, s.Rows, now
		}
		if s.Loads && m.limit.wait(now, forMoves) == 0 {
			m.loadPage(l)
		}
		blocked = blocked && !moved
		switch {
		case s.Role == transfer.None || s.Done:
			w.done++
			w.doneBytes += l.bytes
			m.leave(l)
			w.active = append(w.active[:i], w.active[i+1:]...)
			i--
			blocked = false
		case now.Sub(l.since) > movePatience && len(w.copies)+len(w.clears) > 0 && !l.job.healthy():
			m.later(l)
			w.active = append(w.active[:i], w.active[i+1:]...)
			i--
		}
	}
	if blocked {
		return moveRest
	}
	return 0
}

// fill starts partitions until enough are under way.
func (m *Mover) fill(now time.Time) {
	w := &m.work
	for len(w.active) < moveAtOnce && len(w.copies)+len(w.clears) > 0 {
		from, copying := &w.copies, true
		if len(w.copies) == 0 {
			from, copying = &w.clears, false
		}
		l := &movingPartition{partition: (*from)[0], copy: copying, since: now}
		*from = (*from)[1:]
		m.o.Node.Lock(l.partition, func(p Partition) {
			p.Watch().Moving = true
			s := p.Core().Transfer()
			l.bytes, l.rows = s.Bytes, s.Rows // those of earlier turns are counted already
		})
		w.active = append(w.active, l)
	}
}

func (m *Mover) leaveAll() {
	for _, l := range m.work.active {
		m.leave(l)
	}
}

func (m *Mover) leave(l *movingPartition) {
	if l.job != nil {
		close(l.job.turns)
	}
	m.o.Node.Lock(l.partition, func(p Partition) { p.Watch().Moving = false })
}

// later puts a partition at the end of the queue.
func (m *Mover) later(l *movingPartition) {
	w := &m.work
	m.leave(l)
	if l.copy {
		w.copies = append(w.copies, l.partition)
	} else {
		w.clears = append(w.clears, l.partition)
	}
}

// step copies or clears the next piece of a partition, unless the partition waits for something.
func (m *Mover) step(l *movingPartition) (s transfer.Status, moved bool) {
	m.o.Node.Lock(l.partition, func(p Partition) {
		if s = p.Core().Transfer(); s.Role != transfer.None && !s.Done && !s.Busy {
			p.Move()
			s, moved = p.Core().Transfer(), true
		}
	})
	if moved {
		m.yield() // the wait for the previous answer counts as work, so the links' readers get a rest too
	}
	return s, moved
}

// loadPage lets a partition's job load its next page.
func (m *Mover) loadPage(l *movingPartition) {
	if l.job == nil {
		l.job = &loadJob{LoadStore: m.o.Load.Store, o: &m.o, partition: l.partition, turns: make(chan int, 1)}
		m.startJob(l.job)
	}
	l.job.turn(m.limit.currentRate())
}

// loadsDurable makes the loads durable before they are reported. After a power cut, an unfinished load would be deleted.
func (m *Mover) loadsDurable() bool {
	return !m.work.loading || m.work.done == 0 || m.reported.Copied == m.work.epoch || m.o.Load.Store.Sync() == nil
}

// report reports progress at intervals, and when all is done. It returns whether another report is due later.
func (m *Mover) report(now time.Time) (more bool) {
	w := &m.work
	left := len(w.copies) + len(w.clears) + len(w.active) + w.closedCopies
	if !w.owner { // an owner stays in the ring, so it can hand over later
		left += w.closedClears
	}
	copying := len(w.copies)+w.closedCopies > 0 || slices.ContainsFunc(w.active, func(l *movingPartition) bool { return l.copy })
	s := Moves{Epoch: w.epoch, Copying: copying, Done: w.done, Left: left, BytesDone: w.bytes, Rows: w.rows, ETA: -1}
	if w.done > 0 {
		s.BytesLeft = w.doneBytes / uint64(w.done) * uint64(left)
	}
	s.Rate = m.meter.read(now, w.bytes)
	switch {
	case left == 0: // this is the last report, so it must not leave a rate behind
		s.ETA, s.Rate = 0, 0
	case len(w.copies)+len(w.clears)+len(w.active) == 0: // no report follows until a closed partition opens
		s.Rate = 0
	case s.Rate > 0 && s.BytesLeft > 0:
		s.ETA = time.Duration(float64(s.BytesLeft) / s.Rate * float64(time.Second))
	}
	if was := m.Status(); s.Epoch != was.Epoch || s.Left != was.Left || s.Rows > was.Rows || s.BytesDone > was.BytesDone {
		m.advanced = now
	}
	if left > 0 || w.stage != ring.Stable {
		s.advanced = m.advanced
	}
	m.mu.Lock()
	m.moves = s
	m.mu.Unlock()
	if m.o.Report == nil {
		return false
	}
	p := epoch.Progress{Epoch: w.epoch, PartitionsDone: uint32(s.Done), PartitionsLeft: uint32(s.Left), BytesDone: s.BytesDone, BytesLeft: s.BytesLeft, Copied: m.reported.Copied}
	settled := m.o.CatalogSettled(w.epoch)
	if w.stage == ring.Copying && !copying && settled && m.loadsDurable() {
		p.Copied = w.epoch
	}
	if !w.owner && left == 0 && settled && (m.reported.Empty == w.epoch || m.o.Outbox.Empty() && m.keepsNoHints()) {
		p.Empty = w.epoch
	}
	if p != m.reported && (p.News(m.reported) || now.Sub(m.reportedAt) >= moveReport) && m.o.Report(p) {
		m.reportedAt, m.reported = now, p
	}
	return p != m.reported
}

// keepsNoHints reports whether no partition keeps hints.
func (m *Mover) keepsNoHints() bool {
	none := true
	for i := 0; none && i < m.o.Node.Ring().Partitions(); i++ {
		m.o.Node.Lock(i, func(p Partition) { none = len(p.Core().Hinted()) == 0 })
	}
	return none
}
