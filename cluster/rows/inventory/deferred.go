package inventory

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/rondokv/rondo/cluster/rows"
	"github.com/rondokv/rondo/datatype/object"
)

// The totals leave out deferred rows, and count the former key rows. To settle a deferred row is to store it as its key row. That happens
// before any other write of the key row, and otherwise in a pass over the partition. See docs/design/overwrites.md.

// backlog names the deferred rows that the next pass must settle.
type backlog struct {
	added int64   // deferred rows since the last pass began
	list  keyList // their key rows, unless they are unlisted
	// unlisted says that the next pass must read the index. A scan of the index passes all deleted entries, so it is worth its cost only
	// for many rows.
	unlisted bool
}

// keyList has engine keys of key rows.
type keyList struct {
	keys  [][]byte
	bytes int // of memory, for all keys that were added
}

// add adds a copy of a key.
func (l *keyList) add(key []byte) {
	const overhead = 32
	l.keys = append(l.keys, bytes.Clone(key))
	l.bytes += len(key) + overhead
}

func appendDeferredEntry(dst []byte, first object.Slot, key []byte) []byte {
	return append(append(object.AppendSideKey(dst, object.SpaceExpiry, first), kindDeferred), key...)
}

// Deferred returns about how many deferred rows the partition has. It is 0 only if there are none, except while the partition is Scanning.
func (p *Partition) Deferred() int64 { return p.state.deferred }

// MayHaveDeferred reports whether the partition may have deferred rows.
func (p *Partition) MayHaveDeferred() bool { return p.state.deferred > 0 || p.Scanning() }

// Admits reports whether an overwrite above a time may be deferred. It must be later than all stored rows.
func (p *Partition) Admits(above object.HLC) bool { return p.o.Latest <= above && !p.Scanning() }

// MayDefer reports whether an overwrite may leave the former row unread.
func (p *Partition) MayDefer(o rows.Overwrite) bool {
	return p.Admits(o.UpTo) && !(o.Resets && p.Counters().MayHave(object.KeyName(o.Key)))
}

// ExpiresSoon reports whether the expiry of a deferred row gets its entry at once, so that the sweep is on time. If the row is replaced,
// that entry stays until it is due. So a later expiry gets its entry only when the row is settled.
func ExpiresSoon(at int64, written object.HLC) bool {
	const hour = 3_600_000
	return at-written.UnixMilli() <= hour
}

// indexDeferred adds or removes the entries of a deferred row. count is that of its write.
func (b *Batch) indexDeferred(key, row []byte, count *rows.Count) {
	first := b.p.o.First
	entry := b.take(appendDeferredEntry(b.buf, first, key))
	if row == nil {
		b.Writes = append(b.Writes, object.Write{Key: entry})
		b.state.deferred = max(b.state.deferred-1, 1) // only the end of a pass proves that none is left
		return
	}
	b.Writes = append(b.Writes, entryWrite(entry))
	b.state.deferred++
	b.deferred = append(b.deferred, key)
	if at := ExpiryOf(row); at != 0 && ExpiresSoon(at, count.Latest) {
		b.addEntry(Entry{at, key}, keysExpire)
	}
}

// commitBacklog adds the deferred rows of a stored batch to the backlog.
func (p *Partition) commitBacklog(b *Batch) {
	l := &p.backlog
	l.added += int64(len(b.deferred)) + b.found
	l.unlisted = l.unlisted || b.found > 0
	for i := 0; i < len(b.deferred) && !l.unlisted; i++ {
		l.list.add(b.deferred[i])
		l.unlisted = l.list.bytes > p.o.ListedBytes
	}
	if l.unlisted {
		l.list = keyList{}
	}
}

// Pass walks over the keys that had deferred rows at its beginning. A partition has one pass at a time. Only Abandon needs the lock.
type Pass struct {
	p     *Partition
	ahead keyList // that Next returns
	from  []byte  // where the further keys begin in the index; nil if there are none
}

// BeginPass begins a pass. The driver must end it with a Change that has Passed set, or with Abandon.
func (p *Partition) BeginPass() *Pass {
	pass := &Pass{p: p, ahead: p.backlog.list}
	slices.SortFunc(pass.ahead.keys, bytes.Compare)
	if p.backlog.unlisted {
		pass.from = appendDeferredEntry(nil, p.o.First, nil)
	}
	p.backlog = backlog{}
	return pass
}

// Next returns up to so many of the keys that ReadAhead has provided, in ascending order, and whether they are the last of the pass.
func (s *Pass) Next(most int) (keys [][]byte, last bool) {
	n := min(most, len(s.ahead.keys))
	keys, s.ahead.keys = s.ahead.keys[:n], s.ahead.keys[n:]
	return keys, len(s.ahead.keys) == 0 && s.from == nil
}

// ReadAhead provides keys for Next, unless some are left. It reads the index until the keys take about so many bytes, and calls yield
// between its scans. It returns the memory that the keys take.
func (s *Pass) ReadAhead(most int, yield func()) (held int, err error) {
	// scanBytes limits the keys of one scan, which cannot yield.
	const scanBytes = 64 << 10
	if len(s.ahead.keys) > 0 {
		return s.ahead.bytes, nil
	}
	s.ahead = keyList{}
	for s.from != nil && s.ahead.bytes < most {
		if err := s.scan(min(s.ahead.bytes+scanBytes, most)); err != nil {
			return 0, err
		}
		yield()
	}
	return s.ahead.bytes, nil
}

// scan adds keys of the index until the pass holds so many bytes.
func (s *Pass) scan(most int) error {
	o, l := &s.p.o, &s.ahead
	var bad error
	err := o.Host.Scan(s.from, append(object.AppendSideKey(nil, object.SpaceExpiry, o.First), kindDeferred+1), func(entry, _ []byte) bool {
		if !object.IsKeyRow(entry[kindLen:]) {
			bad = errRow
			return false
		}
		l.add(entry[kindLen:])
		return l.bytes < most
	})
	switch err = errors.Join(err, bad); {
	case err != nil:
		return err
	case l.bytes < most:
		s.from = nil
	default:
		s.from = append(appendDeferredEntry(s.from[:0], o.First, l.keys[len(l.keys)-1]), 0)
	}
	return nil
}

// Abandon ends a pass that has not settled all its keys.
func (s *Pass) Abandon() { s.p.backlog.list, s.p.backlog.unlisted = keyList{}, true }

// Settlement is the change that settles some deferred rows.
type Settlement struct {
	Change
	// Purge is up to where a deleted key leaves no row. It is 0 unless the node is standalone.
	Purge object.HLC
	// DropsElements says that the driver must drop what it caches of collections.
	DropsElements bool
	// Damage is the error of a key that SettleListed has left out.
	Damage error

	keys map[string]bool
	rows []byte // of Writes
	buf  []byte // empty; for the rows that one key has in the store
	need int    // bytes, of those rows of the previous key
	// precedes says that the Host's tombstones include a Change that follows the settlement, and may never be stored.
	precedes bool
}

// Reset begins the next settlement of a pass. It keeps the memory, and Damage.
func (s *Settlement) Reset(purge object.HLC) {
	clear(s.keys)
	s.Change = Change{Writes: s.Writes[:0], Counts: s.Counts[:0]}
	s.Purge = purge
	s.DropsElements = false
	s.rows = s.rows[:0]
}

// SettleWritten adds the deferred rows of the key rows that a batch writes. The settlement must be stored before that batch is prepared.
func (p *Partition) SettleWritten(s *Settlement, ws []object.Write) error {
	s.precedes = true
	for i := range ws {
		if ws[i].End != nil || !object.IsKeyRow(ws[i].Key) {
			continue
		}
		if _, err := p.Settle(s, ws[i].Key); err != nil {
			return err
		}
	}
	return nil
}

// SettleListed is Settle for the keys of a pass. It leaves out damaged keys, and removes the entries without a row.
func (p *Partition) SettleListed(s *Settlement, keys ...[]byte) error {
	for _, key := range keys {
		switch found, err := p.Settle(s, key); {
		case errors.Is(err, object.ErrCorrupt):
			s.Damage = err
		case err != nil:
			return err
		case !found:
			s.Writes = append(s.Writes, object.Write{Key: object.AppendDeferredSub(slices.Clip(key))})
		}
	}
	return nil
}

// SettleAll adds all deferred rows, apart from any Pass. warm is called with their key rows first. REQUIRES: they are few.
func (p *Partition) SettleAll(s *Settlement, warm func(keys [][]byte)) error {
	all := Pass{p: p, from: appendDeferredEntry(nil, p.o.First, nil)}
	if err := all.scan(math.MaxInt); err != nil {
		return err
	}
	warm(all.ahead.keys)
	return p.SettleListed(s, all.ahead.keys...)
}

// Settle adds the deferred row of a key row, and reports whether it has one. An error adds nothing.
func (p *Partition) Settle(s *Settlement, key []byte) (found bool, err error) {
	if s.keys[string(key)] {
		return true, nil
	}
	s.buf = slices.Grow(s.buf, s.need)
	d, err := p.o.Host.Deferral(s.buf, key)
	s.need = len(d.Row) + len(d.Former)
	at := placeOf(key)
	tombstone := p.o.Host.Tombstone(at)
	if err == nil && d.Row != nil && s.precedes {
		tombstone, err = StoredTombstone(p.o.Host, p.o.First, at.DB)
	}
	if err == nil && d.Row != nil {
		err = s.add(key, &d, tombstone)
	}
	if err != nil {
		return false, fmt.Errorf("settle a deferred write: %w", err)
	}
	return d.Row != nil, nil
}

// StoredTombstone reads the tombstone of a database in the partition that begins at a slot.
func StoredTombstone(r rows.Reader, first object.Slot, db uint8) (object.Stamp, error) {
	var row object.DatabaseRow
	encoded, err := r.Get(nil, object.AppendDatabaseKey(nil, first, db))
	if encoded != nil {
		err = row.DecodeRow(encoded)
	}
	return row.Tombstone, err
}

func (s *Settlement) add(key []byte, d *object.Deferral, tombstone object.Stamp) error {
	was, now := object.KeyState{Database: tombstone}, object.KeyState{Database: tombstone}
	all, err := d.Resolve(s.rows)
	if err != nil {
		return err
	}
	row := slices.Clip(all[len(s.rows):])
	s.rows = all
	err = now.Row.DecodeRow(row)
	if err == nil && d.Former != nil {
		err = was.Row.DecodeRow(d.Former)
	}
	if err != nil {
		return err
	}
	if s.keys == nil {
		s.keys = make(map[string]bool)
	}
	s.keys[string(key)] = true
	if s.Purge != 0 && now.Row.Value.Kind == object.ValueNone && now.Row.Collect(tombstone, s.Purge) {
		row = nil
	}
	key = slices.Clip(key)
	s.Writes = append(s.Writes, object.Write{Key: key, Row: row, WasShort: was.Row.Value.Len() < object.MinHeadString})
	s.Writes = append(s.Writes, object.Write{Key: object.AppendDeferredSub(key)})
	if d.StringRow {
		s.Writes = append(s.Writes, object.Write{Key: object.AppendStringSub(key)})
	}
	if was.Row.HasElements && was.Row.Packed == nil {
		lo, hi := object.ElementRange(key)
		s.Writes = append(s.Writes, object.Write{Key: lo, End: hi})
		s.DropsElements = true
	}
	at := placeOf(key)
	s.Counts = append(s.Counts, rows.Count{
		Slot: at.Slot, DB: at.DB, Key: key, Before: rows.PresenceOf(&was), After: rows.PresenceOf(&now),
		News: rows.News{Quiet: true}, Loaded: true, OldExpiry: was.Row.Expiry.At,
	})
	return nil
}
