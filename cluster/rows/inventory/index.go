package inventory

import (
	"bytes"
	"encoding/binary"
	"errors"
	"math"
	"slices"

	"github.com/rondokv/rondo/cluster/rows"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/internal/invariants"
)

// Never is later than every expiry.
const Never = math.MaxInt64

const (
	kindExpiry = iota
	kindLeftovers
	kindDeferred

	kindLen  = object.SideKeyLen + 1
	entryLen = kindLen + 8
)

// Entry says that a row expires.
type Entry struct {
	At  int64  // ms since the Unix epoch
	Row []byte // the engine key
}

// Before reports whether e precedes another entry in the index.
func (e Entry) Before(other Entry) bool {
	return e.At < other.At || e.At == other.At && bytes.Compare(e.Row, other.Row) < 0
}

// AppendKey appends the key of the entry in the partition that begins at a slot.
func (e Entry) AppendKey(dst []byte, first object.Slot) []byte {
	dst = append(object.AppendSideKey(dst, object.SpaceExpiry, first), kindExpiry)
	return append(binary.BigEndian.AppendUint64(dst, uint64(e.At)), e.Row...)
}

// AppendLeftoversKey appends the key of the entry which says that a key may have leftover rows. owner is the engine key of the key row.
func AppendLeftoversKey(dst []byte, first object.Slot, owner []byte) []byte {
	return append(append(object.AppendSideKey(dst, object.SpaceExpiry, first), kindLeftovers), owner...)
}

// entryWrite stores an entry. Its row means nothing, but must not be empty.
func entryWrite(key []byte) object.Write { return object.Write{Key: key, Row: key[:1]} }

// Scanner is the part of a store that Entries reads.
type Scanner interface {
	Scan(lo, hi []byte, fn func(key, row []byte) bool) error
}

// Entries calls fn with a partition's entries in [from, until), the earliest first, until fn returns false. Row is valid during the call.
// It needs no lock.
func Entries(r Scanner, first object.Slot, from, until Entry, fn func(Entry) bool) error {
	var bad error
	err := r.Scan(from.AppendKey(nil, first), until.AppendKey(nil, first), func(key, _ []byte) bool {
		if len(key) <= entryLen {
			bad = errRow
			return false
		}
		return fn(Entry{int64(binary.BigEndian.Uint64(key[kindLen:])), key[entryLen:]})
	})
	return errors.Join(err, bad)
}

// ExpiryOf returns the time of a row's entry; 0 if it needs none.
func ExpiryOf(row []byte) int64 {
	at, _ := object.PeekExpiry(row)
	return entryTime(at)
}

func entryTime(at int64) int64 {
	if at < 0 {
		return 1
	}
	return at
}

// mayExpire reports whether the rows of a kind of element can hold an expiry. Commands set one only for the fields of hashes.
func mayExpire(kind byte) bool {
	return kind == object.SubHashField || kind == object.SubSetMember || kind == object.SubZSetMember
}

// classify returns the flag for the expiry of a data row, 0 if it can have none. owner is the row's key if that may have leftovers.
func classify(key []byte) (expires flags, owner []byte) {
	switch n := object.KeyRowLen(key); {
	case len(key) <= object.ScanKeyLen: // a database
	case n == 0:
		return keysExpire, nil
	case mayExpire(key[n]):
		return fieldsExpire, nil
	case rows.MayLeave(key[n]):
		return 0, key[:n]
	}
	return 0, nil
}

// index moves the entry of a written row, and notes a counter. count may be nil.
func (b *Batch) index(w *object.Write, count *rows.Count) {
	o := &b.p.o
	expires, owner := classify(w.Key)
	if owner != nil && w.Row != nil && !bytes.Equal(owner, b.owner) {
		b.Writes, b.owner = append(b.Writes, entryWrite(b.take(AppendLeftoversKey(b.buf, o.First, owner)))), owner
	}
	if expires == 0 {
		return
	}
	if expires == keysExpire {
		b.addCounters(counterOf(w.Key, w.Row))
	}
	was, now := int64(0), ExpiryOf(w.Row)
	switch {
	case count != nil && count.Loaded:
		was = entryTime(count.OldExpiry)
		if was == now {
			return
		}
	case b.p.state.flags&expires != 0:
		// This is not the former version if the batch has the row twice, so the new entry is always written. After an error the old entry stays.
		old, _ := o.Host.Get(nil, w.Key)
		was = ExpiryOf(old)
	}
	switch {
	case was == 0 && now != 0:
		b.Added++
	case was != 0 && now == 0:
		b.Deleted++
	}
	if was != 0 && was != now {
		b.Writes = append(b.Writes, object.Write{Key: b.take(Entry{was, w.Key}.AppendKey(b.buf, o.First))})
	}
	if now != 0 {
		b.addEntry(Entry{now, w.Key}, expires)
	}
}

func (b *Batch) addEntry(e Entry, kind flags) {
	b.Writes = append(b.Writes, entryWrite(b.take(e.AppendKey(b.buf, b.p.o.First))))
	b.state.flags |= kind
	b.Due = min(b.Due, e.At)
}

// indexBundle is index for the element rows of a bundle.
func (b *Batch) indexBundle(bundle []byte) {
	if b.bundles == nil {
		b.bundles = new(object.Unbundler)
	}
	ws, err := b.bundles.Writes(bundle)
	invariants.Assert(err == nil, "inventory: a new bundle does not decode")
	for i := range ws {
		if ws[i].Key[0] == object.SpaceData {
			b.index(&ws[i], nil)
		}
	}
	b.owner = bytes.Clone(b.owner) // the next bundle overwrites ws
}

// removeElements leaves the entries of a large hash to Tidy, since there may be millions.
func (b *Batch) removeElements(owner []byte) {
	if b.state.flags&fieldsExpire == 0 {
		return
	}
	fields := object.Span{Lo: append(slices.Clip(owner), object.SubHashField), Hi: append(slices.Clip(owner), object.SubHashField+1)}
	if hasRows(b.p.o.Host, fields) {
		b.state.flags |= untidy
		b.p.tidyAgain = true
	}
}

// Stale reports whether the row of an entry is gone, or has another expiry.
func (e Entry) Stale(r rows.Reader) (bool, error) {
	row, err := r.Get(nil, e.Row)
	return err == nil && ExpiryOf(row) != e.At, err
}

// NextToTidy returns the entries for the next call of Tidy. It may pass many deleted entries, so it may overlap with all calls except Tidy.
func (p *Partition) NextToTidy() (some []Entry, err error) {
	err = Entries(p.o.Host, p.o.First, p.tidyFrom, Entry{At: Never}, func(e Entry) bool {
		some = append(some, Entry{e.At, bytes.Clone(e.Row)})
		return len(some) <= p.o.StepRows
	})
	return some, err
}

// Tidy fills b with the next step of a pass that removes the stale entries of fields. It reports whether the pass has more steps.
func (p *Partition) Tidy(b *Batch, some []Entry) (more bool) {
	b.begin(p)
	if p.tidyFrom.Row == nil {
		p.tidyAgain = false
	}
	for _, e := range some {
		if object.KeyRowLen(e.Row) == 0 {
			continue
		}
		if stale, _ := e.Stale(p.o.Host); stale { // an unreadable row keeps its entry
			b.Writes = append(b.Writes, object.Write{Key: e.AppendKey(nil, p.o.First)})
			b.Deleted++
		}
	}
	p.tidyFrom, more = Entry{}, len(some) > p.o.StepRows
	if more {
		p.tidyFrom = some[len(some)-1]
	} else if !p.tidyAgain {
		b.state.flags &^= untidy
	}
	b.end()
	return more
}
