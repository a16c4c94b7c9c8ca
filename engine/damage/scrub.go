package damage

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/sstable/block"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/engine/layout"
	"github.com/rondokv/rondo/engine/tier"
	"github.com/rondokv/rondo/internal/stdx"
)

// Scrub is one pass over the tables, from the newest to the oldest. The caller sets the exported fields.
type Scrub struct {
	Rate     int64                 // bytes a second; 0: no limit
	Position uint64                // the number of the last checked table; 0: none. It does not pass a table that could not be read
	Progress func(done, all int64) // called now and then with the bytes that were checked
	Advanced func(done, all int64) // called when Position has changed
	Found    func(object.Span)     // called with each span of keys that has damaged rows
	Yield    func()                // called after each block

	tracker *Tracker
	tables  *layout.Tables
	ctx     context.Context
	began   time.Time
	read    int64 // bytes
	done    int64 // bytes of the tables as the store counts them
	all     int64
	live    map[string]bool // the tables when one was last missing; nil before
	missing map[string]bool // the remote tables whose objects were found to be missing
	failed  []error
}

// Run checks the tables that follow Position, or only the suspects among them.
func (c *Scrub) Run(ctx context.Context, tr *Tracker, suspects bool) error {
	c.ctx, c.tracker, c.tables, c.missing = ctx, tr, tr.tables, map[string]bool{}
	tables, err := c.tables.List()
	if err != nil {
		return err
	}
	if suspects {
		some := tr.suspects.take()
		tables = slices.DeleteFunc(tables, func(t layout.Table) bool { return !some[c.tables.FS.PathBase(t.Name)] })
	}
	slices.SortFunc(tables, func(a, b layout.Table) int { return cmp.Compare(b.Number, a.Number) })
	left := tables
	for _, t := range tables {
		c.all += t.Size
		if c.Position != 0 && t.Number >= c.Position {
			c.done, left = c.done+t.Size, left[1:]
		}
	}
	left = c.each(left, !suspects)
	for tries := 1; len(left) > 0 && ctx.Err() == nil; tries++ {
		outage := c.awaitTier()
		if outage {
			tries = 0
		}
		left = c.each(left, tries < scrubTries)
	}
	if ctx.Err() != nil {
		return ctx.Err()
	}
	c.Progress(c.done, c.all)
	if len(c.failed) > 0 {
		return fmt.Errorf("engine: %d of %d tables were not checked; the first is %w", len(c.failed), len(tables), c.failed[0])
	}
	return nil
}

// scrubTries is how often a remote table is tried again while the rest of the tier answers.
const scrubTries = 5

// each checks tables and reports their damage. With retry it returns the unreachable tables, and does not count them as failed.
func (c *Scrub) each(tables []layout.Table, retry bool) (unreachable []layout.Table) {
	c.began, c.read = time.Now(), 0
	for _, t := range tables {
		if c.ctx.Err() != nil { // before it downloads a part of the next table
			return nil
		}
		before := c.done
		damaged, err := c.damage(t)
		switch {
		case c.ctx.Err() != nil:
			return nil
		case retry && errors.Is(err, object.ErrUnreachable):
			unreachable, c.done = append(unreachable, t), before
			continue
		case err != nil:
			c.failed = append(c.failed, fmt.Errorf("%s: %w", t.Name, err))
		}
		if err != nil || len(damaged) == 0 && c.tables.Remote(t.Name) {
			c.tracker.suspects.forget(c.tables.FS.PathBase(t.Name))
		}
		for _, span := range damaged {
			c.Found(span)
		}
		c.done = before + t.Size
		if len(unreachable) == 0 && len(c.failed) == 0 {
			c.Position = t.Number
			c.Advanced(c.done, c.all)
		}
	}
	return unreachable
}

// awaitTier pauses, at least until an outage has ended. It reports whether there was an outage.
func (c *Scrub) awaitTier() (outage bool) {
	c.Progress(c.done, c.all)
	for {
		if stdx.Sleep(c.ctx, scrubNap) != nil {
			return outage
		}
		if !c.tables.TierDown() {
			return outage
		}
		outage = true
	}
}

// damage returns the spans of the rows that must be replaced because of a table.
func (c *Scrub) damage(t layout.Table) ([]object.Span, error) {
	damaged, err := c.table(t)
	if err == nil {
		damaged, err = c.widen(object.JoinSpans(damaged))
	}
	if err != nil {
		return nil, err
	}
	return c.tracker.owners(damaged)
}

// dropped reports whether a compaction has replaced a table. A long pass meets many such tables, so it does not list all tables for each.
func (c *Scrub) dropped(name string) bool {
	if c.live == nil || c.live[name] {
		c.live = c.tables.Names()
	}
	return c.live != nil && !c.live[name]
}

// table returns what is damaged of a table.
func (c *Scrub) table(t layout.Table) ([]object.Span, error) {
	fs := c.tables.FS
	if c.tables.Tier != nil {
		fs = uncachedFS{fs, c.tables.Tier}
	}
	f, err := OpenTable(fs, t.Name, c.tables.Options)
	var rows, others []block.Handle
	if err == nil {
		defer f.Close()
		f.DropCache()
		rows, others, err = f.Blocks()
	}
	switch {
	case errors.Is(err, os.ErrNotExist) && c.dropped(t.Name):
		return nil, nil
	case err != nil:
		return c.whole(t, err)
	}
	faults, err := c.blocks(f, t, slices.Concat(rows, others))
	if errors.Is(err, tier.ErrMissing) {
		return c.whole(t, err)
	}
	if err != nil || len(faults) == 0 {
		return nil, err
	}
	bad := slices.Sorted(maps.Keys(faults))
	last := bad[len(bad)-1]
	if last >= len(rows) {
		c.tracker.damagedBlock(t.Name, faults[last])
		return t.Spans, nil
	}
	damaged, err := c.spans(f, t, bad)
	if len(damaged) > 0 { // else it was cut out
		c.tracker.damagedBlock(t.Name, faults[last])
	}
	return damaged, err
}

// blocks returns the faults of the damaged blocks, by their index. It fails if a block is unreadable and may become readable again.
func (c *Scrub) blocks(f *Table, t layout.Table, all []block.Handle) (map[int]error, error) {
	faults := make(map[int]error)
	var refused []int // by the disk
	for i, h := range all {
		err := c.block(f, h)
		if len(faults) == 0 && pebble.IsCorruptionError(err) && c.tables.Remote(t.Name) { // the block may have been damaged on its way
			c.tables.Distrust(t.Name, err)
			err = f.Check(h)
		}
		switch {
		case c.ctx.Err() != nil:
			return nil, c.ctx.Err()
		case err == nil:
			continue
		case isMediaError(err) && len(refused) < len(all)/2: // with more, the whole device is failing
			refused = append(refused, i)
		case errors.Is(err, ErrUnreadable), errors.Is(err, tier.ErrMissing):
			return nil, err
		}
		faults[i] = err
	}
	permanent := c.tracker.Sectors.Note(t.Name, refused, time.Now())
	if len(refused) > 0 && !permanent {
		return nil, faults[refused[0]]
	}
	return faults, nil
}

// whole judges an error that concerns all rows of a table.
func (c *Scrub) whole(t layout.Table, err error) ([]object.Span, error) {
	if errors.Is(err, ErrUnreadable) {
		return nil, err
	}
	c.tracker.damagedBlock(t.Name, err)
	return t.Spans, nil
}

// spans returns what the damaged blocks of rows cover of what the store reads of the table.
func (c *Scrub) spans(f *Table, t layout.Table, bad []int) (damaged []object.Span, _ error) {
	whole := t.Spans[0]
	for _, s := range t.Spans {
		whole = object.Span{Lo: object.MinKey(whole.Lo, s.Lo), Hi: object.MaxKey(whole.Hi, s.Hi)}
	}
	for len(bad) > 0 {
		n := 1
		for n < len(bad) && bad[n] == bad[n-1]+1 {
			n++
		}
		span, err := f.Around(bad[0], bad[n-1], whole)
		if err != nil {
			return c.whole(t, err)
		}
		for _, s := range t.Spans {
			if _, some := s.Clip(span); some {
				damaged = append(damaged, span)
				break
			}
		}
		bad = bad[n:]
	}
	return damaged, nil
}

// block checks a block, and waits until the next may be read.
func (c *Scrub) block(f *Table, h block.Handle) error {
	err := f.Check(h)
	c.Yield()
	n := int64(h.Length)
	c.read += n
	c.done += n
	if c.Rate <= 0 {
		return errors.Join(err, c.ctx.Err())
	}
	due := c.began.Add(time.Duration(float64(c.read) / float64(c.Rate) * float64(time.Second)))
	if ahead := time.Until(due); ahead > scrubNap {
		c.Progress(c.done, c.all)
		_ = stdx.Sleep(c.ctx, ahead)
	}
	return errors.Join(err, c.ctx.Err())
}

// scrubNap is for how long a scrub sleeps, at least: so it wakes a few times a second.
const scrubNap = 200 * time.Millisecond

// owners replaces damaged spans of pieces by the keys of their long rows. One block can have pieces of two rows. Pieces of deleted rows are
// cut out at once, and pieces of a row that is being written are left to the next scrub. If such a cut fails, the rows are returned with the error.
func (tr *Tracker) owners(damaged []object.Span) ([]object.Span, error) {
	space := object.Span{Lo: []byte{layout.SpacePieces}, Hi: []byte{layout.SpacePieces + 1}}
	var rows []object.Span
	var failed error
	for _, d := range damaged {
		if part, some := d.Clip(space); !some || !bytes.Equal(part.Lo, d.Lo) || !bytes.Equal(part.Hi, d.Hi) {
			rows = append(rows, d)
			continue
		}
		found := false
		err := tr.eachLong([]byte{layout.SpaceLong}, []byte{layout.SpaceLong + 1}, func(key []byte, pieces object.Span) error {
			if _, some := pieces.Clip(d); some {
				rows, found = append(rows, object.Span{Lo: object.KeyStart(key), Hi: object.KeyEnd(key)}), true
			}
			return nil
		})
		if err != nil {
			return nil, fmt.Errorf("engine: find the rows of damaged pieces: %w", err)
		}
		if !found {
			failed = cmp.Or(failed, tr.cutOutDead(d))
		}
	}
	return object.JoinSpans(rows), failed
}

// uncachedFS reads remote tables past the cache of the tier, and past what a scan has read ahead.
type uncachedFS struct {
	vfs.FS
	tier *tier.Tier
}

// Open implements vfs.FS.
func (fs uncachedFS) Open(name string, _ ...vfs.OpenOption) (vfs.File, error) {
	fs.tier.DropReadAhead(name)
	return fs.FS.Open(name, vfs.SequentialReadsOption)
}

// widen adds the tables with missing objects that reach into some spans. No cut can end inside such a table.
func (c *Scrub) widen(spans []object.Span) ([]object.Span, error) {
	if len(spans) == 0 || c.tables.Tier == nil {
		return spans, nil
	}
	live, err := c.tables.List()
	checked := map[string]bool{}
	for grown := true; grown && err == nil; {
		grown = false
		for _, t := range live {
			endsInside := func(span object.Span) bool {
				return slices.ContainsFunc(t.Spans, func(part object.Span) bool { return straddles(part, span) })
			}
			if checked[t.Name] || !slices.ContainsFunc(spans, endsInside) || !c.tables.Remote(t.Name) {
				continue
			}
			checked[t.Name] = true
			switch err := c.probe(t.Name); {
			case errors.Is(err, tier.ErrMissing):
				c.missing[t.Name], grown = true, true
				spans = object.JoinSpans(append(spans, t.Spans...))
			case errors.Is(err, object.ErrUnreachable):
				return nil, err
			}
		}
	}
	return spans, err
}

// probe reads the last block of a table's rows.
func (c *Scrub) probe(name string) error {
	if c.missing[name] {
		return tier.ErrMissing
	}
	f, err := OpenTable(uncachedFS{c.tables.FS, c.tables.Tier}, name, c.tables.Options)
	if err != nil {
		return err
	}
	defer f.Close()
	rows, _, err := f.Blocks()
	if len(rows) == 0 {
		return err
	}
	return f.Check(rows[len(rows)-1])
}

const (
	// BadSectorAge is how long the same blocks of a table must stay unreadable to count as damaged.
	BadSectorAge = 10 * time.Minute
	// maxBadTables limits the remembered tables. At the limit all are forgotten, which only delays their repair.
	maxBadTables = 4096
)

// isMediaError reports whether an error is what a bad sector causes, or a wrong checksum in the file system. An outage may cause it too.
func isMediaError(err error) bool {
	return errors.Is(err, syscall.EIO) || errors.Is(err, syscall.EBADMSG)
}

// BadSectors tells bad sectors from an outage: they fail in every scrub, while the rest of their table can be read.
type BadSectors struct {
	mu     sync.Mutex
	tables map[string]refusedBlocks
}

type refusedBlocks struct {
	blocks []int
	since  time.Time
}

// Note records which blocks of a table had media errors in a scrub. It reports whether exactly these have failed for BadSectorAge.
func (b *BadSectors) Note(table string, blocks []int, now time.Time) (permanent bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(blocks) == 0 {
		delete(b.tables, table)
		return false
	}
	if known := b.tables[table]; slices.Equal(known.blocks, blocks) {
		return now.Sub(known.since) >= BadSectorAge
	}
	if b.tables == nil || len(b.tables) >= maxBadTables {
		b.tables = make(map[string]refusedBlocks)
	}
	b.tables[table] = refusedBlocks{blocks, now}
	return false
}
