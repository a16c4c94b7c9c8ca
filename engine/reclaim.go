package engine

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/rondokv/rondo/engine/internal/damage"
	"github.com/rondokv/rondo/engine/internal/layout"
	"github.com/rondokv/rondo/engine/internal/writebuffer"
	"github.com/rondokv/rondo/engine/object"
)

const (
	// reclaimTick is how often the reclaimer looks whether its pause has ended.
	reclaimTick = time.Second
	// reclaimBackoff is how many times as long the pause is after an error.
	reclaimBackoff = 6
	// reclaimLeast is the size of the smallest range that is worth a compaction, unless a memtable is smaller.
	reclaimLeast = 8 << 20
	// reclaimIdle is the pause between two rounds while writes have killed too little for a compaction.
	reclaimIdle = 10 * time.Minute
	// remoteIdle is the same pause for the tables in the storage tier.
	remoteIdle = 24 * time.Hour
	// usualDeadShare is the share of dead bytes from which a local range is compacted, unless the disk is full.
	usualDeadShare = 1.0 / 2
	// overallDeadShare is the share of dead bytes in all ranges together above which the deadest ranges are compacted. Evenly spread
	// overwrites would otherwise fill the first lower level, which can be as large as the data.
	overallDeadShare = 1.0 / 5
	// remoteDeadShare replaces usualDeadShare for a range in the storage tier. A compaction then downloads 1.2 bytes for each byte that it frees.
	remoteDeadShare = 5.0 / 6
	// busyShare: a store that writes more than this share of its size between two rounds is left to Pebble, which soon rewrites all of it.
	busyShare = 1.0 / 16
)

// effort is how hard the reclaimer works.
type effort struct {
	interval   time.Duration // the shortest pause between two rounds
	surveyRate int64         // lengthens the pause, so that surveys read fewer bytes a second than this
	deadShare  float64       // from which a range is compacted
	piece      int64         // about how many bytes are compacted at once. Pebble's own compactions run in between
}

// effort returns the effort that the disk needs. A full disk is worth a compaction for one dead sample, and has space only for small pieces.
func (r *reclaimer) effort() effort {
	switch d := (Disk{r.disk, r.db}); {
	case d.Full():
		return effort{interval: time.Second, surveyRate: 64 << 20, deadShare: 1.0 / maxSamples, piece: tableL0}
	case d.Shrinking():
		return effort{surveyRate: 256 << 20, deadShare: 1.0 / 16, piece: tableMax}
	case r.disk.space.now() == tight:
		return effort{interval: 250 * time.Millisecond, surveyRate: 256 << 20, deadShare: 1.0 / 6, piece: tableMax}
	case d.RecentlyFull():
		return effort{interval: 2 * time.Second, surveyRate: 32 << 20, deadShare: 1.0 / 8, piece: tableL0}
	case r.disk.space.now() == watched:
		return effort{interval: 2 * time.Second, surveyRate: 32 << 20, deadShare: usualDeadShare, piece: tableMax}
	}
	return effort{interval: 10 * time.Second, surveyRate: 8 << 20, deadShare: usualDeadShare, piece: tableMax}
}

// pause returns the pause after a round whose survey has read cost bytes.
func (e effort) pause(cost int64, failed bool) time.Duration {
	if failed {
		e.interval *= reclaimBackoff
	}
	return e.interval + time.Duration(cost/e.surveyRate)*time.Second
}

// reclaimer compacts the ranges of keys that have many dead rows. Pebble compacts when writes fill a level, so deleted rows would keep their disk
// space while little is written.
type reclaimer struct {
	db     *pebble.DB
	tables *layout.Tables
	buffer *writebuffer.Buffer
	disk   *diskGauge
	pacer  *pacing
	least  int64 // see reclaimLeast
	cache  bool  // the store spends disk space to save writes; see shape

	emptied  <-chan struct{}
	written  func() int64 // bytes since the start
	dead     func() int64 // see deadBytes
	flush    func(layout.StripeSet) error
	canWrite func() error
	yield    func()
	complain func(string)

	seen     int64         // written, at the last call of due
	surveyed int64         // written, before the last complete round
	deadThen int64         // dead, before that round
	ended    time.Time     // of that round, or the start
	share    float64       // the deadShare of that round
	snapshot pebble.SeqNum // the oldest, at the last call of due

	// deadThen and ended, of the last complete round that has read remote tables:
	remoteDead  int64
	remoteEnded time.Time
}

func (s *Store) newReclaimer() *reclaimer {
	return &reclaimer{
		db: s.db, tables: &s.tables, buffer: s.buffer, disk: s.disk, pacer: s.pacer, least: min(reclaimLeast, s.opts.MemTableBytes),
		emptied: s.emptied, written: s.stats.bytesIn.Load, flush: s.flush, canWrite: s.canFlush, yield: s.Background(), complain: s.complain,
		cache: s.opts.CacheBytes > 0, dead: s.stats.dead.total.Load, surveyed: -1, ended: time.Now(),
	}
}

// run does the rounds until ctx ends.
func (r *reclaimer) run(ctx context.Context) {
	var cost int64
	var err error
	for last, wait := time.Now(), reclaimTick; ; {
		select {
		case <-ctx.Done():
			return
		case <-r.emptied:
			last, wait, r.seen = time.Time{}, 2*dropDelay, r.written() // Pebble first removes the tables below level 0, without reading them
			continue
		case <-time.After(wait):
		}
		if wait = reclaimTick; r.disk.space.now() != noPressure {
			wait /= 8
		}
		shrinking := r.disk.space.shrinking.Load()
		if !shrinking && time.Since(last) < r.effort().pause(cost, err != nil) {
			continue
		}
		cost, err = 0, nil
		due := r.due()
		if due || shrinking {
			cost, err = r.round(ctx)
		}
		if shrinking {
			r.disk.space.shrinking.Store(false)
		}
		if err != nil && ctx.Err() == nil {
			r.complain("free the disk space of deleted rows: " + damage.OneLine(err))
		}
		last = time.Now()
	}
}

// due reports whether a round can be of use now. A compaction must keep the rows that an old snapshot shows.
func (r *reclaimer) due() bool {
	before := r.seen
	r.seen = r.written()
	if r.seen == r.surveyed && r.share <= r.effort().deadShare || r.tables.Usable() != nil {
		return false
	}
	m := r.db.Metrics()
	if r.dead()-r.deadThen < r.enough(m.Total().TablesSize) && time.Since(r.ended) < reclaimIdle && !(Disk{gauge: r.disk}).RecentlyFull() {
		return false
	}
	pinned := m.Snapshots.Count > 0 && m.Snapshots.EarliestSeqNum == r.snapshot
	r.snapshot = m.Snapshots.EarliestSeqNum
	return !pinned && (r.disk.full.Load() || r.disk.space.now() != noPressure || float64(r.seen-before) <= busyShare*float64(m.Total().TablesSize))
}

// enough returns how many dead bytes are worth a survey: half of a range, in a large store.
func (r *reclaimer) enough(tableBytes int64) int64 {
	return max(r.least, tableBytes/(2*maxSamples/rangeSamples))
}

// downloads reports whether the compaction of a span would read the tier.
func (r *reclaimer) downloads(span object.Span, tables []layout.Table) bool {
	return slices.ContainsFunc(tables, func(t layout.Table) bool {
		return bytes.Compare(t.First, span.Hi) <= 0 && bytes.Compare(span.Lo, t.Last) <= 0 && r.tables.Remote(t.Name)
	})
}

// round surveys the tables and compacts the dead ranges. It returns the bytes that the survey has read, and the first error.
func (r *reclaimer) round(ctx context.Context) (cost int64, err error) {
	written, killed, e := r.written(), r.dead(), r.effort()
	tables, err := r.tables.List()
	if err != nil {
		return 0, err
	}
	var size int64
	for _, t := range tables {
		size += t.Size
	}
	down := r.tables.TierDown()
	v := survey{tables: r.tables, buffer: r.buffer, yield: r.yield}
	v.remote = !down && (killed-r.remoteDead >= r.enough(size) || time.Since(r.remoteEnded) >= remoteIdle)
	failed := v.take(ctx, tables, max(size/maxSamples, r.least/rangeSamples))
	if failed == nil && ctx.Err() == nil {
		r.disk.space.liveBytes.Store(int64(v.liveShare() * float64(size)))
	}
	ranges := slices.DeleteFunc(v.ranges(), func(d deadRange) bool {
		return (down || 1-d.liveShare < remoteDeadShare) && r.downloads(d.Span, tables)
	})
	slices.SortStableFunc(ranges, func(a, b deadRange) int { return cmp.Compare(a.liveShare, b.liveShare) }) // the first make space for the rest
	excess := 0
	if !r.cache && r.disk.space.now() == noPressure {
		excess = excessRanges(ranges)
	}
	if few := slices.IndexFunc(ranges, func(d deadRange) bool { return 1-d.liveShare < e.deadShare }); few >= 0 {
		ranges = ranges[:max(few, excess)]
	}
	var buffered layout.StripeSet
	for _, dead := range ranges {
		buffered |= layout.StripesOf(dead.Lo, dead.Hi)
	}
	if buffered != 0 {
		err = r.flush(buffered) // a compaction sees only the deletions that are in tables
	}
	if err != nil {
		return v.cost, err
	}
	for i, dead := range ranges {
		for _, piece := range splitAtTables(dead.Span, tables, e.piece) {
			if i >= excess && 1-dead.liveShare < r.effort().deadShare {
				return v.cost, failed // the disk has space again
			}
			failed = cmp.Or(failed, r.compact(ctx, piece, dead.liveShare))
		}
	}
	if failed == nil && v.remote {
		r.remoteDead, r.remoteEnded = killed, time.Now()
	}
	if failed == nil && !down {
		r.surveyed, r.share, r.deadThen, r.ended = written, e.deadShare, killed, time.Now()
	}
	return v.cost, failed
}

// excessRanges returns how many of the first ranges must be compacted to reach overallDeadShare. The ranges have about equal sizes.
func excessRanges(ranges []deadRange) (n int) {
	var live, dead float64
	for _, r := range ranges {
		live, dead = live+r.liveShare, dead+1-r.liveShare
	}
	for ; n < len(ranges) && dead > overallDeadShare*(live+dead); n++ {
		dead -= 1 - ranges[n].liveShare
	}
	return n
}

// compact rewrites a span without its dead rows, if the disk has space for a copy of the live rows.
func (r *reclaimer) compact(ctx context.Context, span object.Span, liveShare float64) error {
	if err := cmp.Or(ctx.Err(), r.tables.Usable(), r.canWrite()); err != nil {
		return err
	}
	size, err := r.db.EstimateDiskUsage(span.Lo, span.Hi)
	if err != nil {
		return err
	}
	r.disk.check()
	if live := int64(liveShare * float64(size)); !r.disk.fits(live) {
		return fmt.Errorf("%w: a compaction needs %d MiB", ErrDiskFull, live>>20+1)
	}
	r.pacer.reclaiming.Store(true)
	defer r.pacer.reclaiming.Store(false)
	return r.db.Compact(ctx, span.Lo, span.Hi, false)
}

// splitAtTables cuts a span into pieces of about so many bytes.
func splitAtTables(span object.Span, tables []layout.Table, piece int64) (pieces []object.Span) {
	inside := slices.DeleteFunc(slices.Clone(tables), func(t layout.Table) bool { return !span.Has(t.Last) })
	slices.SortFunc(inside, func(a, b layout.Table) int { return bytes.Compare(a.Last, b.Last) })
	var size int64
	for _, t := range inside {
		size += t.Size
		if size >= piece && !bytes.Equal(span.Lo, t.Last) {
			pieces = append(pieces, object.Span{Lo: span.Lo, Hi: t.Last})
			span.Lo, size = t.Last, 0
		}
	}
	return append(pieces, span)
}
