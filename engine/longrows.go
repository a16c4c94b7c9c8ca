package engine

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/maphash"
	"slices"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/engine/layout"
	"github.com/rondokv/rondo/engine/rowbuffer"
)

const (
	longRow     = 1 << 20   // rows above it are kept in pieces, which package layout draws
	pieceLen    = 256 << 10 // of all but the last
	piecesBatch = 3         // pieces a batch: other writes run in between, and Pebble reuses the memory of a batch of this size
)

// longRows says which keys may have a long row. A write to any other key need not look for pieces to remove.
type longRows struct {
	seed   maphash.Seed
	all    atomic.Int64
	counts [1 << 13]atomic.Int32 // by the key's hash
	last   atomic.Uint64         // counter of layout.PiecesNumber
}

func (l *longRows) add(key []byte, n int) {
	l.counts[maphash.Bytes(l.seed, key)%uint64(len(l.counts))].Add(int32(n))
	l.all.Add(int64(n))
}

func (l *longRows) may(key []byte) bool {
	return l.all.Load() > 0 && l.counts[maphash.Bytes(l.seed, key)%uint64(len(l.counts))].Load() > 0
}

// openLong counts the long rows, and removes the pieces of writes that did not complete.
func (s *Store) openLong() error {
	s.long.seed = maphash.MakeSeed()
	b := s.db.NewBatch()
	err := s.damage.EachStored([]byte{layout.SpacePending}, []byte{layout.SpacePending + 1}, func(key, _ []byte) error {
		var n layout.PiecesNumber
		copy(n[:], key[1:])
		return errors.Join(b.DeleteRange(layout.PieceKey(n, 0), layout.PiecesEnd(n), nil), b.Delete(key, nil))
	})
	if err == nil && !b.Empty() {
		err = s.db.Apply(b, pebble.NoSync)
	}
	if err = errors.Join(err, b.Close()); err != nil {
		return fmt.Errorf("engine: remove pieces: %w", err)
	}
	return s.damage.EachStored([]byte{layout.SpaceLong}, []byte{layout.SpaceLong + 1}, func(key, _ []byte) error {
		s.long.add(key[1:], 1)
		return nil
	})
}

// longWrites is what a batch does to long rows.
type longWrites struct {
	now  map[string]layout.PiecesNumber // of the keys written so far that have or had a long row; zero: none now
	gone [][]byte                       // keys of long rows that the batch replaces
	rows []object.Write                 // for the write buffer
	// removes: ranges are among them.
	removes bool
	steps   stepFunc
}

// set adds a write to the batch.
func (l *longWrites) set(s *Store, b *pebble.Batch, w object.Write) error {
	if w.End != nil {
		if _, _, some := layout.Chains(w.Key, w.End); some {
			l.rows = slices.DeleteFunc(l.rows, func(r object.Write) bool { // the log has the range first
				return r.End == nil && bytes.Compare(r.Key, w.Key) >= 0 && bytes.Compare(r.Key, w.End) < 0
			})
			l.rows, l.removes = append(l.rows, w), true
		}
		return errors.Join(l.dropRange(s, b, w.Key, w.End), b.DeleteRange(w.Key, w.End, nil))
	}
	long := isLong(w)
	if long || len(l.now) > 0 || s.long.may(w.Key) {
		if err := l.replace(s, b, w.Key); err != nil {
			return err
		}
	}
	if !long {
		return l.put(b, w)
	}
	p, err := s.writePieces(w.Key, w.Row, l.steps)
	if err != nil {
		return err
	}
	l.now[string(w.Key)] = p.Number
	s.long.add(w.Key, 1)
	v := p.Append(nil)
	return errors.Join(b.Delete(layout.PendingKey(p.Number), nil), b.Set(layout.LongKey(w.Key), v, nil),
		l.put(b, object.Write{Key: w.Key, Row: v}))
}

// put adds a row to the batch, or to those for the write buffer.
func (l *longWrites) put(b *pebble.Batch, w object.Write) error {
	if layout.IsBuffered(w.Key) {
		l.rows = append(l.rows, w)
		return nil
	}
	return layout.Put(b, w.Key, w.Row)
}

// isLong reports whether a write's row is to be kept in pieces.
func isLong(w object.Write) bool { return len(w.Row) > longRow && layout.HasRowCodec(w.Key) }

// replace removes the pieces of the key's long row, if it has one.
func (l *longWrites) replace(s *Store, b *pebble.Batch, key []byte) error {
	n, known := l.now[string(key)]
	if !known {
		v, closer, err := s.db.Get(layout.LongKey(key))
		if errors.Is(err, pebble.ErrNotFound) {
			return nil
		}
		if err != nil {
			return s.damage.ReadError(key, err)
		}
		p, ok := layout.ParseStub(v)
		if err := closer.Close(); err != nil || !ok {
			return errors.Join(err, s.damage.Quarantine(key, object.ErrCorrupt))
		}
		n = p.Number
	}
	if n == (layout.PiecesNumber{}) {
		return nil
	}
	return l.drop(b, key, n)
}

func (l *longWrites) drop(b *pebble.Batch, key []byte, n layout.PiecesNumber) error {
	l.now[string(key)] = layout.PiecesNumber{}
	l.gone = append(l.gone, append([]byte(nil), key...))
	return errors.Join(b.DeleteRange(layout.PieceKey(n, 0), layout.PiecesEnd(n), nil), b.Delete(layout.LongKey(key), nil))
}

// dropRange removes the pieces of all long rows in [lo, hi), including rows that the batch has written.
func (l *longWrites) dropRange(s *Store, b *pebble.Batch, lo, hi []byte) error {
	if s.long.all.Load() == 0 {
		return nil
	}
	for key, n := range l.now { //lint:sorted the removals are independent of each other
		if n != (layout.PiecesNumber{}) && key >= string(lo) && key < string(hi) {
			if err := l.drop(b, []byte(key), n); err != nil {
				return err
			}
		}
	}
	return s.damage.EachStored(layout.LongKey(lo), layout.LongKey(hi), func(key, v []byte) error {
		if _, replaced := l.now[string(key[1:])]; replaced {
			return nil // the batch removes these pieces already
		}
		p, ok := layout.ParseStub(v)
		if !ok {
			return object.ErrCorrupt
		}
		return l.drop(b, key[1:], p.Number)
	})
}

// writePieces stores a row's pieces. The caller stores the stub that refers to them.
func (s *Store) writePieces(key, row []byte, steps stepFunc) (*layout.Stub, error) {
	p := &layout.Stub{Length: len(row), Begins: row[:layout.StubBegins]}
	binary.BigEndian.PutUint64(p.Number[:], uint64(s.start.Incarnation))
	binary.BigEndian.PutUint64(p.Number[8:], s.long.last.Add(1))
	if key[0] != object.SpaceData {
		p.Number[0] |= layout.LocalPieces
	}
	for index := uint32(0); len(row) > 0; {
		b := s.db.NewBatchWithSize(batchOverhead + piecesBatch*(pieceLen+2*writeOverhead+layout.StubLen))
		var err error
		if index == 0 {
			err = b.Set(layout.PendingKey(p.Number), nil, nil)
		}
		for i := 0; i < piecesBatch && len(row) > 0 && err == nil; i++ {
			n := min(len(row), pieceLen)
			err = b.Set(layout.PieceKey(p.Number, index), row[:n], nil)
			row = row[n:]
			index++
		}
		if err == nil {
			err = s.limitUnbuffered(b.Len())
		}
		if err == nil {
			err = s.db.Apply(b, pebble.NoSync)
		}
		if err = errors.Join(err, b.Close()); err != nil {
			return nil, fmt.Errorf("engine: store pieces: %w", err)
		}
		steps.reached(stepPieces)
	}
	return p, nil
}

// appendLong appends the row that a stub stands for. REQUIRES: its key is not written meanwhile.
func appendLong(dst []byte, db *pebble.DB, p *layout.Stub) ([]byte, error) {
	it, err := db.NewIter(nil)
	if err != nil {
		return nil, err
	}
	row, err := appendPieces(dst, it, p)
	return row, errors.Join(err, it.Close())
}

// appendPieces appends the row that a stub stands for, as the iterator that found it sees the store.
func appendPieces(dst []byte, found *pebble.Iterator, p *layout.Stub) ([]byte, error) {
	it, err := found.Clone(pebble.CloneOptions{IterOptions: &pebble.IterOptions{
		LowerBound: layout.PieceKey(p.Number, 0), UpperBound: layout.PiecesEnd(p.Number),
	}})
	if err != nil {
		return nil, err
	}
	at := len(dst)
	dst = object.Grow(dst, p.Length)
	err = layout.Walk(it, func(_, piece []byte) error {
		if len(dst)-at+len(piece) <= p.Length {
			dst = append(dst, piece...)
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	if len(dst)-at != p.Length {
		return nil, fmt.Errorf("%w: %d bytes of %d are there", object.ErrCorrupt, len(dst)-at, p.Length)
	}
	return dst, nil
}

// LongVersions tells the versions of long rows apart, without reading their pieces.
type LongVersions struct{ store *Store }

// NewLongVersions returns the LongVersions of a store.
func NewLongVersions(s *Store) LongVersions { return LongVersions{s} }

// Of returns a name that no other version of a data row has. It returns false if the row is short, absent or unreadable; Store.Get tells which.
func (v LongVersions) Of(key []byte) (version [16]byte, ok bool) {
	s := v.store
	if s.closed.Load() || !layout.IsBuffered(key) || !s.long.may(key) || s.hasDeferred(key) {
		return version, false
	}
	row, found := s.buffer.Get(nil, key)
	if found == rowbuffer.Unknown {
		stored, closer, err := s.db.Get(key)
		if err != nil {
			return version, false
		}
		defer func() { _ = closer.Close() }() // the value was read
		row = stored
	}
	p, ok := layout.ParseStub(row)
	return p.Number, ok && !s.damage.IsLost(key)
}

// Skimmer scans a store without reading the pieces of long rows.
type Skimmer struct{ store *Store }

// NewSkimmer returns the Skimmer of a store.
func NewSkimmer(s *Store) Skimmer { return Skimmer{s} }

// Skim is like Store.Scan, except that fn gets nil for a long row. size is the length of the row in either case.
// It shows deferred rows as they are stored.
func (k Skimmer) Skim(lo, hi []byte, fn func(key, row []byte, size int) bool) error {
	size := 0
	short := func(it *pebble.Iterator) ([]byte, error) {
		v, err := it.ValueAndErr()
		if p, long := layout.ParseStub(v); long && layout.HasRowCodec(it.Key()) {
			size = p.Length
			return nil, err
		}
		size = len(v)
		return rowAt(it)
	}
	return k.store.scan(k.store.iterate, scanMode{read: short, stored: true}, lo, hi, func(key, row []byte) bool { return fn(key, row, size) })
}
