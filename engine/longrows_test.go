package engine

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"testing"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/engine/layout"
)

// testRow returns a row of n bytes and more that CheckRow takes.
func testRow(n int, seed byte) []byte {
	b := make([]byte, n)
	_, _ = rand.NewChaCha8([32]byte{seed}).Read(b) // never fails
	copy(b, []byte{object.RowFormat, 2, 0, 0})
	return layout.AppendCRC(b)
}

func rowKey(name string) []byte {
	return object.AppendRowKey(nil, object.Secret{}, 7, object.KeyRef{Name: []byte(name)}, nil)
}

func mustApply(t *testing.T, s *Store, ws ...object.Write) {
	t.Helper()
	c, err := s.Apply(ws)
	if err == nil {
		err = c.Wait()
	}
	if err != nil {
		t.Fatal(err)
	}
}

// pieces returns how many rows there are that belong to long ones.
func pieces(t *testing.T, s *Store) (n int) {
	t.Helper()
	for _, space := range []byte{layout.SpaceLong, layout.SpacePieces, layout.SpacePending} {
		if err := s.damage.EachStored([]byte{space}, []byte{space + 1}, func(_, _ []byte) error { n++; return nil }); err != nil {
			t.Fatal(err)
		}
	}
	return n
}

// holds checks that the store has these rows, by Get and by Scan, and no others.
func holds(t *testing.T, s *Store, want map[string][]byte) {
	t.Helper()
	for key, row := range want {
		if got, err := s.Get([]byte("x"), []byte(key)); err != nil || !bytes.Equal(got, append([]byte("x"), row...)) {
			t.Errorf("Get: %d bytes, %v, want %d", len(got), err, len(row)+1)
		}
	}
	n := 0
	for _, space := range []byte{object.SpaceData, object.SpaceHint} {
		err := s.Scan([]byte{space}, []byte{space + 1}, func(key, row []byte) bool {
			if n++; !bytes.Equal(row, want[string(key)]) {
				t.Errorf("Scan: %d bytes, want %d", len(row), len(want[string(key)]))
			}
			return true
		})
		if err != nil {
			t.Error(err)
		}
	}
	if n != len(want) {
		t.Errorf("%d rows, want %d", n, len(want))
	}
}

// TestLongRows: a row in pieces is one row to whoever uses the store, and leaves no piece behind, whatever takes its place.
func TestLongRows(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	s := mustOpen(t, dir, Options{DiskReserve: -1})
	defer func() { _ = s.Close() }()
	a, b := rowKey("a"), rowKey("b")
	hint := append(object.AppendHintPrefix(nil, 9), a...)
	long, longer, short := testRow(longRow+1, 1), testRow(5*longRow+77, 2), testRow(100, 3)
	reopen := func() {
		t.Helper()
		if err := s.Close(); err != nil {
			t.Fatal(err)
		}
		s = mustOpen(t, dir, Options{DiskReserve: -1})
	}
	steps := []struct {
		name string
		do   func()
		want map[string][]byte
		none bool // no pieces are left
	}{
		{"new", func() {
			mustApply(t, s, object.Write{Key: a, Row: long}, object.Write{Key: b, Row: short}, object.Write{Key: hint, Row: longer})
		},
			map[string][]byte{string(a): long, string(b): short, string(hint): longer}, false},
		{"opened again", reopen, map[string][]byte{string(a): long, string(b): short, string(hint): longer}, false},
		{"replaced, and let go", func() { mustApply(t, s, object.Write{Key: a, Row: longer}, object.Write{Key: hint}) },
			map[string][]byte{string(a): longer, string(b): short}, false},
		{"replaced by a short one", func() { mustApply(t, s, object.Write{Key: a, Row: short}) },
			map[string][]byte{string(a): short, string(b): short}, true},
		{"several times in a batch", func() {
			mustApply(t, s, object.Write{Key: a, Row: long}, object.Write{Key: a, Row: longer}, object.Write{Key: a, Row: short}, object.Write{Key: b, Row: long})
		}, map[string][]byte{string(a): short, string(b): long}, false},
		{"dropped", func() {
			c, err := s.DropRange([]byte{object.SpaceData}, []byte{object.SpaceData + 1}, []object.Write{{Key: b, Row: short}})
			if err = errors.Join(err, c.Wait()); err != nil {
				t.Fatal(err)
			}
		}, map[string][]byte{string(b): short}, true},
		{"a write that was interrupted", func() {
			if _, err := s.writePieces(rowKey("a"), longer, nil); err != nil {
				t.Fatal(err)
			}
			reopen()
		}, map[string][]byte{string(b): short}, true},
	}
	for _, step := range steps {
		step.do()
		t.Run(step.name, func(t *testing.T) {
			holds(t, s, step.want)
			if n := pieces(t, s); step.none && (n > 0 || s.long.all.Load() != 0) {
				t.Errorf("%d rows of pieces are left, %d long rows are counted", n, s.long.all.Load())
			}
		})
	}
}

// TestLongRowWithoutAPiece: what is left of a long row is not taken for one.
func TestLongRowWithoutAPiece(t *testing.T) {
	s := mustOpen(t, t.TempDir(), Options{DiskReserve: -1})
	defer func() { _ = s.Close() }()
	key := rowKey("a")
	mustApply(t, s, object.Write{Key: key, Row: testRow(2*longRow, 1)})
	err := s.damage.EachStored([]byte{layout.SpacePieces}, []byte{layout.SpacePieces + 1}, func(piece, _ []byte) error {
		if piece[len(piece)-1] == 3 {
			return s.db.Delete(bytes.Clone(piece), nil)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	if row, err := s.Get(nil, key); !errors.Is(err, ErrQuarantined) {
		t.Errorf("Get: %d bytes, %v", len(row), err)
	}
}
