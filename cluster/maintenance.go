package cluster

import (
	"context"
	"log/slog"
	"time"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/cluster/keyspace"
	"github.com/rondokv/rondo/cluster/maintain"
	"github.com/rondokv/rondo/cluster/readahead"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/rows/journal"
	"github.com/rondokv/rondo/cluster/view"
	"github.com/rondokv/rondo/cluster/view/ask"
	"github.com/rondokv/rondo/datatype/object"
)

// Mover returns the part of the node that copies and clears the partitions that move.
func (n *Node) Mover() *maintain.Mover { return n.mover }

// Repairer returns the node's repair scheduler.
func (n *Node) Repairer() *maintain.Repairer { return n.repairer }

// Scrubber returns the part of the node that looks for damaged rows.
func (n *Node) Scrubber() *maintain.Scrubber { return n.scrubber }

// openMaintenance makes the mover, the repair scheduler, its auditor and the scrubber. Opening a partition may already call them.
func (n *Node) openMaintenance(o *Options) {
	n.bandwidth = maintain.NewBandwidth(o.TransferRate)
	node := maintainedNode{view: n.view, partitions: n.partitions, warmer: n.warmer, log: n.log}
	mover := maintain.MoverOptions{
		Self: n.id, Node: node, Bandwidth: n.bandwidth, CatalogSettled: func(e ring.Epoch) bool { return n.catalog.Settled(e) },
		Outbox:     n.outbox,
		Background: n.store.Background,
		Load: maintain.LoadOptions{
			Store: n.store, NewTable: o.Engine.NewTable, AwaitDurable: node.awaitDurable, Counting: node.counting, Clock: n.clock, Asks: n.asks, Logger: n.log,
		},
	}
	if !o.standalone {
		mover.Report = o.Keeper.Progress
	}
	n.mover = maintain.NewMover(mover)
	n.repairer = maintain.NewRepairer(maintain.RepairOptions{
		Self: n.id, Node: node, Asks: n.asks, Clock: n.clock, Logger: n.log, Sync: n.store.Sync, BeforeMove: node.fetchPurged,
		Interval: o.RepairInterval, Bandwidth: n.bandwidth, Cache: o.Rules.HasCache, Disks: o.Disks,
		Background: n.store.Background,
	})
	configured, interval := o.ScrubRate, o.ScrubInterval
	rate := func() int64 { return scrubRate(configured, interval, n.counts.Bytes()) }
	journals := journalSizer{store: n.store, partitions: n.partitions, counts: &n.counts}
	checkCounts := func(ctx context.Context, partition int, pace func(int)) (int, error) { // the counter is made later
		return n.counter.Check(ctx, partition, pace)
	}
	maintain.NewAuditor(maintain.AuditOptions{
		Repairer: n.repairer, Interval: interval, Rate: rate, CheckCounts: checkCounts, JournalOutgrown: journals.outgrown,
		Tier: o.Tier, NowMillis: n.NowMillis,
	})
	n.scrubber = maintain.NewScrubber(maintain.ScrubOptions{
		Self: n.id, Node: node, Files: n.store, Asks: n.asks, Logger: n.log,
		Interval: interval, Rate: rate, Heal: n.healer.heal, Lost: n.healer.partitionsLost,
		Rows: n.store, Tier: o.Tier, AcceptDataLoss: o.AcceptDataLoss, Resumable: o.Engine,
	})
}

// maintainedNode implements maintain.Node.
type maintainedNode struct {
	view       *view.View
	partitions partitionTable
	warmer     *readahead.Warmer
	log        *slog.Logger
}

func (m maintainedNode) Ring() *ring.Ring { return m.view.Ring() }
func (m maintainedNode) IsPrimary(partition int) bool {
	return m.view.IsPrimary(m.partitions.firstSlot(partition))
}
func (m maintainedNode) Reachable(id object.NodeID) bool { return m.view.Reachable(id) }

func (m maintainedNode) OutOfSync() (partitions []int) {
	m.partitions.eachLocked(func(p *partition) {
		if len(p.core.OutOfSync()) > 0 {
			partitions = append(partitions, p.number)
		}
	})
	return partitions
}

func (m maintainedNode) Lock(partition int, fn func(maintain.Partition)) {
	p := &m.partitions[partition]
	if !p.open.Load() {
		return
	}
	if m.warmer.Tiered() {
		m.readAhead(p)
	}
	locked := lockedPartition{p: p}
	p.mu.Lock()
	fn(&locked)
	p.mu.Unlock()
	if err := settleAll(locked.batches); err != nil {
		m.log.Error("rows that were moved, repaired or purged are not durable", "partition", partition, "error", err)
	}
}

// readAhead downloads the rows that a comparison hashes next, so that the partition is not locked meanwhile.
func (m maintainedNode) readAhead(p *partition) {
	p.mu.Lock()
	span, due := p.core.Audit.NextRows()
	keys := p.core.Audit.NextKeys()
	p.mu.Unlock()
	if due {
		m.warmer.WaitForSpan(span)
	}
	if len(keys) > 0 && m.warmer.Cold() {
		rows := m.warmer.Rows()
		rows.AddRepaired(keys, false)
		m.warmer.Wait(rows)
	}
}

// fetchPurged downloads the rows that a purge removes next. It is no part of readAhead, because a status request must not wait for it.
func (m maintainedNode) fetchPurged(partition int) {
	p := &m.partitions[partition]
	if !m.warmer.Tiered() || !p.open.Load() {
		return
	}
	p.mu.Lock()
	keys := p.core.Audit.NextPurged()
	p.mu.Unlock()
	m.warmer.WaitForKeys(keys)
	p.mu.Lock()
	keys = p.core.Audit.NextDrops(keys)
	p.mu.Unlock()
	m.warmer.WaitForDrops(keys)
}

func (m maintainedNode) awaitDurable(partition int) error {
	p := &m.partitions[partition]
	p.mu.Lock()
	batch := p.core.Applied()
	p.mu.Unlock()
	return p.await(batch, m.view.Time()+timing.Time(ask.Timeout))
}

func (m maintainedNode) counting(partition int) bool {
	p := &m.partitions[partition]
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.inventory.Counting()
}

// lockedPartition implements maintain.Partition.
type lockedPartition struct {
	p       *partition
	batches []stored
}

func (l *lockedPartition) Core() *dynamo.Partition { return l.p.core }
func (l *lockedPartition) Watch() *maintain.Watch  { return &l.p.watch }

func (l *lockedPartition) Step(fn func(now timing.Time)) {
	p := l.p
	l.batches = p.stepLocked(p.node.Time(), l.batches, fn)
	p.scheduleRepairLocked() // readyLocked leaves that out on a standalone node
}

func (l *lockedPartition) Move() {
	p := l.p
	l.Step(func(now timing.Time) {
		p.left = p.core.Transfer().Left
		p.core.Move(now)
		p.left = false
	})
}

const (
	// minScrubRate is the least automatic rate, in bytes a second.
	minScrubRate = 8 << 20
	// scrubHeadroom is how many times the automatic rate could read the data in one interval. Stored rows are larger than their counted size.
	scrubHeadroom = 4
	// defaultScrubInterval is the basis of the automatic rate when scrubs run only on request.
	defaultScrubInterval = 7 * 24 * time.Hour
	// minJournalLimit is the size up to which a journal is never dropped.
	minJournalLimit = 256 << 10
)

// scrubRate returns the limit in bytes a second for scrubs and audits, given the Options and the size of the node's data.
func scrubRate(configured int64, interval time.Duration, dataBytes int64) int64 {
	if configured >= 0 {
		return configured
	}
	if interval <= 0 {
		interval = defaultScrubInterval
	}
	return max(minScrubRate, int64(scrubHeadroom*float64(dataBytes)/interval.Seconds()))
}

// journalSizer measures a partition's journal without the partition's mutex.
type journalSizer struct {
	store      Store
	partitions partitionTable
	counts     *keyspace.Counts
}

// outgrown is maintain.AuditOptions.JournalOutgrown. An unreadable journal is left to the scrub.
func (j journalSizer) outgrown(ctx context.Context, partition int) bool {
	first, left := j.partitions.firstSlot(partition), int64(minJournalLimit)
	for i := range object.Slot(j.partitions.slots()) {
		for db := range uint8(j.counts.Databases()) {
			left += j.counts.In(first+i, db).Bytes
		}
	}
	changes, yield, entries := journal.Of(first).Span(journal.Changes), j.store.Background(), 0
	err := j.store.Scan(changes.Lo, changes.Hi, func(key, row []byte) bool {
		left -= int64(len(key) + len(row))
		entries++
		if entries%512 == 0 {
			yield()
		}
		return left >= 0 && ctx.Err() == nil
	})
	return err == nil && left < 0
}
