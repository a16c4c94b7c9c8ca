package compaction

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"math/bits"
	"math/rand/v2"
	"os"
	"slices"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/engine/damage"
	"github.com/rondokv/rondo/engine/layout"
	"github.com/rondokv/rondo/engine/rowbuffer"
	"github.com/rondokv/rondo/engine/writebuffer"
)

// DropDelay is how long the removal of a range may stay in a memtable. It frees disk space only once it is in a table, and the memtable of
// an idle node would never fill.
const DropDelay = time.Second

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

// Disk is the free space of a store, as a Reclaimer needs it. No method waits for a write.
type Disk interface {
	Full() bool
	RecentlyFull() bool
	// CheckRoom asks the file system, and fails if a compaction may not write so many bytes.
	CheckRoom(bytes int64) error
}

// ReclaimOptions is what a Reclaimer works with.
type ReclaimOptions struct {
	Manual
	Buffer *writebuffer.Buffer
	Disk   Disk
	Space  *Space
	Dead   *DeadBytes
	Pacer  *Pacer

	MemTableBytes int64
	Cache         bool // the store spends disk space to save writes; see Shape

	Emptied <-chan struct{} // receives when all data rows were dropped
	Written func() int64    // bytes since the start
	Flush   func(layout.StripeSet) error
}

// Reclaimer compacts the ranges of keys that have many dead rows. Pebble compacts when writes fill a level, so deleted rows would keep their
// disk space while little is written. One goroutine uses it.
type Reclaimer struct {
	ReclaimOptions
	least int64 // see reclaimLeast
	yield func()

	seen     int64         // Written, at the last call of Due
	sampled  int64         // Written, before the last complete round
	deadThen int64         // the dead bytes before that round
	ended    time.Time     // of that round, or the start
	share    float64       // the deadShare of that round
	snapshot pebble.SeqNum // the oldest, at the last call of Due

	// deadThen and ended, of the last complete round that has read remote tables:
	remoteDead  int64
	remoteEnded time.Time
}

// NewReclaimer returns a Reclaimer that has done no round yet.
func NewReclaimer(o ReclaimOptions) *Reclaimer {
	return &Reclaimer{ReclaimOptions: o, least: min(reclaimLeast, o.MemTableBytes), yield: o.Pacer.Background(), sampled: -1, ended: time.Now()}
}

// effort is how hard the reclaimer works.
type effort struct {
	interval   time.Duration // the shortest pause between two rounds
	sampleRate int64         // lengthens the pause, so that sampling reads fewer bytes a second than this
	deadShare  float64       // from which a range is compacted
	piece      int64         // about how many bytes are compacted at once. Pebble's own compactions run in between
}

// effort returns the effort that the disk needs. A full disk is worth a compaction for one dead sample, and has space only for small pieces.
func (r *Reclaimer) effort() effort {
	switch {
	case r.Disk.Full():
		return effort{interval: time.Second, sampleRate: 64 << 20, deadShare: 1.0 / maxSamples, piece: tableL0}
	case r.Space.Shrinking.Load():
		return effort{sampleRate: 256 << 20, deadShare: 1.0 / 16, piece: TableMax}
	case r.Space.Now() == Tight:
		return effort{interval: 250 * time.Millisecond, sampleRate: 256 << 20, deadShare: 1.0 / 6, piece: TableMax}
	case r.Disk.RecentlyFull():
		return effort{interval: 2 * time.Second, sampleRate: 32 << 20, deadShare: 1.0 / 8, piece: tableL0}
	case r.Space.Now() == Watched:
		return effort{interval: 2 * time.Second, sampleRate: 32 << 20, deadShare: usualDeadShare, piece: TableMax}
	}
	return effort{interval: 10 * time.Second, sampleRate: 2 << 20, deadShare: usualDeadShare, piece: TableMax}
}

// pause returns the pause after a round whose sampling has read cost bytes.
func (e effort) pause(cost int64, failed bool) time.Duration {
	if failed {
		e.interval *= reclaimBackoff
	}
	return e.interval + time.Duration(cost/e.sampleRate)*time.Second
}

// Run does the rounds until ctx ends.
func (r *Reclaimer) Run(ctx context.Context) {
	var cost int64
	var err error
	for last, wait := time.Now(), reclaimTick; ; {
		select {
		case <-ctx.Done():
			return
		case <-r.Emptied:
			last, wait, r.seen = time.Time{}, 2*DropDelay, r.Written() // Pebble first removes the tables below level 0, without reading them
			continue
		case <-time.After(wait):
		}
		if wait = reclaimTick; r.Space.Now() != NoPressure {
			wait /= 8
		}
		shrinking := r.Space.Shrinking.Load()
		if !shrinking && time.Since(last) < r.effort().pause(cost, err != nil) {
			continue
		}
		cost, err = 0, nil
		due := r.Due()
		if due || shrinking {
			cost, err = r.Round(ctx)
		}
		if shrinking {
			r.Space.Shrinking.Store(false)
		}
		if err != nil && ctx.Err() == nil {
			r.Complain("free the disk space of deleted rows: " + damage.OneLine(err))
		}
		last = time.Now()
	}
}

// Due reports whether a round can be of use now. A compaction must keep the rows that an old snapshot shows.
func (r *Reclaimer) Due() bool {
	before := r.seen
	r.seen = r.Written()
	if r.seen == r.sampled && r.share <= r.effort().deadShare || r.Tables.Usable() != nil {
		return false
	}
	m := r.Tables.DB.Metrics()
	if r.Dead.total.Load()-r.deadThen < r.enough(m.Total().TablesSize) && time.Since(r.ended) < reclaimIdle && !r.Disk.RecentlyFull() {
		return false
	}
	pinned := m.Snapshots.Count > 0 && m.Snapshots.EarliestSeqNum == r.snapshot
	r.snapshot = m.Snapshots.EarliestSeqNum
	return !pinned && (r.Disk.Full() || r.Space.Now() != NoPressure || float64(r.seen-before) <= busyShare*float64(m.Total().TablesSize))
}

// enough returns how many dead bytes are worth a round: half of a range, in a large store.
func (r *Reclaimer) enough(tableBytes int64) int64 {
	return max(r.least, tableBytes/(2*maxSamples/rangeSamples))
}

// downloads reports whether the compaction of a span would read the tier.
func (r *Reclaimer) downloads(span object.Span, tables []layout.Table) bool {
	return slices.ContainsFunc(tables, func(t layout.Table) bool {
		return bytes.Compare(t.First, span.Hi) <= 0 && bytes.Compare(span.Lo, t.Last) <= 0 && r.Tables.Remote(t.Name)
	})
}

// Round samples the tables and compacts the dead ranges. It returns the bytes that the sampling has read, and the first error.
func (r *Reclaimer) Round(ctx context.Context) (cost int64, err error) {
	written, killed, e := r.Written(), r.Dead.total.Load(), r.effort()
	tables, err := r.Tables.List()
	if err != nil {
		return 0, err
	}
	var size int64
	for _, t := range tables {
		size += t.Size
	}
	down := r.Tables.TierDown()
	v := sampler{tables: r.Tables, buffer: r.Buffer, yield: r.yield}
	v.remote = !down && (killed-r.remoteDead >= r.enough(size) || time.Since(r.remoteEnded) >= remoteIdle)
	failed := v.take(ctx, tables, max(size/maxSamples, r.least/rangeSamples))
	if failed == nil && ctx.Err() == nil {
		r.Space.LiveBytes.Store(int64(v.liveShare() * float64(size)))
	}
	ranges := slices.DeleteFunc(v.ranges(), func(d deadRange) bool {
		return (down || 1-d.liveShare < remoteDeadShare) && r.downloads(d.Span, tables)
	})
	slices.SortStableFunc(ranges, func(a, b deadRange) int { return cmp.Compare(a.liveShare, b.liveShare) }) // the first make space for the rest
	excess := 0
	if !r.Cache && r.Space.Now() == NoPressure {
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
		err = r.Flush(buffered) // a compaction sees only the deletions that are in tables
	}
	if err != nil {
		return v.cost, err
	}
	for i, dead := range ranges {
		for _, piece := range splitAtTables(dead.Span, tables, e.piece) {
			if i >= excess && 1-dead.liveShare < r.effort().deadShare {
				return v.cost, failed // the disk has space again
			}
			failed = cmp.Or(failed, r.Compact(ctx, piece, dead.liveShare))
		}
	}
	if failed == nil && v.remote {
		r.remoteDead, r.remoteEnded = killed, time.Now()
	}
	if failed == nil && !down {
		r.sampled, r.share, r.deadThen, r.ended = written, e.deadShare, killed, time.Now()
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

// Compact rewrites a span without its dead rows, if the disk has space for a copy of the live rows.
func (r *Reclaimer) Compact(ctx context.Context, span object.Span, liveShare float64) error {
	if err := cmp.Or(ctx.Err(), r.Tables.Usable(), r.CanFlush()); err != nil {
		return err
	}
	size, err := r.Tables.DB.EstimateDiskUsage(span.Lo, span.Hi)
	if err != nil {
		return err
	}
	if err := r.Disk.CheckRoom(int64(liveShare * float64(size))); err != nil {
		return err
	}
	r.Pacer.reclaiming.Store(true)
	defer r.Pacer.reclaiming.Store(false)
	return r.Tables.DB.Compact(ctx, span.Lo, span.Hi, false)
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

const (
	// maxSamples limits the rows that one round reads, whatever the size of the store.
	maxSamples = 512
	// rangeSamples is how many neighbouring samples decide about a range of keys.
	rangeSamples = 32
	// tableCost is what the index of a table counts as, in bytes read.
	tableCost = 1 << 20
)

// sampler estimates where the tables hold dead rows, which were deleted or overwritten. Pebble's own estimate misses deletions that are still
// in the write buffer, and small rows that replace large rows, as tombstones do in a cluster.
type sampler struct {
	tables *layout.Tables
	buffer *writebuffer.Buffer
	yield  func()
	remote bool // tables in the tier are read too. Otherwise their rows count as live

	samples []sample
	cost    int64 // bytes read
}

// sample stands for the same number of the tables' bytes as every other sample of its round.
type sample struct {
	key  []byte
	dead bool
}

// deadRange is a range of keys with the share of its bytes that is not dead.
type deadRange struct {
	object.Span
	liveShare float64
}

// take samples one row in every step bytes of the tables. It skips tables that cannot be read, and returns the last such error.
// With a tier, successive rounds sample the same rows of a table, so that the tier's cache has them.
func (v *sampler) take(ctx context.Context, tables []layout.Table, step int64) (failed error) {
	tiered := v.tables.Tier != nil
	if tiered {
		step = 1 << bits.Len64(uint64(step-1))
	}
	next := step / 2
	for _, t := range tables {
		if tiered {
			next = int64(rand.NewPCG(t.Number, 0).Uint64() % uint64(step))
		}
		var positions []float64
		for ; next < t.Size; next += step {
			positions = append(positions, float64(next)/float64(t.Size))
		}
		next -= t.Size
		if len(positions) == 0 || ctx.Err() != nil {
			continue
		}
		if !v.remote && v.tables.Remote(t.Name) {
			v.samples = append(v.samples, slices.Repeat([]sample{{key: t.Last}}, len(positions))...)
			continue
		}
		v.yield()
		v.cost += tableCost
		f, err := damage.OpenTable(v.tables.FS, t.Name, v.tables.Options)
		if err == nil {
			err = f.Sample(positions, v.add)
			f.Close()
		}
		if err != nil && !errors.Is(err, os.ErrNotExist) { // a compaction may have replaced it
			failed = err
		}
	}
	return failed
}

func (v *sampler) add(w object.Write) error {
	v.yield()
	v.cost += int64(layout.BlockSize + len(w.Row))
	dead, err := v.isDead(w)
	if err == nil {
		v.samples = append(v.samples, sample{w.Key, dead})
	}
	return err
}

// isDead reports whether a row of a table differs from the present row of its key.
func (v *sampler) isDead(w object.Write) (bool, error) {
	if layout.IsBuffered(w.Key) {
		if row, found := v.buffer.Get(nil, w.Key); found != rowbuffer.Unknown {
			return row == nil || !bytes.Equal(row, w.Row), nil
		}
	}
	row, closer, err := v.tables.DB.Get(w.Key)
	if errors.Is(err, pebble.ErrNotFound) {
		return true, nil
	}
	if err != nil {
		return false, err
	}
	dead := !bytes.Equal(row, w.Row)
	return dead, closer.Close()
}

// liveShare returns the share of the tables' bytes that is not dead; 0 without a sample.
func (v *sampler) liveShare() float64 {
	live := 0
	for _, s := range v.samples {
		if !s.dead {
			live++
		}
	}
	return float64(live) / float64(max(1, len(v.samples)))
}

// ranges divides all keys into ranges of rangeSamples samples or more, in ascending order.
func (v *sampler) ranges() (ranges []deadRange) {
	slices.SortFunc(v.samples, func(a, b sample) int { return bytes.Compare(a.key, b.key) })
	lo, all, live := []byte{0}, 0, 0
	for i, s := range v.samples {
		all++
		if !s.dead {
			live++
		}
		hi, rest := []byte{0xff}, v.samples[i+1:]
		if len(rest) > 0 {
			hi = rest[0].key
		}
		if all < rangeSamples || bytes.Equal(hi, s.key) || len(rest) > 0 && len(rest) < rangeSamples {
			continue
		}
		ranges = append(ranges, deadRange{object.Span{Lo: lo, Hi: hi}, float64(live) / float64(all)})
		lo, all, live = hi, 0, 0
	}
	return ranges
}

// DeadBytes is a high estimate of the bytes that writes have replaced or deleted, so that a few writes cause no round of the Reclaimer.
// Each write counts as the largest row that was read or written, because a row is usually read before it is replaced.
type DeadBytes struct{ largest, total atomic.Int64 }

// Saw notes a row's size, with its detached string. A race may lose an update, and the next large row repeats it.
func (d *DeadBytes) Saw(key, row []byte) { d.SawBytes(key, len(row)+object.PeekDetached(row)) }

// SawBytes is Saw for a row of which only the size is known.
func (d *DeadBytes) SawBytes(key []byte, rowBytes int) {
	if size := int64(len(key) + rowBytes); size > d.largest.Load() && key[0] == object.SpaceData {
		d.largest.Store(size)
	}
}

// Add counts the writes of a batch. Rows that are deleted by range or without a read may have any size.
func (d *DeadBytes) Add(ws []object.Write) {
	var sum int64
	for i := range ws {
		switch w := &ws[i]; {
		case object.IsSide(w.Key), layout.IsRegister(w.Key):
		case w.End != nil:
			sum += reclaimLeast
		case w.Row == nil:
			sum += max(d.largest.Load(), layout.BlockSize)
		default:
			d.Saw(w.Key, w.Row)
			sum += d.largest.Load()
		}
	}
	d.total.Add(sum)
}

// Pressure is how much of its capacity a store that evicts has filled.
type Pressure int32

// The pressures, from the lowest to the highest.
const (
	NoPressure Pressure = iota
	Watched
	Tight
)

// Space is what an engine.CacheSpace and the Reclaimer know of each other.
type Space struct {
	Pressure  atomic.Int32 // set by the CacheSpace
	LiveBytes atomic.Int64 // of the tables, by the last round. The CacheSpace takes it, and leaves 0
	Large     atomic.Bool  // the tables should shrink before a backup; set by the CacheSpace
	Shrinking atomic.Bool  // set by engine.Disk.Shrink, and reset by the Reclaimer
}

// Now returns the present pressure.
func (r *Space) Now() Pressure { return Pressure(r.Pressure.Load()) }
