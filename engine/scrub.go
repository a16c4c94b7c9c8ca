package engine

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/sstable/block"

	"github.com/rondokv/rondo/engine/internal/layout"
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/engine/verify"
	"github.com/rondokv/rondo/internal/stdx/sleep"
	"github.com/rondokv/rondo/internal/tier"
)

// Scrub reads all tables and compares their blocks with their checksums, at most rate bytes a second; 0 for no bound. found gets the spans of keys
// that have rows in damaged blocks, each key with all its rows or not at all. tell is called now and then with how many bytes of all were looked at.
// With suspects it reads only the tables in which Pebble has met a damaged block since it was last asked for: see Suspect.
//
// Tables that are made meanwhile are left to the next pass. Rows in damaged blocks stay as they are, and reading them is an ErrQuarantined.
// A table that the file system fails to read is not damaged: Scrub checks the other tables, and then returns an error.
// A pass over all tables waits for the end of an outage of the tier, after it has checked the local tables.
func (s *Store) Scrub(ctx context.Context, rate int64, suspects bool, tell func(done, all int64), found func(object.Span)) error {
	c := tableCheck{s: s, ctx: ctx, rate: rate, tell: tell, found: found, advanced: func(_, _ int64) {}}
	return c.run(suspects)
}

// run checks the tables that follow the position, or only the suspects among them.
func (c *tableCheck) run(suspects bool) error {
	s, ctx := c.s, c.ctx
	c.yield = s.Background()
	tables, err := s.tables.List()
	if err != nil {
		return err
	}
	if suspects {
		some := s.suspects.take()
		tables = slices.DeleteFunc(tables, func(t layout.Table) bool { return !some[s.opts.FS.PathBase(t.Name)] })
	}
	c.options, c.missing = s.pebbleOptions(), missingTables{&s.tables, map[string]bool{}}
	slices.SortFunc(tables, func(a, b layout.Table) int { return cmp.Compare(b.Number, a.Number) })
	left := tables
	for _, t := range tables {
		c.all += t.Size
		if c.position != 0 && t.Number >= c.position {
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
	c.tell(c.done, c.all)
	if len(c.failed) > 0 {
		return fmt.Errorf("engine: %d of %d tables were not checked; the first is %w", len(c.failed), len(tables), c.failed[0])
	}
	return nil
}

// tableCheck is a pass over tables.
type tableCheck struct {
	s       *Store
	ctx     context.Context
	options *pebble.Options
	rate    int64
	tell    func(done, all int64)
	yield   func()
	began   time.Time
	read    int64 // bytes
	done    int64 // bytes of the tables as the store counts them
	all     int64
	live    map[string]bool // the tables when one was last missing; nil before

	found   func(object.Span)
	failed  []error
	missing missingTables

	position uint64                // see ResumableScrub.ScrubFrom
	advanced func(done, all int64) // called when the position has changed
}

// scrubTries is how often a remote table is tried again while the rest of the tier answers.
const scrubTries = 5

// each checks tables and reports their damage. With retry it returns the unreachable tables, and does not count them as failed.
func (c *tableCheck) each(tables []layout.Table, retry bool) (unreachable []layout.Table) {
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
		case retry && errors.Is(err, ErrUnreachable):
			unreachable, c.done = append(unreachable, t), before
			continue
		case err != nil:
			c.failed = append(c.failed, fmt.Errorf("%s: %w", t.Name, err))
		}
		if err != nil || len(damaged) == 0 && c.s.tables.Remote(t.Name) {
			c.s.suspects.forget(c.s.opts.FS.PathBase(t.Name))
		}
		for _, span := range damaged {
			c.found(span)
		}
		c.done = before + t.Size
		if len(unreachable) == 0 && len(c.failed) == 0 {
			c.position = t.Number
			c.advanced(c.done, c.all)
		}
	}
	return unreachable
}

// awaitTier pauses, at least until an outage has ended. It reports whether there was an outage.
func (c *tableCheck) awaitTier() (outage bool) {
	c.tell(c.done, c.all)
	for {
		if sleep.For(c.ctx, scrubNap) != nil {
			return outage
		}
		if !c.s.tables.TierDown() {
			return outage
		}
		outage = true
	}
}

// damage returns the spans of the rows that must be replaced because of a table.
func (c *tableCheck) damage(t layout.Table) ([]object.Span, error) {
	damaged, err := c.table(t)
	if err == nil {
		damaged, err = c.missing.widen(object.JoinSpans(damaged))
	}
	if err != nil {
		return nil, err
	}
	return c.s.owners(damaged)
}

// dropped reports whether a compaction has replaced a table. A long pass meets many such tables, so it does not list all tables for each.
func (c *tableCheck) dropped(name string) bool {
	if c.live == nil || c.live[name] {
		c.live = c.s.tables.Names()
	}
	return c.live != nil && !c.live[name]
}

// table returns what is damaged of a table.
func (c *tableCheck) table(t layout.Table) ([]object.Span, error) {
	fs := c.s.opts.FS
	if c.s.tiering.on() {
		fs = uncachedFS{fs, c.s.tiering.tier}
	}
	f, err := verify.OpenTable(fs, t.Name, c.options)
	var rows, others []block.Handle
	if err == nil {
		defer f.Close()
		f.DropCache()
		rows, others, err = f.Blocks()
	}
	switch {
	case isNotExist(err) && c.dropped(t.Name):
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
		c.s.damagedBlock(t.Name, faults[last])
		return t.Spans, nil
	}
	damaged, err := c.spans(f, t, bad)
	if len(damaged) > 0 { // else it was cut out
		c.s.damagedBlock(t.Name, faults[last])
	}
	return damaged, err
}

// blocks returns the faults of the damaged blocks, by their index. It fails if a block is unreadable and may become readable again.
func (c *tableCheck) blocks(f *verify.Table, t layout.Table, all []block.Handle) (map[int]error, error) {
	faults := make(map[int]error)
	var refused []int // by the disk
	for i, h := range all {
		err := c.block(f, h)
		if len(faults) == 0 && pebble.IsCorruptionError(err) && c.s.tables.Remote(t.Name) { // the block may have been damaged on its way
			c.s.tables.Distrust(t.Name, err)
			err = f.Check(h)
		}
		switch {
		case c.ctx.Err() != nil:
			return nil, c.ctx.Err()
		case err == nil:
			continue
		case isMediaError(err) && len(refused) < len(all)/2: // with more, the whole device is failing
			refused = append(refused, i)
		case errors.Is(err, verify.ErrUnreadable), errors.Is(err, tier.ErrMissing):
			return nil, err
		}
		faults[i] = err
	}
	permanent := c.s.sectors.note(t.Name, refused, time.Now())
	if len(refused) > 0 && !permanent {
		return nil, faults[refused[0]]
	}
	return faults, nil
}

// whole judges an error that concerns all rows of a table.
func (c *tableCheck) whole(t layout.Table, err error) ([]object.Span, error) {
	if errors.Is(err, verify.ErrUnreadable) {
		return nil, err
	}
	c.s.damagedBlock(t.Name, err)
	return t.Spans, nil
}

// spans returns what the damaged blocks of rows cover of what the store reads of the table.
func (c *tableCheck) spans(f *verify.Table, t layout.Table, bad []int) (damaged []object.Span, _ error) {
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
func (c *tableCheck) block(f *verify.Table, h block.Handle) error {
	err := f.Check(h)
	c.yield()
	n := int64(h.Length)
	c.read += n
	c.done += n
	if c.rate <= 0 {
		return errors.Join(err, c.ctx.Err())
	}
	due := c.began.Add(time.Duration(float64(c.read) / float64(c.rate) * float64(time.Second)))
	if ahead := time.Until(due); ahead > scrubNap {
		c.tell(c.done, c.all)
		_ = sleep.For(c.ctx, ahead)
	}
	return errors.Join(err, c.ctx.Err())
}

// scrubNap is for how long a scrub sleeps, at least: so it wakes a few times a second.
const scrubNap = 200 * time.Millisecond

// suspects are tables in which Pebble has met damaged blocks.
type suspects struct {
	found chan struct{} // capacity 1

	mu sync.Mutex
	// scrubbed says of each whether it was looked at. Such a table is not reported again, although each read of a damaged row meets it.
	scrubbed map[string]bool
}

// Suspect returns a channel that receives when Pebble has met a damaged block, in a read or in the background.
func (s *Store) Suspect() <-chan struct{} { return s.suspects.found }

func (u *suspects) add(name string) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if !u.scrubbed[name] {
		u.scrubbed[name] = false
		poke(u.found)
	}
}

// forget lets a table be reported again, because its check has failed or is out of date.
func (u *suspects) forget(name string) {
	u.mu.Lock()
	defer u.mu.Unlock()
	delete(u.scrubbed, name)
}

// renew adds a table even if it was checked before.
func (u *suspects) renew(name string) {
	u.forget(name)
	u.add(name)
}

// take returns the tables that are to be looked at.
func (u *suspects) take() map[string]bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	names := make(map[string]bool)
	for name, done := range u.scrubbed { //lint:sorted the order does not matter
		names[name], u.scrubbed[name] = !done, true
	}
	return names
}
