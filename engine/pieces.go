package engine

import (
	"errors"
	"fmt"

	"github.com/cockroachdb/pebble/v2"

	"github.com/rondokv/rondo/engine/internal/layout"
	"github.com/rondokv/rondo/engine/object"
)

const (
	longRow     = 1 << 20   // rows above it are kept in pieces, which package layout draws
	pieceLen    = 256 << 10 // of all but the last
	piecesBatch = 3         // pieces a batch: other writes run in between, and Pebble reuses the memory of a batch of this size
)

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
