package replog

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/internal/codec"
)

// A log's rows lie among those of the registers, which the engine keeps in memory and a restore drops. Each row ends with a checksum:
//
//	'm' 't' 0xff | log u16            -> format | merged u64 | lost u8 | breaks hlc u64 | promised position | base position
//	'm' 't' 0xff | log u16 | cell u32 -> format | merged u64 | segment
//
// merged is the index up to which the data had all entries when the row was stored. So a replica that starts knows of every merge that it has
// reported, and is still complete if the leader has dropped these entries meanwhile.
//
// A batch stores its new entries in a free cell. Cells are used again, so that most rows are replaced before they reach a table.

const (
	keyMarker  = 0xff // no register begins with it, because slots are smaller
	headKeyLen = 5
	prefixLen  = 1 + 8 // of every row: the format, and merged
	crcLen     = 4
)

// disk is what a replica knows of its stored rows.
type disk struct {
	stored, durable uint64 // the entries up to these indexes are in a batch, and in a durable batch
	cells           []cell // that have entries of the tail, by index
	free            []uint32
	used            uint32 // the cells from this number on were never used

	writes   []object.Write // of the next batch
	headDue  bool           // the next batch must have the head
	syncDue  bool           // the next batch must be synced
	batches  []batch        // that are not durable yet
	numbered uint64         // the latest batch
	settled  uint64         // the latest durable batch
	promised wire.Ballot    // in that batch
	retryAt  timing.Time    // when the writes of a refused batch are offered again; 0: the store takes batches

	entries []wire.LogEntry // scratch
}

type cell struct {
	number      uint32
	after, last uint64
}

// batch is what a batch of the log proves once it is durable.
type batch struct {
	stored, merged uint64
	promised       wire.Ballot
	sync           bool
	at             timing.Time
}

func (l *Log) headKey() []byte {
	return binary.BigEndian.AppendUint16([]byte{object.SpaceState, object.StateRegister, keyMarker}, l.number)
}

func (l *Log) cellKey(number uint32) []byte {
	return binary.BigEndian.AppendUint32(l.headKey(), number)
}

// Span returns the keys of the rows of all logs.
func Span() object.Span {
	return object.Span{Lo: []byte{object.SpaceState, object.StateRegister, keyMarker}, Hi: []byte{object.SpaceState, object.StateRegister + 1}}
}

// span returns the keys of all rows of the log.
func (l *Log) span() object.Span {
	return object.Span{Lo: l.headKey(), Hi: append(l.cellKey(1<<32-1), 0)}
}

func (l *Log) beginRow(room []byte) []byte {
	return binary.BigEndian.AppendUint64(append(room, object.RowFormat), l.merges.done)
}

func (l *Log) headRow() object.Write {
	var lost byte
	if l.lost {
		lost = 1
	}
	row := binary.BigEndian.AppendUint64(append(l.beginRow(nil), lost), uint64(l.breaks))
	row = wire.AppendPosition(wire.AppendPosition(row, wire.Position{Ballot: l.promised}), l.tail.base)
	return object.Write{Key: l.headKey(), Row: object.Seal(row)}
}

func (l *Log) cellRow(number uint32, s *wire.Segment) object.Write {
	row := l.beginRow(object.Room(prefixLen + s.Size() + crcLen))
	return object.Write{Key: l.cellKey(number), Row: object.Seal(s.AppendTo(row))}
}

// nextBatch puts all that has changed into r.
func (l *Log) nextBatch(now timing.Time, r *Ready) {
	d := &l.disk
	if now < d.retryAt {
		l.wakeAt(d.retryAt)
		return
	}
	d.retryAt = 0
	l.storeEntries()
	watched := l.watched > l.merges.stored && l.merges.done > l.merges.stored
	if d.headDue || watched && len(d.writes) == 0 {
		d.writes = append(d.writes, l.headRow())
	}
	if len(d.writes) == 0 {
		return
	}
	d.numbered++
	r.Writes, d.writes = d.writes, r.Writes
	r.Batch, r.Sync = d.numbered, d.syncDue
	d.batches = append(d.batches, batch{stored: d.stored, merged: l.merges.done, promised: l.promised, sync: d.syncDue, at: now})
	d.headDue, d.syncDue = false, false
	l.merges.stored = l.merges.done
}

// storeEntries gives cells to the entries that are only in memory.
func (l *Log) storeEntries() {
	d := &l.disk
	for d.stored < l.tail.last() {
		s := l.tail.segment(d.entries, d.stored, l.tail.last(), l.limits.FrameBytes)
		c := cell{number: d.freeCell(), after: d.stored, last: d.stored + uint64(len(s.Entries))}
		d.writes = append(d.writes, l.cellRow(c.number, &s))
		d.cells, d.stored = append(d.cells, c), c.last
		d.syncDue = d.syncDue || slices.ContainsFunc(s.Entries, func(e wire.LogEntry) bool { return e.Sync })
		clear(s.Entries)
		d.entries = s.Entries
	}
}

func (d *disk) freeCell() (number uint32) {
	if last := len(d.free) - 1; last >= 0 {
		number, d.free = d.free[last], d.free[:last]
		return number
	}
	d.used++
	return d.used - 1
}

// removeCells removes the rows of the cells from i up to j.
func (l *Log) removeCells(i, j int) {
	d := &l.disk
	for _, c := range d.cells[i:j] {
		d.writes = append(d.writes, object.Write{Key: l.cellKey(c.number)})
		d.free = append(d.free, c.number)
	}
	d.cells = slices.Delete(d.cells, i, j)
	if len(d.cells) == 0 {
		d.free, d.used = nil, 0
	}
}

// cellAfter returns the place of the first cell with an entry behind an index.
func (d *disk) cellAfter(index uint64) int {
	at, _ := slices.BinarySearchFunc(d.cells, index+1, func(c cell, index uint64) int { return cmp.Compare(c.last, index) })
	return at
}

// storeBase follows a move of the tail's base.
func (l *Log) storeBase() {
	d, base := &l.disk, l.tail.base.Index
	l.removeCells(0, d.cellAfter(base))
	d.stored, d.headDue = max(d.stored, base), true
}

// unstoreAfter follows the removal of the entries behind an index. The next batch stores the rest of a cell that is cut in two.
func (l *Log) unstoreAfter(index uint64) {
	d := &l.disk
	if at := d.cellAfter(index); at < len(d.cells) {
		d.stored = max(d.cells[at].after, l.tail.base.Index)
		l.removeCells(at, len(d.cells))
	}
	d.stored, d.durable = min(d.stored, index), min(d.durable, index)
	for i := range d.batches {
		d.batches[i].stored = min(d.batches[i].stored, index)
	}
}

// Rewrite returns all rows of the log, for a store whose copy of them is damaged. The caller stores them in place of all rows in Span. The next
// batch stores them too, so the log holds even if the caller fails.
func (l *Log) Rewrite() []object.Write {
	l.mu.Lock()
	defer l.mu.Unlock()
	d, span := &l.disk, l.span()
	l.removeCells(0, len(d.cells))
	d.writes, d.stored = []object.Write{{Key: span.Lo, End: span.Hi}}, l.tail.base.Index
	l.storeEntries()
	d.headDue, d.syncDue = true, true
	return append(slices.Clone(d.writes[1:]), l.headRow())
}

// load reads the stored rows.
func (l *Log) load(rows Scanner) error {
	type found struct {
		number uint32
		wire.Segment
	}
	var segments []found
	var damage error
	span, headed := l.span(), false
	err := rows.Scan(span.Lo, span.Hi, func(key, row []byte) bool {
		if damage = object.CheckRow(row); damage != nil {
			return false
		}
		if len(row) < prefixLen+crcLen {
			damage = fmt.Errorf("%w: a row of the log is too short", object.ErrCorrupt)
			return false
		}
		l.merges.done = max(l.merges.done, binary.BigEndian.Uint64(row[1:]))
		body := bytes.Clone(row[prefixLen : len(row)-crcLen])
		if len(key) == headKeyLen {
			headed, damage = true, l.loadHead(body)
			return damage == nil
		}
		f := found{number: binary.BigEndian.Uint32(key[headKeyLen:])}
		f.Segment, damage = wire.DecodeSegment(body)
		segments = append(segments, f)
		return damage == nil
	})
	if err = cmp.Or(err, damage); err != nil {
		return err
	}
	if !headed && segments != nil {
		return fmt.Errorf("%w: the log has no head", object.ErrCorrupt)
	}
	slices.SortFunc(segments, func(a, b found) int { return cmp.Compare(a.After.Index, b.After.Index) })
	for _, f := range segments {
		if err := l.loadCell(f.number, &f.Segment); err != nil {
			return err
		}
	}
	if l.merges.done > l.tail.last() {
		return fmt.Errorf("%w: the log ends before the merged entry %d", object.ErrCorrupt, l.merges.done)
	}
	d := &l.disk
	d.stored, d.durable = l.tail.last(), l.tail.last()
	d.findFreeCells()
	return nil
}

func (d *disk) findFreeCells() {
	taken := make([]bool, d.used)
	for _, c := range d.cells {
		taken[c.number] = true
	}
	for number := range d.used {
		if !taken[number] {
			d.free = append(d.free, number)
		}
	}
}

func (l *Log) loadHead(body []byte) error {
	r := codec.NewReader(body, object.ErrCorrupt)
	l.lost, l.breaks = r.Uint8() != 0, object.HLC(r.Uint64())
	l.promised, l.tail.base = wire.ReadPosition(&r).Ballot, wire.ReadPosition(&r)
	return r.End()
}

// loadCell adds the entries of the next cell. The first cell may begin before the base.
func (l *Log) loadCell(number uint32, s *wire.Segment) error {
	d, last := &l.disk, l.tail.last()
	c := cell{number: number, after: s.After.Index, last: s.After.Index + uint64(len(s.Entries))}
	follows := s.After == l.tail.position(last) || d.cells == nil && c.after < last
	if !follows || c.last <= last {
		return fmt.Errorf("%w: the log has a gap after entry %d", object.ErrCorrupt, last)
	}
	for _, e := range s.Entries[last-c.after:] {
		l.push(s.Ballot, e)
	}
	d.cells, d.used = append(d.cells, c), max(d.used, number+1)
	return nil
}
