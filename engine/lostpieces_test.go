package engine

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/rondokv/rondo/engine/internal/layout"
	"github.com/rondokv/rondo/engine/object"
)

func TestDamageAtTheEdgesOfLongRowsHeals(t *testing.T) {
	t.Parallel()
	type piece struct{ row, index int }
	for name, c := range map[string]struct {
		length  int
		damaged []piece
	}{
		"one block of two rows": {longRow + 100, []piece{{2, 0}}},
		"both sides of an edge": {longRow + pieceLen, []piece{{1, 4}, {2, 0}}},
		"a chain of rows":       {longRow + 100, []piece{{1, 0}, {1, 2}, {2, 0}}},
	} {
		t.Run(name, func(t *testing.T) {
			if testing.Short() && len(c.damaged) == 1 {
				t.Skip("runs only without -short")
			}
			dir := t.TempDir()
			s := mustOpen(t, dir, Options{DiskReserve: -1})
			var rows []object.Write
			for i := range 4 {
				rows = append(rows, object.Write{Key: dataKey(1000*i, i), Row: testRow(c.length, byte(i))})
			}
			mustApply(t, s, rows...)
			noError(t, errors.Join(s.Flush(), s.db.Compact(t.Context(), []byte{0}, []byte{0xff}, false), s.Close()))
			for _, p := range c.damaged {
				damageStored(t, dir, rows[p.row].Row[p.index*pieceLen+layout.StubBegins:][:16])
			}
			s = mustOpen(t, dir, small(Options{}))
			defer s.Close()
			noError(t, s.db.Set(layout.PendingKey(layout.PiecesNumber{0xff}), nil, nil)) // another long row is being written

			spans := scrub(t, s)
			if len(spans) < 2 {
				t.Fatalf("damaged: %x", spans)
			}
			for _, span := range spans {
				replaceSpan(t, s, span, rows)
				noError(t, s.Scrub(t.Context(), 0, true, func(_, _ int64) {}, func(object.Span) {}))
			}
			if t.Failed() {
				return
			}
			noError(t, s.db.Compact(t.Context(), []byte{0}, []byte{0xff}, false))
			if left := scrub(t, s); len(left) > 0 {
				t.Errorf("still damaged: %x", left)
			}
			for i, w := range rows {
				if row, err := s.Get(nil, w.Key); err != nil || !bytes.Equal(row, w.Row) {
					t.Errorf("row %d: %d bytes, %v", i, len(row), err)
				}
			}
		})
	}
}

// damageStored flips a bit in the table that has some bytes.
func damageStored(t *testing.T, dir string, stored []byte) {
	t.Helper()
	names, err := filepath.Glob(filepath.Join(dir, rowsDir, "*.sst"))
	noError(t, err)
	for _, name := range names {
		data, err := os.ReadFile(name)
		noError(t, err)
		if at := bytes.Index(data, stored); at >= 0 {
			flip(t, name, int64(at))
			return
		}
	}
	t.Fatalf("no table has %x", stored)
}

// replaceSpan loses a span and writes its rows again, like a node of a cluster.
func replaceSpan(t *testing.T, s *Store, span object.Span, rows []object.Write) {
	t.Helper()
	if err := s.Lose(span, nil); err != nil {
		t.Errorf("lose %x: %v", span.Lo, err)
		return
	}
	for _, w := range rows {
		if span.Has(w.Key) {
			mustApply(t, s, w)
		}
	}
	_, err := s.Regain(span)
	noError(t, err)
}
