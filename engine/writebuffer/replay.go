package writebuffer

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/batchrepr"
	"github.com/cockroachdb/pebble/v2/record"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/engine/damage"
	"github.com/rondokv/rondo/engine/layout"
	"github.com/rondokv/rondo/engine/logfs"
	"github.com/rondokv/rondo/engine/rowbuffer"
)

// Replay says what a start replays, and how.
type Replay struct {
	FS   vfs.FS
	Logs []layout.LogFile // ascending. Each ends with a whole record
	// ElementsSince is the first log in which rows of elements are entries of the buffer.
	ElementsSince uint64

	Load func(dst, key []byte) ([]byte, error) // reads a row of the state space
	Log  func(string)

	// If the logs do not fit into the buffer, it is flushed. PrepareFlush precedes that flush, and may refuse it.
	PrepareFlush func() error
	FlushFailed  <-chan struct{}
}

// Replay fills the buffer from the logs, after Pebble has read its own part of them and brought that part into tables.
// It may begin too early for a stripe: a row that is in a table by now comes again, with all later writes of its key.
// REQUIRES: nothing else uses the buffer yet.
func (w *Buffer) Replay(r Replay) error {
	needed, _, err := layout.ReadNeeded(w.DB)
	if err != nil {
		return err
	}
	if err := w.loadEpoch(r.Load); err != nil {
		return err
	}
	p := &replayer{Replay: r, buffer: w, needed: needed}
	for _, l := range r.Logs {
		w.Logs.Kept().Add(l.Num)
		p.log = l.Num
		err := replayLog(r.FS, l, logTarget{p.add, p.remove})
		if errors.Is(err, damage.ErrUnreadable) {
			return fmt.Errorf("engine: %s: %w", l.Name, err)
		}
		if err != nil {
			return &damage.CorruptError{File: l.Name, Offset: -1, Err: err}
		}
	}
	return nil
}

// replayer reads the logs into the write buffer. Nothing else uses the buffer yet, so it takes no locks.
type replayer struct {
	Replay
	buffer *Buffer
	needed layout.NeededLogs
	log    uint64 // the log that is being read

	removals []loggedRemoval // of all logs. They are read when the buffer is full for the first time
	replayed int             // how many removals were replayed
	spilled  bool
	stuck    bool // no tables can be written, so the buffer grows beyond its size
}

// logTarget gets the entries and the removed ranges of a log, in order. The bytes are valid only during a call.
type logTarget struct {
	add    func(entry []byte) error
	remove func(lo, hi []byte)
}

func replayLog(fs vfs.FS, l layout.LogFile, to logTarget) error {
	f, err := damage.OpenUncached(fs, l.Name)
	if err != nil {
		return err
	}
	defer func() { _ = f.Close() }() // it was read
	r := readRecords(record.NewReader, f, l.Num)
	var buf bytes.Buffer
	for {
		rec, err := r.Next()
		if errors.Is(err, io.EOF) && !errors.Is(err, damage.ErrUnreadable) {
			return nil
		}
		if err == nil {
			buf.Reset()
			_, err = buf.ReadFrom(rec)
		}
		if err == nil {
			err = replayBatch(buf.Bytes(), to)
		}
		if err != nil {
			return fmt.Errorf("read it again for the write buffer: %w", err)
		}
	}
}

// readRecords names no type of the log's number, which is internal to Pebble.
func readRecords[N ~uint64](open func(io.Reader, N) *record.Reader, f io.Reader, num uint64) *record.Reader {
	return open(f, N(num))
}

// replayBatch repeats the batch's changes of the write buffer.
func replayBatch(repr []byte, p logTarget) error {
	for r := batchrepr.Read(repr); ; {
		kind, key, value, ok, err := r.Next()
		switch {
		case !ok || err != nil:
			return err
		case kind == pebble.InternalKeyKindRangeDelete:
			p.remove(key, value)
		case kind == pebble.InternalKeyKindLogData && len(key) > 0:
			if err := p.add(key); err != nil {
				return err
			}
		}
	}
}

func (p *replayer) add(entry []byte) error {
	if isRegisterEntry(entry) {
		return p.buffer.registers.replay(entry)
	}
	key, row, err := rowbuffer.ParseEntry(entry)
	if err != nil {
		return err
	}
	if p.buffer.isFull() && !p.stuck {
		if err := p.spill(); err != nil {
			p.stuck = true
			p.Log("the rest of the log is read into memory, which may exceed the memory limit: " + damage.OneLine(err))
		}
	}
	p.buffer.written.add(key) // even if it is skipped: the next start may lack the note of the needed logs
	slot := layout.ChainOf(key)
	if t := p.writable(slot); t != nil {
		p.buffer.addTo(t.open, slot, key, row)
	}
	return nil
}

func (p *replayer) remove(lo, hi []byte) {
	p.replayed++
	p.buffer.written.addRange(lo, hi)
	p.hide(loggedRemoval{p.log, lo, hi})
}

// hide hides the buffered rows of a range. In a log without elements their ranges do not matter: later writes may be in Pebble only.
func (p *replayer) hide(r loggedRemoval) {
	if _, _, keys := layout.KeyRowSlots(r.lo, r.hi); !keys && r.log < p.ElementsSince {
		return
	}
	first, last, some := layout.Chains(r.lo, r.hi)
	if !some {
		return
	}
	p.buffer.parts.eachStripe(first, last, func(chain int) {
		if t := p.writable(chain); t != nil {
			t.removeRange(r.lo, r.hi)
		}
	})
}

// writable returns the stripe of a chain; nil if what the log has of it is in tables.
func (p *replayer) writable(chain int) *stripe {
	if p.log < p.needed[chain/layout.StripeSlots] {
		return nil
	}
	t := p.buffer.parts.stripe(chain)
	if t.open == nil { // it is overdue, or logs would pile up from crash to crash
		p.buffer.parts.of(chain).beginLocked(chain/layout.StripeSlots, p.buffer.pool, p.log, logfs.Age{Files: -MostKept})
	}
	return t
}

// spill brings the full buffer into tables. The logs may come from a larger buffer.
//
// It releases no log, so the start after another crash repeats the whole replay. Pebble has applied all removals of ranges already, and would
// take a spilled row for a later write. So the removals that are still to be replayed hide their rows first.
func (p *replayer) spill() error {
	w := p.buffer
	if !p.spilled {
		var err error
		if p.removals, err = readRemovals(p.FS, p.Logs); err != nil {
			return err
		}
		p.spilled = true
	}
	if err := p.PrepareFlush(); err != nil {
		return err
	}
	for _, r := range p.removals[p.replayed:] {
		p.hide(r)
	}
	w.seal(layout.AllStripes)
	if err := w.drainSlowly(0, layout.LastChain, sealedRows); err != nil {
		return err
	}
	if err := w.FlushMemTable(p.FlushFailed); err != nil {
		return err
	}
	w.Flushed()
	w.forget(layout.AllStripes)
	return nil
}

// loggedRemoval is the removal of [lo, hi).
type loggedRemoval struct {
	log    uint64
	lo, hi []byte
}

func readRemovals(fs vfs.FS, logs []layout.LogFile) (found []loggedRemoval, _ error) {
	for _, l := range logs {
		remove := func(lo, hi []byte) { found = append(found, loggedRemoval{l.Num, bytes.Clone(lo), bytes.Clone(hi)}) }
		if err := replayLog(fs, l, logTarget{func([]byte) error { return nil }, remove}); err != nil {
			return nil, fmt.Errorf("engine: %s: %w", l.Name, err)
		}
	}
	return found, nil
}

// ReplayInto adds the data rows that only the logs have to a batch, for a reader of db that has no Buffer.
func ReplayInto(view *pebble.Batch, db *pebble.DB, fs vfs.FS, logs []layout.LogFile) error {
	needed, _, err := layout.ReadNeeded(db)
	if err != nil {
		return err
	}
	rows := map[string]loggedRow{}
	var removed []object.Span
	remove := func(lo, hi []byte) { removed = append(removed, object.Span{Lo: bytes.Clone(lo), Hi: bytes.Clone(hi)}) }
	for _, l := range logs {
		add := func(entry []byte) error {
			if isRegisterEntry(entry) {
				return nil
			}
			key, row, err := rowbuffer.ParseEntry(entry)
			if err == nil && !object.IsSide(key) && l.Num >= needed[layout.ChainOf(key)/layout.StripeSlots] {
				rows[string(key)] = loggedRow{bytes.Clone(row), len(removed)}
			}
			return err
		}
		if err := replayLog(fs, l, logTarget{add, remove}); err != nil {
			return fmt.Errorf("engine: %s: %w", l.Name, err)
		}
	}
	return writeLogged(view, rows, removed)
}

type loggedRow struct {
	row   []byte // nil: deleted
	after int    // how many ranges were removed before
}

// writeLogged adds rows to a batch. Pebble has all removed ranges, so a range only cancels the earlier rows.
func writeLogged(b *pebble.Batch, rows map[string]loggedRow, removed []object.Span) (err error) {
	keys := slices.Sorted(maps.Keys(rows))
	for n, span := range removed {
		first, _ := slices.BinarySearch(keys, string(span.Lo))
		for i := first; i < len(keys) && keys[i] < string(span.Hi); i++ {
			if rows[keys[i]].after <= n {
				delete(rows, keys[i])
			}
		}
	}
	for i := 0; i < len(keys) && err == nil; i++ {
		if logged, kept := rows[keys[i]]; kept {
			err = layout.Put(b, []byte(keys[i]), logged.row)
		}
	}
	return err
}
