package object

import (
	"bytes"
	"encoding/binary"
	"slices"

	"github.com/rondokv/rondo/internal/invariants"
)

// A store may take an overwrite without reading the former key row: see docs/design/overwrites.md. It keeps the new row as a deferred row:
//
//	the key row's engine key | 00 00    an overwrite that is later than everything else of the key
//
// Readers see the result of Resolve in place of the key row. They see neither the deferred row nor the other rows of the key.

// deferredSub sorts directly behind the key row.
const deferredSub = "\x00\x00"

// AppendDeferredSub turns the engine key of a key row into the engine key of its deferred row.
func AppendDeferredSub(key []byte) []byte { return append(key, deferredSub...) }

// CutDeferredKey returns the engine key of the key row, if key is that of a deferred row.
func CutDeferredKey(key []byte) (row []byte, found bool) {
	n := len(key) - len(deferredSub)
	if n <= 0 || string(key[n:]) != deferredSub || KeyRowLen(key) != n {
		return nil, false
	}
	return key[:n:n], true
}

// IsKeyRow reports whether an engine key is that of a key row, and not that of a database or of a row behind a key row.
func IsKeyRow(key []byte) bool {
	return len(key) > ScanKeyLen && key[0] == SpaceData && KeyRowLen(key) == 0
}

// IsOverwrite reports whether an encoded row is all that a SET of a short string writes. Only such a row may be deferred.
func IsOverwrite(row []byte) bool {
	const (
		needed   = flagValue | flagTombstoneBelowValue | flagExpiryWithValue
		optional = flagExpiryAt | flagReplaced | flagReplacedSameWriter | flagBase | flagBytes
		longest  = ShortStringBytes + 128 // with the stamps
	)
	if len(row) < rowHeaderLen || len(row) > longest || rowKind(row[1]) != rowKindKey {
		return false
	}
	return binary.BigEndian.Uint16(row[2:])&^optional == needed && PeekDetached(row) == 0
}

// Deferral is what a store has of a key with a deferred row.
type Deferral struct {
	Row       []byte // the deferred row; nil if there is none
	Former    []byte // the key row, perhaps without its string; nil if there is none
	StringRow bool   // the former string has a row of its own
}

// Resolve appends the key row that readers see.
func (d *Deferral) Resolve(dst []byte) ([]byte, error) {
	const outlasting = flagTotals | flagSeen | flagSiblings
	if len(d.Former) < rowHeaderLen || binary.BigEndian.Uint16(d.Former[2:])&outlasting == 0 {
		return append(dst, d.Row...), nil
	}
	var merged, later KeyRow
	if err := merged.DecodeRow(d.Former); err != nil {
		return nil, err
	}
	if err := later.DecodeRow(d.Row); err != nil {
		return nil, err
	}
	invariants.Assert(!later.Tombstone.Before(merged.Version()), "object: a deferred row is not the latest write of its key")
	if _, err := merged.Merge(&later); err != nil {
		return nil, err
	}
	return merged.AppendWireRow(dst), nil
}

// unreadMark is Value.Replaced of a write whose writer has not read the key. It follows the stamps of all earlier readings, and is no node's
// stamp. Stored marks may have an incarnation, which means nothing.
func unreadMark(s Stamp) Stamp { return Stamp{HLC: s.HLC} }

// A Resolver turns an ascending scan of stored rows into the rows that readers see. It holds each key row back until it knows the next key.
// A scan that begins behind a key's deferred row shows the remaining rows of that key, which the overwrite has cleared.
type Resolver struct {
	from []byte
	emit func(key, row []byte) bool

	key, row []byte // of the latest key row
	held     bool   // that row was not emitted yet
	hides    bool   // the key has a deferred row
}

// NewResolver returns the Resolver of a scan from lo on. emit is the scan's callback. The scan must end at a ResolvedEnd.
func NewResolver(lo []byte, emit func(key, row []byte) bool) Resolver {
	return Resolver{from: lo, emit: emit}
}

// ResolvedEnd returns the end of a scan, moved behind the deferred row if it lies between that row and its key row.
func ResolvedEnd(hi []byte) []byte {
	if n := len(hi) - 1; n > 0 && hi[n] == 0 && KeyRowLen(hi) == n {
		return append(slices.Clip(hi), deferredSub...)
	}
	return hi
}

// Reach takes the next key, before its row is read. It reports whether the row is wanted, and whether the scan goes on.
func (r *Resolver) Reach(key []byte) (wanted, more bool) {
	if r.key == nil || !bytes.HasPrefix(key, r.key) {
		r.hides = false
	} else if string(key[len(r.key):]) == deferredSub {
		return true, true
	}
	more = r.End()
	return more && !r.hides, more
}

// Add takes a row that is wanted, and reports whether the scan goes on.
func (r *Resolver) Add(key, row []byte) (more bool, err error) {
	owner, deferred := CutDeferredKey(key)
	switch {
	case IsKeyRow(key):
		r.key, r.row = append(r.key[:0], key...), append(r.row[:0], row...)
		r.held = true
		return true, nil
	case !deferred:
		return r.emit(key, row), nil
	}
	d := Deferral{Row: row}
	if r.held {
		d.Former = r.row
	}
	r.key = append(r.key[:0], owner...)
	r.held, r.hides = false, true
	if bytes.Compare(owner, r.from) < 0 { // an earlier scan has shown the key
		return true, nil
	}
	resolved, err := d.Resolve(nil)
	return err == nil && r.emit(r.key, resolved), err
}

// ReplaceHeld converts the key row that is held back, if there is one. It is for a scan whose rows may stand for others.
func (r *Resolver) ReplaceHeld(convert func(row []byte) ([]byte, error)) (err error) {
	if r.held {
		r.row, err = convert(r.row)
	}
	return err
}

// End emits the row that is held back, and reports whether the scan would go on. Call it after the last row, but not after an error.
func (r *Resolver) End() (more bool) {
	if !r.held {
		return true
	}
	r.held = false
	return r.emit(r.key, r.row)
}

// ScanResolved is the Scan of a store that may have deferred rows. stored shows the rows as they are stored.
func ScanResolved(stored Scanner, lo, hi []byte, fn func(key, row []byte) bool) error {
	r := NewResolver(lo, fn)
	var bad error
	more := true
	err := stored.Scan(lo, ResolvedEnd(hi), func(key, row []byte) bool {
		var wanted bool
		if wanted, more = r.Reach(key); wanted {
			more, bad = r.Add(key, row)
		}
		return more
	})
	if err != nil {
		return err
	}
	if more {
		r.End()
	}
	return bad
}
