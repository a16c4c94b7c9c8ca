package engine

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/batchrepr"
	"github.com/cockroachdb/pebble/v2/record"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/rondokv/rondo/engine/internal/damage"
	"github.com/rondokv/rondo/engine/internal/layout"
	"github.com/rondokv/rondo/engine/logfs"
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/engine/rowbuffer"
	"github.com/rondokv/rondo/engine/verify"
)

// elementsSince returns the first log in which rows of elements are entries of the write buffer. Older versions of this package gave them to
// Pebble at once: it is the present log when they were the last to write.
func (s *Store) elementsSince() (log uint64, err error) {
	key := []byte{object.SpaceState, layout.StateSince}
	row, err := s.load(nil, key)
	if err != nil {
		return 0, err
	}
	if row == nil {
		log = s.fs.CurrentLog()
		if err := s.db.Set(key, layout.AppendCRC(binary.BigEndian.AppendUint64(nil, log)), pebble.NoSync); err != nil {
			return 0, fmt.Errorf("engine: note the format of the log: %w", err)
		}
		return log, nil
	}
	v, ok := layout.CutCRC(row)
	if !ok || len(v) != 8 {
		return 0, &CorruptError{File: s.rowsPath(), Offset: -1, Err: errors.New("bad checksum of the first log with elements")}
	}
	return binary.BigEndian.Uint64(v), nil
}

// replayer reads the logs into the write buffer. Nothing else uses the buffer yet, so it takes no locks.
type replayer struct {
	store         *Store
	needed        layout.NeededLogs
	elementsSince uint64
	logs          []layout.LogFile // all that are replayed
	log           uint64           // the log that is being read

	removals []loggedRemoval // of all logs. They are read when the buffer is full for the first time
	replayed int             // how many removals were replayed
	spilled  bool
	stuck    bool // no tables can be written, so the buffer grows beyond its size
}

// replay fills the write buffer from the logs from the identity's First on. For a stripe it may begin too early: a row that is in a table by
// now comes again with all that was written to its key later. It is called after Pebble has read its part of the logs, and brought that into
// tables.
//
// REQUIRES: the logs end with a whole record, as the inspector leaves them.
func (s *Store) replay(logs []layout.LogFile, elementsSince uint64) error {
	needed, _, err := layout.ReadNeeded(s.db)
	if err != nil {
		return err
	}
	if err := s.registers.loadEpoch(s.load); err != nil {
		return err
	}
	logs = slices.DeleteFunc(logs, func(l layout.LogFile) bool { return l.Num < s.start.First })
	p := &replayer{store: s, needed: needed, elementsSince: elementsSince, logs: logs}
	for _, l := range logs {
		s.fs.Kept().Add(l.Num)
		p.log = l.Num
		err := replayLog(s.opts.FS, l, p)
		if errors.Is(err, verify.ErrUnreadable) {
			return fmt.Errorf("engine: %s: %w", l.Name, err)
		}
		if err != nil {
			return &CorruptError{File: l.Name, Offset: -1, Err: err}
		}
	}
	return nil
}

// limitUnbuffered precedes a batch that bypasses the write buffer, as hints and the pieces of long rows do. Pebble replays such batches itself,
// and keeps them all in memory until it has opened. So a large memtable takes no more of them than a usual memtable.
func (s *Store) limitUnbuffered(bytes int) error {
	if s.opts.MemTableBytes <= DefaultMemTableBytes {
		return nil
	}
	n := s.unbuffered.Add(int64(bytes))
	if n <= DefaultMemTableBytes || s.canFlush() != nil || !s.unbuffered.CompareAndSwap(n, int64(bytes)) {
		return nil
	}
	if _, err := s.db.AsyncFlush(); err != nil {
		return fmt.Errorf("flush: %w", err)
	}
	return nil
}

// syncLogs syncs the logs of a process that was killed. They stay the only copy of the buffered rows, and no later sync covers them.
func syncLogs(fs vfs.FS, logs []layout.LogFile) error {
	for _, l := range logs {
		f, err := fs.Open(l.Name)
		if err == nil {
			err = errors.Join(f.Sync(), f.Close())
		}
		if err != nil {
			return fmt.Errorf("engine: sync %s: %w", l.Name, err)
		}
	}
	return nil
}

// logTarget gets the entries and the removed ranges of a log, in order. The bytes are valid only during a call.
type logTarget interface {
	add(entry []byte) error
	remove(lo, hi []byte)
}

func replayLog(fs vfs.FS, l layout.LogFile, to logTarget) error {
	f, err := verify.Open(fs, l.Name)
	if err != nil {
		return err
	}
	defer func() { _ = f.Close() }() // it was read
	r := readRecords(record.NewReader, f, l.Num)
	var buf bytes.Buffer
	for {
		rec, err := r.Next()
		if errors.Is(err, io.EOF) && !errors.Is(err, verify.ErrUnreadable) {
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
		return p.store.registers.rows.replay(entry)
	}
	key, row, err := rowbuffer.ParseEntry(entry)
	if err != nil {
		return err
	}
	buffer := &p.store.buffer
	if buffer.isFull() && !p.stuck {
		if err := p.spill(); err != nil {
			p.stuck = true
			p.store.opts.Log("the rest of the log is read into memory, which may exceed the memory limit: " + damage.OneLine(err))
		}
	}
	buffer.written.add(key) // even if it is skipped: the next start may lack the note of the needed logs
	slot := layout.ChainOf(key)
	if t := p.writable(slot); t != nil {
		buffer.addTo(t.open, slot, key, row)
	}
	return nil
}

func (p *replayer) remove(lo, hi []byte) {
	p.replayed++
	p.store.buffer.written.addRange(lo, hi)
	p.hide(loggedRemoval{p.log, lo, hi})
}

// hide hides the buffered rows of a range. In a log without elements their ranges do not matter: later writes may be in Pebble only.
func (p *replayer) hide(r loggedRemoval) {
	if _, _, keys := layout.KeyRowSlots(r.lo, r.hi); !keys && r.log < p.elementsSince {
		return
	}
	first, last, some := layout.Chains(r.lo, r.hi)
	if !some {
		return
	}
	p.store.buffer.parts.eachStripe(first, last, func(chain int) {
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
	buffer := &p.store.buffer
	t := buffer.parts.stripe(chain)
	if t.open == nil { // it is overdue, or logs would pile up from crash to crash
		buffer.parts.of(chain).beginLocked(chain/layout.StripeSlots, buffer.pool, p.log, logfs.Age{Files: -mostKept})
	}
	return t
}

// spill brings the full buffer into tables. The logs may come from a larger buffer.
//
// It releases no log, so the start after another crash repeats the whole replay. Pebble has applied all removals of ranges already, and would
// take a spilled row for a later write. So the removals that are still to be replayed hide their rows first.
func (p *replayer) spill() error {
	s := p.store
	if !p.spilled {
		var err error
		if p.removals, err = readRemovals(s.opts.FS, p.logs); err != nil {
			return err
		}
		p.spilled = true
	}
	s.forgetFailedJob()
	s.disk.check()
	if err := s.canFlush(); err != nil {
		return err
	}
	if err := s.awaitLevel0(); err != nil {
		return err
	}
	for _, r := range p.removals[p.replayed:] {
		p.hide(r)
	}
	s.buffer.seal(layout.AllStripes)
	if err := s.drainSlowly(0, layout.LastChain, sealedRows); err != nil {
		return err
	}
	if err := s.flushMemTable(s.failedJob); err != nil {
		return err
	}
	s.points.Update()
	poke(s.points.changed)
	s.buffer.forget(layout.AllStripes)
	return nil
}

var errNoCompactions = errors.New("engine: level 0 is full, and compactions do not run")

// awaitLevel0 waits until level 0 has space for the whole write buffer. Pebble would wait too, but for ever if compactions fail.
func (s *Store) awaitLevel0() error {
	const tick, patience = 50 * time.Millisecond, 100 // ticks without a compaction
	for idle := 0; idle < patience && len(s.failedJob) == 0 && s.latch.Err() == nil; idle++ {
		m := s.db.Metrics()
		if s.countSublevels(m); s.sublevels.Load() < l0Stop-memTables {
			return nil
		}
		if m.Compact.NumInProgress > 0 {
			idle = 0
		}
		s.pause(tick)
	}
	return errNoCompactions
}

// loggedRemoval is the removal of [lo, hi).
type loggedRemoval struct {
	log    uint64
	lo, hi []byte
}

// removalReader is a logTarget that keeps only the removals.
type removalReader struct {
	log   uint64
	found []loggedRemoval
}

func (*removalReader) add([]byte) error { return nil }

func (r *removalReader) remove(lo, hi []byte) {
	r.found = append(r.found, loggedRemoval{r.log, bytes.Clone(lo), bytes.Clone(hi)})
}

func readRemovals(fs vfs.FS, logs []layout.LogFile) ([]loggedRemoval, error) {
	var r removalReader
	for _, l := range logs {
		r.log = l.Num
		if err := replayLog(fs, l, &r); err != nil {
			return nil, fmt.Errorf("engine: %s: %w", l.Name, err)
		}
	}
	return r.found, nil
}
