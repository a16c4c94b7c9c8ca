package engine

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"

	"github.com/rondokv/rondo/engine/internal/layout"
	"github.com/rondokv/rondo/engine/object"
)

// A damaged piece of a long row is damage of that row. One block can have pieces of two rows.

// eachLong calls fn with the keys of long rows that are stored in [lo, hi), and where their pieces are.
func (s *Store) eachLong(lo, hi []byte, fn func(key []byte, pieces object.Span) error) error {
	return s.eachKey(lo, hi, func(key, v []byte) error {
		p, ok := layout.ParseStub(v)
		if !ok {
			return object.ErrCorrupt
		}
		return fn(key[1:], layout.PiecesOf(p.Number))
	})
}

// owners puts the keys of long rows in the place of spans of their pieces. Pieces that belong to no row any more, or not yet, are cut out at once or
// left to the next scrub. If such a cut fails, the rows are returned with the error.
func (s *Store) owners(damaged []object.Span) ([]object.Span, error) {
	space := object.Span{Lo: []byte{layout.SpacePieces}, Hi: []byte{layout.SpacePieces + 1}}
	var rows []object.Span
	var failed error
	for _, d := range damaged {
		if part, some := d.Clip(space); !some || !bytes.Equal(part.Lo, d.Lo) || !bytes.Equal(part.Hi, d.Hi) {
			rows = append(rows, d)
			continue
		}
		found := false
		err := s.eachLong([]byte{layout.SpaceLong}, []byte{layout.SpaceLong + 1}, func(key []byte, pieces object.Span) error {
			if _, some := pieces.Clip(d); some {
				rows, found = append(rows, object.Span{Lo: object.KeyStart(key), Hi: object.KeyEnd(key)}), true
			}
			return nil
		})
		if err != nil {
			return nil, fmt.Errorf("engine: find the rows of damaged pieces: %w", err)
		}
		if !found {
			failed = cmp.Or(failed, s.cutOutDead(d))
		}
	}
	return object.JoinSpans(rows), failed
}

// cutOutDeleted cuts out the pieces of deleted rows. No cut can end in a damaged block, so damage at the edge of a row's pieces is left to
// a scrub, which is requested here. The scrub cuts around the damage once the neighbouring row is deleted too.
func (s *Store) cutOutDeleted(all []object.Span) error {
	for _, pieces := range all {
		var edge *damagedEdgeError
		err := s.tables.cutOut(pieces)
		if errors.As(err, &edge) {
			s.suspects.renew(edge.table)
		} else if err != nil {
			return err
		}
	}
	return nil
}

// cutOutDead removes pieces that no row refers to, unless some of them belong to a row that is being written.
func (s *Store) cutOutDead(span object.Span) error {
	written := errors.New("a long row is being written")
	err := s.eachKey([]byte{layout.SpacePending}, []byte{layout.SpacePending + 1}, func(key, _ []byte) error {
		var n layout.PiecesNumber
		copy(n[:], key[1:])
		if _, some := layout.PiecesOf(n).Clip(span); some {
			return written
		}
		return nil
	})
	if errors.Is(err, written) {
		return nil
	}
	if err != nil {
		return err
	}
	return s.tables.cutOut(span)
}
