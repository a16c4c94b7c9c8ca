package journal

import (
	"encoding/binary"
	"errors"
	"math"

	"github.com/rondokv/rondo/datatype/object"
)

// periodBits is the logarithm of the ms in which all changes of a row share one entry.
const periodBits = 10

// Version describes a row for the journal. It is zero for a row that has only local fields.
type Version struct {
	Hash   uint64
	Latest object.HLC
	// Dead says that the row can be purged once the watermark has passed it and it has no elements.
	Dead bool
}

// Writer makes the entries of one partition. It has no state, and needs no lock.
type Writer struct {
	Keys
	// Window is the logarithm of the ms between two purge watermarks.
	Window uint8
	Hasher Hasher
	// Lifetime is not 0 for the name of a cache key. Only DeadSection needs it.
	Lifetime func(name []byte) int64
}

func roundDown(at object.HLC, bits uint8) object.HLC {
	return object.HLCOf(at.Millis() >> bits << bits)
}

// Period returns the time under which Change files an entry.
func (w *Writer) Period(at object.HLC) object.HLC { return roundDown(at, min(periodBits, w.Window)) }

// Change returns the entry for a version of a row.
func (w *Writer) Change(b *Buffer, key []byte, hash uint64, at object.HLC) object.Write {
	e := append(w.appendHead(b.take(headLen+len(key)+hashLen), Changes, w.Period(at)), key...)
	return object.Write{Key: e[:len(e):len(e)], Row: binary.BigEndian.AppendUint64(e[len(e):], hash)}
}

// Visit returns the entry that makes a purge visit a row once its watermark has reached a time.
func (w *Writer) Visit(b *Buffer, section Section, key []byte, at object.HLC) object.Write {
	e := append(w.appendHead(b.take(headLen+len(key)+1), section, roundDown(at, w.Window)), key...)
	return object.Write{Key: e[:len(e):len(e)], Row: append(e[len(e):], 0)}
}

// DeadSection returns the section for the purge of a key row or an element.
func (w *Writer) DeadSection(key []byte) Section {
	if k, err := object.ParseRowKey(key); err == nil && w.Lifetime(k.Ref.Name) != 0 {
		return DeadCache
	}
	return Dead
}

// KeyVersion describes a key row. A database row counts as a key row that has only its tombstone.
func (w *Writer) KeyVersion(key []byte, r *object.KeyRow, database object.Stamp) Version {
	if r.IsZero() {
		return Version{}
	}
	var room [192]byte
	v := Version{Hash: w.Hasher.RowHash(key, r.AppendCanonical(room[:0])), Latest: r.Version().HLC}
	for i := range r.Seen {
		v.Latest = max(v.Latest, r.Seen[i].Stamp.HLC)
	}
	if r.Value.Kind == object.ValueNone || !object.MaxOf(database, r.Tombstone).Before(r.Value.Stamp) {
		v.Dead = IsDead(r, database)
	}
	return v
}

// IsDead returns Version.Dead of a key row.
func IsDead(r *object.KeyRow, database object.Stamp) bool {
	if last := len(r.Totals) - 1; last >= 0 && len(r.Seen) == 0 && object.MaxOf(database, r.Tombstone).Before(r.Totals[last].Stamp) {
		return false // the usual counter
	}
	bare := r.Wire()
	left := bare.Left(database, math.MaxUint64)
	return left.IsZero()
}

// ElementVersion describes an element.
func (w *Writer) ElementVersion(key []byte, e *object.ElementRow) Version {
	var room [192]byte
	return Version{Hash: w.Hasher.RowHash(key, e.AppendCanonical(room[:0])), Latest: e.Stamp.HLC, Dead: e.Tombstone}
}

// StoredVersion describes an encoded row of any kind, or no row.
func (w *Writer) StoredVersion(key, row []byte, database object.Stamp) (Version, error) {
	if row == nil {
		return Version{}, nil
	}
	if object.KeyRowLen(key) > 0 {
		var e object.ElementRow
		if err := e.DecodeRow(row); err != nil {
			return Version{}, err
		}
		return w.ElementVersion(key, &e), nil
	}
	var r object.KeyRow
	if err := r.DecodeRow(row); err != nil {
		return Version{}, err
	}
	return w.KeyVersion(key, &r, database), nil
}

// AppendStored appends the entries of a row that is stored without a merge, and of its packed elements. Every owner has the live rows up to
// mark, so these rows get no entry.
func (w *Writer) AppendStored(dst []object.Write, key, row []byte, database object.Stamp, mark object.HLC) ([]object.Write, error) {
	k, err := object.ParseRowKey(key)
	if err != nil || object.IsLocalRow(key) {
		return dst, err
	}
	add := func(key, row []byte) bool {
		var v Version
		v, err = w.StoredVersion(key, row, database)
		if v.Latest > mark || v.Dead {
			dst = append(dst, w.Change(nil, key, v.Hash, v.Latest))
		}
		if v.Dead && !k.Database {
			dst = append(dst, w.Visit(nil, w.DeadSection(key), key, v.Latest))
		}
		return err == nil
	}
	var r object.KeyRow
	ok := add(key, row)
	if !ok || len(k.Sub) > 0 || r.DecodeRow(row) != nil || !r.HasElements {
		return dst, err
	}
	if cleared := object.MaxOf(database, r.Tombstone); !cleared.IsZero() {
		dst = append(dst, w.Visit(nil, w.DeadSection(key), AllElements(key), cleared.HLC))
	}
	_, bad := object.EachPacked(key, row, add)
	return dst, errors.Join(err, bad)
}

// Buffer holds the bytes of the entries of one batch. A nil Buffer allocates for each entry.
type Buffer struct{ chunk []byte }

const maxChunk = 64 << 10

// take returns an empty slice with room for n bytes.
func (b *Buffer) take(n int) []byte {
	if b == nil {
		return make([]byte, 0, n)
	}
	if cap(b.chunk)-len(b.chunk) < n {
		b.chunk = make([]byte, 0, max(n, min(2*cap(b.chunk), maxChunk)))
	}
	at := len(b.chunk)
	b.chunk = b.chunk[:at+n]
	return b.chunk[at : at : at+n]
}

// Reset makes the entries invalid, and keeps up to most bytes for the next batch.
func (b *Buffer) Reset(most int) {
	b.chunk = b.chunk[:0]
	if cap(b.chunk) > most {
		b.chunk = nil
	}
}
