package engine

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/batchrepr"
	"github.com/cockroachdb/pebble/v2/record"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/rondokv/rondo/engine/logfs"
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/engine/rowbuffer"
	"github.com/rondokv/rondo/engine/verify"
)

// elementsSince returns the first log in which rows of elements are entries of the write buffer. Older versions of this package gave them to
// Pebble at once: it is the present log when they were the last to write.
func (s *Store) elementsSince() (log uint64, err error) {
	key := []byte{object.SpaceState, stateSince}
	row, err := s.load(nil, key)
	if err != nil {
		return 0, err
	}
	if row == nil {
		log = s.fs.CurrentLog()
		if err := s.db.Set(key, appendCRC(binary.BigEndian.AppendUint64(nil, log)), pebble.NoSync); err != nil {
			return 0, fmt.Errorf("engine: note the format of the log: %w", err)
		}
		return log, nil
	}
	v, ok := cutCRC(row)
	if !ok || len(v) != 8 {
		return 0, &CorruptError{File: s.rowsPath(), Offset: -1, Err: errors.New("bad checksum of the first log with elements")}
	}
	return binary.BigEndian.Uint64(v), nil
}

// replayer reads one log into the write buffer.
type replayer struct {
	buffer    *writeBuffer
	registers *registerBuffer
	needed    neededLogs
	log       uint64
	elements  bool // rows of elements are entries in this log
}

// replay fills the write buffer from the logs from the identity's First on. For a stripe it may begin too early: a row that is in a table by
// now comes again with all that was written to its key later. It is called after Pebble has read its part of the logs, and brought that into
// tables.
//
// REQUIRES: the logs end with a whole record, as the inspector leaves them.
func (s *Store) replay(logs []logFile, elementsSince uint64) error {
	needed, _, err := readNeeded(s.db)
	if err != nil {
		return err
	}
	if err := s.registers.loadEpoch(s.load); err != nil {
		return err
	}
	s.buffer.parts.lockAll()
	defer s.buffer.parts.unlockAll()
	s.buffer.mu.Lock()
	defer s.buffer.mu.Unlock()
	for _, l := range logs {
		if l.num < s.start.First {
			continue
		}
		s.fs.Kept().Add(l.num)
		err := replayLog(s.opts.FS, l, &replayer{&s.buffer, &s.registers.rows, needed, l.num, l.num >= elementsSince})
		if errors.Is(err, verify.ErrUnreadable) {
			return fmt.Errorf("engine: %s: %w", l.name, err)
		}
		if err != nil {
			return &CorruptError{File: l.name, Offset: -1, Err: err}
		}
	}
	return nil
}

// syncLogs syncs the logs of a process that was killed. They stay the only copy of the buffered rows, and no later sync covers them.
func syncLogs(fs vfs.FS, logs []logFile) error {
	for _, l := range logs {
		f, err := fs.Open(l.name)
		if err == nil {
			err = errors.Join(f.Sync(), f.Close())
		}
		if err != nil {
			return fmt.Errorf("engine: sync %s: %w", l.name, err)
		}
	}
	return nil
}

// logTarget gets the entries and the removed ranges of a log, in order. The bytes are valid only during a call.
type logTarget interface {
	add(entry []byte) error
	remove(lo, hi []byte)
}

func replayLog(fs vfs.FS, l logFile, to logTarget) error {
	f, err := verify.Open(fs, l.name)
	if err != nil {
		return err
	}
	defer func() { _ = f.Close() }() // it was read
	r := readRecords(record.NewReader, f, l.num)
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
		return p.registers.replay(entry)
	}
	key, row, err := rowbuffer.ParseEntry(entry)
	if err != nil {
		return err
	}
	p.buffer.written.add(key) // even if it is skipped: the next start may lack the note of the needed logs
	slot := bufferSlot(key)
	if t := p.writable(slot); t != nil {
		p.buffer.addTo(t.open, slot, key, row)
	}
	return nil
}

// remove removes a range. In a log without elements their ranges do not matter: later writes may be in Pebble only.
func (p *replayer) remove(lo, hi []byte) {
	p.buffer.written.addRange(lo, hi)
	if _, _, keys := keyRowSlots(lo, hi); !keys && !p.elements {
		return
	}
	first, last, some := bufferSlots(lo, hi)
	if !some {
		return
	}
	p.buffer.parts.eachStripe(first, last, func(chain int) {
		if t := p.writable(chain); t != nil {
			t.removeRange(lo, hi)
		}
	})
}

// writable returns the stripe of a chain; nil if what the log has of it is in tables.
func (p *replayer) writable(chain int) *stripe {
	if p.log < p.needed[chain/stripeSlots] {
		return nil
	}
	t := p.buffer.parts.stripe(chain)
	if t.open == nil { // it is overdue, or logs would pile up from crash to crash
		p.buffer.parts.of(chain).beginLocked(chain/stripeSlots, p.buffer.pool, p.log, logfs.Age{Files: -mostKept})
	}
	return t
}
