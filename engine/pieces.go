package engine

import (
	"encoding/binary"
	"errors"
	"fmt"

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
	spaceLong    = 'l'
	spacePieces  = 'p'
	spacePending = 'q'

	stubFormat = 0xff
	stubBegins = 12 // older builds read the expiry there
	stubLen    = 1 + 16 + 8 + stubBegins + 4

	longRow     = 1 << 20   // rows above it are kept in pieces
	pieceLen    = 256 << 10 // of all but the last
	piecesBatch = 3         // pieces a batch: other writes run in between, and Pebble reuses the memory of a batch of this size
)

// piecesNumber names the pieces of one row: the store's incarnation and a counter.
type piecesNumber [16]byte

// localPieces is set in the first byte of a piecesNumber of a hint or register. These pieces get their own tables, which never move to the tier.
const localPieces = 0x80

// stub stands for a long row.
type stub struct {
	number piecesNumber
	length int
	begins []byte
}

func (p *stub) append(dst []byte) []byte {
	at := len(dst)
	dst = append(append(dst, stubFormat), p.number[:]...)
	dst = binary.BigEndian.AppendUint64(dst, uint64(p.length))
	dst = append(dst, p.begins...)
	return append(dst[:at], appendCRC(dst[at:])...)
}

// parseStub returns the stub that a value is; false when it is a row. REQUIRES: the value is of a space that may have long rows.
func parseStub(v []byte) (stub, bool) {
	if len(v) != stubLen || v[0] != stubFormat {
		return stub{}, false
	}
	b, ok := cutCRC(v)
	if !ok {
		return stub{}, false // as a row it is damaged, too
	}
	p := stub{length: int(binary.BigEndian.Uint64(b[17:])), begins: b[25:]}
	copy(p.number[:], b[1:])
	return p, true
}

func longKey(key []byte) []byte {
	return append(append(make([]byte, 0, 1+len(key)), spaceLong), key...)
}

func pendingKey(n piecesNumber) []byte { return append([]byte{spacePending}, n[:]...) }

func pieceKey(n piecesNumber, index uint32) []byte {
	return binary.BigEndian.AppendUint32(append(append(make([]byte, 0, 21), spacePieces), n[:]...), index)
}

// piecesEnd returns the end of the range of n's pieces.
func piecesEnd(n piecesNumber) []byte { return append(pieceKey(n, 1<<32-1), 0) }

// appendLong appends the row that a stub stands for. REQUIRES: its key is not written meanwhile.
func appendLong(dst []byte, db *pebble.DB, p *stub) ([]byte, error) {
	it, err := db.NewIter(nil)
	if err != nil {
		return nil, err
	}
	row, err := appendPieces(dst, it, p)
	return row, errors.Join(err, it.Close())
}

// appendPieces appends the row that a stub stands for, as the iterator that found it sees the store.
func appendPieces(dst []byte, found *pebble.Iterator, p *stub) ([]byte, error) {
	it, err := found.Clone(pebble.CloneOptions{IterOptions: &pebble.IterOptions{
		LowerBound: pieceKey(p.number, 0), UpperBound: piecesEnd(p.number),
	}})
	if err != nil {
		return nil, err
	}
	at := len(dst)
	dst = object.Grow(dst, p.length)
	err = walk(it, func(_, piece []byte) error {
		if len(dst)-at+len(piece) <= p.length {
			dst = append(dst, piece...)
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	if len(dst)-at != p.length {
		return nil, fmt.Errorf("%w: %d bytes of %d are there", object.ErrCorrupt, len(dst)-at, p.length)
	}
	return dst, nil
}
