package layout

import (
	"encoding/binary"
	"errors"

	"github.com/cockroachdb/pebble/v2"

	"github.com/rondokv/rondo/engine/object"
)

// A long row is kept in pieces, because Pebble copies each value about four times when it flushes it, and Go cannot interrupt a copy:
//
//	the row's key           stub
//	'l' the row's key       stub                      index of long rows, for the next write of the key and for the drop of a range
//	'p' number:16 index:4   a piece of the row
//	'q' number:16           empty                     the pieces are written, their stub is not yet
//
//	stub   0xff  number:16  length:8  beginning of the row:12  crc32c:4
//
// A build that knows no pieces takes a stub for a row of a newer format.
const (
	SpaceLong    = 'l'
	SpacePieces  = 'p'
	SpacePending = 'q'

	stubFormat = 0xff
	StubBegins = 12 // older builds read the expiry there
	StubLen    = 1 + 16 + 8 + StubBegins + 4
)

// PiecesNumber names the pieces of one row: the store's incarnation and a counter.
type PiecesNumber [16]byte

// LocalPieces is set in the first byte of a PiecesNumber of a hint or register. These pieces get their own tables, which never move to the tier.
const LocalPieces = 0x80

// Stub stands for a long row.
type Stub struct {
	Number PiecesNumber
	Length int
	Begins []byte
}

// Append appends the stored form of the stub.
func (p *Stub) Append(dst []byte) []byte {
	at := len(dst)
	dst = append(append(dst, stubFormat), p.Number[:]...)
	dst = binary.BigEndian.AppendUint64(dst, uint64(p.Length))
	dst = append(dst, p.Begins...)
	return append(dst[:at], AppendCRC(dst[at:])...)
}

// ParseStub returns the stub that a value is; false when it is a row. REQUIRES: the value is of a space that may have long rows.
func ParseStub(v []byte) (Stub, bool) {
	if len(v) != StubLen || v[0] != stubFormat {
		return Stub{}, false
	}
	b, ok := CutCRC(v)
	if !ok {
		return Stub{}, false // as a row it is damaged, too
	}
	p := Stub{Length: int(binary.BigEndian.Uint64(b[17:])), Begins: b[25:]}
	copy(p.Number[:], b[1:])
	return p, true
}

// LongKey returns the key of a row in the index of long rows.
func LongKey(key []byte) []byte {
	return append(append(make([]byte, 0, 1+len(key)), SpaceLong), key...)
}

// PendingKey returns the key that marks pieces whose stub is not stored yet.
func PendingKey(n PiecesNumber) []byte { return append([]byte{SpacePending}, n[:]...) }

// PieceKey returns the key of one piece.
func PieceKey(n PiecesNumber, index uint32) []byte {
	return binary.BigEndian.AppendUint32(append(append(make([]byte, 0, 21), SpacePieces), n[:]...), index)
}

// PiecesEnd returns the end of the range of n's pieces.
func PiecesEnd(n PiecesNumber) []byte { return append(PieceKey(n, 1<<32-1), 0) }

// PiecesOf returns the range of n's pieces.
func PiecesOf(n PiecesNumber) object.Span { return object.Span{Lo: PieceKey(n, 0), Hi: PiecesEnd(n)} }

// Walk calls fn for each stored value of an iterator, until one fails. It closes the iterator.
func Walk(it *pebble.Iterator, fn func(key, v []byte) error) (err error) {
	for ok := it.First(); ok && err == nil; ok = it.Next() {
		var v []byte
		if v, err = it.ValueAndErr(); err == nil {
			err = fn(it.Key(), v)
		}
	}
	return errors.Join(err, it.Close())
}
