package engine

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/sstable/block"

	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/engine/verify"
)

// Scrub reads all tables and compares their blocks with their checksums, at most rate bytes a second; 0 for no bound. found gets the spans of keys
// that have rows in damaged blocks, each key with all its rows or not at all. tell is called now and then with how many bytes of all were looked at.
// With suspects it reads only the tables in which Pebble has met a damaged block since it was last asked for: see Suspect.
//
// Tables that are made meanwhile are left to the next pass. Rows in damaged blocks stay as they are, and reading them is an ErrQuarantined.
func (s *Store) Scrub(ctx context.Context, rate int64, suspects bool, tell func(done, all int64), found func(object.Span)) error {
	tables, err := s.tables.list()
	if err != nil {
		return err
	}
	if suspects {
		some := s.suspects.take()
		tables = slices.DeleteFunc(tables, func(t table) bool { return !some[s.opts.FS.PathBase(t.name)] })
	}
	c := tableCheck{s: s, ctx: ctx, rate: rate, tell: tell, began: time.Now(), options: s.pebbleOptions()}
	for _, t := range tables {
		c.all += t.size
	}
	for _, t := range tables {
		before := c.done
		damaged, err := c.table(t)
		if err == nil {
			damaged, err = s.owners(object.JoinSpans(damaged))
		}
		if err != nil {
			return err
		}
		for _, span := range damaged {
			found(span)
		}
		c.done = before + t.size
	}
	tell(c.done, c.all)
	return nil
}

// tableCheck is a pass over tables.
type tableCheck struct {
	s       *Store
	ctx     context.Context
	options *pebble.Options
	rate    int64
	tell    func(done, all int64)
	began   time.Time
	read    int64 // bytes
	done    int64 // bytes of the tables as the store counts them
	all     int64
}

// table returns what is damaged of a table.
func (c *tableCheck) table(t table) ([]object.Span, error) {
	f, err := verify.OpenTable(c.s.opts.FS, t.name, c.options)
	var rows, others []block.Handle
	if err == nil {
		defer f.Close()
		f.DropCache()
		rows, others, err = f.Blocks()
	}
	switch {
	case isNotExist(err):
		return nil, nil // a compaction has replaced it
	case err != nil:
		return c.whole(t, err), c.ctx.Err()
	}
	var bad []int // blocks of rows
	var why error
	for i, h := range rows {
		switch err := c.block(f, h); {
		case c.ctx.Err() != nil:
			return nil, c.ctx.Err()
		case err != nil:
			bad, why = append(bad, i), err
		}
	}
	for _, h := range others {
		if err := c.block(f, h); c.ctx.Err() != nil {
			return nil, c.ctx.Err()
		} else if err != nil {
			return c.whole(t, err), nil
		}
	}
	damaged := c.spans(f, t, bad)
	if len(damaged) > 0 { // else it was cut out
		c.s.damagedBlock(t.name, why)
	}
	return damaged, nil
}

// whole is for damage without which no row of the table can be read, or none for sure.
func (c *tableCheck) whole(t table, err error) []object.Span {
	c.s.damagedBlock(t.name, err)
	return t.spans
}

// spans returns what the damaged blocks of rows cover of what the store reads of the table.
func (c *tableCheck) spans(f *verify.Table, t table, bad []int) (damaged []object.Span) {
	whole := t.spans[0]
	for _, s := range t.spans {
		whole = object.Span{Lo: object.MinKey(whole.Lo, s.Lo), Hi: object.MaxKey(whole.Hi, s.Hi)}
	}
	for len(bad) > 0 {
		n := 1
		for n < len(bad) && bad[n] == bad[n-1]+1 {
			n++
		}
		span, err := f.Around(bad[0], bad[n-1], whole)
		if err != nil { // the file changes under our hands
			return c.whole(t, err)
		}
		for _, s := range t.spans {
			if _, some := s.Clip(span); some {
				damaged = append(damaged, span)
				break
			}
		}
		bad = bad[n:]
	}
	return damaged
}

// block checks a block, and waits until the next may be read.
func (c *tableCheck) block(f *verify.Table, h block.Handle) error {
	err := f.Check(h)
	n := int64(h.Length)
	c.read += n
	c.done += n
	if c.rate <= 0 {
		return errors.Join(err, c.ctx.Err())
	}
	due := c.began.Add(time.Duration(float64(c.read) / float64(c.rate) * float64(time.Second)))
	if ahead := time.Until(due); ahead > scrubNap {
		c.tell(c.done, c.all)
		select {
		case <-c.ctx.Done():
		case <-time.After(ahead):
		}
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
