package inventory

import (
	"bytes"
	"errors"
	"slices"

	"github.com/rondokv/rondo/cluster/rows"
	"github.com/rondokv/rondo/datatype/object"
)

const (
	// rowBytes is how many bytes of a long row count as one more row of a step.
	rowBytes = 4 << 10
	// skipAfter is after how many needless rows a walk jumps.
	skipAfter = 32
	// stepsAtOnce is how many steps a recount may take within its batch. A longer recount is left to Scan.
	stepsAtOnce = 4
)

// walk reads the rows that counts or entries depend on.
type walk struct {
	from   rows.Reader
	dbs    object.DBSet
	fields bool // the elements that may expire are needed
	budget int  // rows
	visit  func(key, row []byte) error
}

// run walks over a span, and returns where the budget ended; nil at the end of the span.
func (w *walk) run(span object.Span) (next []byte, err error) {
	for next = span.Lo; next != nil && w.budget > 0 && err == nil; {
		next, err = w.untilJump(next, span.Hi)
		if bytes.Compare(next, span.Hi) >= 0 {
			next = nil
		}
	}
	return next, err
}

func (w *walk) untilJump(lo, hi []byte) (next []byte, err error) {
	var bad error
	needless := 0
	err = w.from.Scan(lo, hi, func(key, row []byte) bool {
		if w.budget <= 0 {
			next = bytes.Clone(key)
			return false
		}
		w.budget -= 1 + len(row)/rowBytes
		at, n := placeOf(key), object.KeyRowLen(key)
		if !w.dbs.Has(at.DB) {
			next = at.span().Hi
			return false
		}
		bad = w.visit(key, row)
		needless++
		if n == 0 || w.fields && mayExpire(key[n]) {
			needless = 0
		}
		if needless == skipAfter {
			next = append(bytes.Clone(key[:n]), key[n]+1)
		}
		return bad == nil && next == nil
	})
	return next, errors.Join(err, bad)
}

// Scan fills b with the next step of the scan, and with its new position. REQUIRES: Scanning.
func (p *Partition) Scan(b *Batch) error {
	b.begin(p)
	s, l := &b.state, Load{First: p.o.First}
	w := walk{from: p.o.Host, dbs: s.dbs, budget: p.o.StepRows}
	if s.flags&indexing != 0 {
		w.dbs, w.fields = object.AllDBs(), true
	}
	w.visit = func(key, row []byte) error {
		if w.fields {
			l.index(key, row)
		}
		return l.Count(key, row, p.o.Host.Tombstone(placeOf(key)))
	}
	next, err := w.run(object.Span{Lo: []byte(s.next), Hi: object.AppendSlotKey(nil, uint16(s.end))})
	if err != nil {
		return err
	}
	b.note(&l)
	b.Writes = append(b.Writes, l.Entries...)
	for _, u := range l.Totals {
		if s.dbs.Has(u.DB) {
			b.add(u.Place, u.Totals)
		}
	}
	s.next = string(next)
	if next == nil {
		*s = state{flags: s.flags &^ indexing, deferred: s.deferred, counters: s.counters}
	}
	b.end()
	return nil
}

// Remaining estimates the share of the partition that the scan has yet to read.
func (p *Partition) Remaining() float64 {
	if !p.Scanning() {
		return 0
	}
	var key [object.ScanKeyLen]byte
	copy(key[:], p.state.next)
	slot, _, hash := object.ParseScanKey(key[:])
	return (float64(p.state.end-slot) - float64(hash)/(1<<object.HashBits)) / float64(p.o.End-p.o.First)
}

// recount replaces the totals of a range: at once if it has few rows, or else by a scan. Stored keys count only in the occupied places.
func (b *Batch) recount(r Range, writes []object.Write, occupied func(Place) bool) {
	keys := int64(0)
	for at := range b.p.usedPlaces(r) {
		keys += b.p.o.Host.Totals(at).Keys
	}
	if !r.Index && keys <= int64(stepsAtOnce*b.p.o.StepRows) && b.state.dbs.Intersect(r.DBs).Empty() {
		if sums, ok := b.p.countAtOnce(r, writes, occupied); ok {
			for at := range r.places {
				b.set(at, sums[at])
			}
			return
		}
	}
	b.zero(b.state.widen(r))
}

// countAtOnce returns the totals of a range as they will be after the writes; false if there are too many rows, or if one is unreadable.
func (p *Partition) countAtOnce(r Range, writes []object.Write, occupied func(Place) bool) (map[Place]Totals, bool) {
	var l Load
	written := make(map[string]bool)
	count := func(key, row []byte) error {
		if row == nil || written[string(key)] {
			return nil
		}
		return l.Count(key, row, p.o.Host.Tombstone(placeOf(key)))
	}
	for _, w := range slices.Backward(writes) {
		if object.IsKeyRow(w.Key) {
			if err := count(w.Key, w.Row); err != nil {
				return nil, false
			}
			written[string(w.Key)] = true
		}
	}
	w := walk{from: p.o.Host, dbs: r.DBs, budget: stepsAtOnce * p.o.StepRows, visit: count}
	for at := range r.places {
		if !occupied(at) {
			continue
		}
		if next, err := w.run(at.span()); next != nil || err != nil {
			return nil, false
		}
	}
	sums := make(map[Place]Totals)
	for _, u := range l.Totals {
		sums[u.Place] = sums[u.Place].plus(u.Totals)
	}
	return sums, true
}

// Load collects the totals and the entries of stored rows. It needs no lock.
type Load struct {
	First   object.Slot // of the partition
	Entries []object.Write
	Totals  []Update // each place once, if the rows were added in order

	flags  flags
	due    int64
	latest object.HLC
	owner  []byte

	deferred int64 // rows
	counters Prefixes
}

// Add adds a data row of any kind. tombstone is that of its database.
func (l *Load) Add(key, row []byte, tombstone object.Stamp) error {
	l.index(key, row)
	return l.Count(key, row, tombstone)
}

func (l *Load) index(key, row []byte) {
	if owner, deferred := object.CutDeferredKey(key); deferred {
		l.Entries = append(l.Entries, entryWrite(appendDeferredEntry(nil, l.First, owner)))
		l.deferred++
		key = owner
	}
	expires, owner := classify(key)
	if owner != nil && !bytes.Equal(owner, l.owner) {
		entry := AppendLeftoversKey(nil, l.First, owner)
		l.Entries, l.owner = append(l.Entries, entryWrite(entry)), entry[kindLen:]
	}
	if at := ExpiryOf(row); at != 0 && expires != 0 {
		l.Entries = append(l.Entries, entryWrite(Entry{at, key}.AppendKey(make([]byte, 0, entryLen+len(key)), l.First)))
		l.flags |= expires
		if l.due == 0 || at < l.due {
			l.due = at
		}
	}
}

// Count is Add without the entries.
func (l *Load) Count(key, row []byte, tombstone object.Stamp) error {
	if !object.IsKeyRow(key) {
		return nil
	}
	k := object.KeyState{Database: tombstone}
	if err := k.Row.DecodeRow(row); err != nil {
		return err
	}
	if k.Row.Partial() {
		l.flags |= unsized
	}
	l.counters |= counterOf(key, row)
	l.latest = max(l.latest, rows.LatestOf(&k.Row))
	if at := placeOf(key); len(l.Totals) == 0 || l.Totals[len(l.Totals)-1].Place != at {
		l.Totals = append(l.Totals, Update{Place: at})
	}
	last := &l.Totals[len(l.Totals)-1]
	last.Totals = last.plus(totalsOf(key, rows.PresenceOf(&k)))
	return nil
}
