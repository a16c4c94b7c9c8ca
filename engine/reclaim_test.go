package engine

import (
	"bytes"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/rondokv/rondo/engine/enginetest"
	"github.com/rondokv/rondo/engine/internal/compaction"
	"github.com/rondokv/rondo/engine/object"
)

func noError(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// No write follows the changes, which stay in the write buffer.
func TestReclaimFreesDeadRows(t *testing.T) {
	t.Parallel()
	const rows, rowBytes = 200, 20 << 10
	for name, c := range map[string]struct {
		changes func(n int) bool
		to      []byte
		left    int64 // rows whose space stays in use
	}{
		"all deleted":         {func(int) bool { return true }, nil, 0},
		"most made small":     {func(n int) bool { return n%10 > 0 }, enginetest.Row("tombstone"), rows / 10},
		"few, on a full disk": {func(n int) bool { return n%3 == 0 }, nil, rows * 2 / 3},
		"too few to pay off":  {func(n int) bool { return n%7 == 0 }, nil, rows},
	} {
		t.Run(name, func(t *testing.T) {
			s := mustOpen(t, t.TempDir(), Options{MemTableBytes: 2 << 20, DiskReserve: -1, RowCacheBytes: -1})
			defer func() { noError(t, s.Close()) }()
			random, value := rand.NewChaCha8([32]byte{}), make([]byte, rowBytes)
			ws := make([]object.Write, rows)
			for n := range ws {
				_, _ = random.Read(value) // never fails
				ws[n] = object.Write{Key: dataKey(n*80, n), Row: enginetest.Row(string(value))}
			}
			mustApply(t, s, ws...)
			noError(t, s.Flush())
			r := reclaimer(s)
			if r.Due() {
				t.Error("a round is due while the store is busy")
			}
			for n := range ws {
				if c.changes(n) {
					ws[n].Row = c.to
					mustApply(t, s, ws[n])
				}
			}
			s.disk.full.Store(strings.Contains(name, "full disk"))
			if !r.Due() {
				t.Error("no round is due after the changes")
			}
			_, err := r.Round(t.Context())
			noError(t, err)
			if got := s.db.Metrics().Total().TablesSize / rowBytes; got < c.left || got > c.left+5 {
				t.Errorf("the tables have the size of %d rows, want %d", got, c.left)
			}
			if r.Due() {
				t.Error("another round is due without a write")
			}
			mustApply(t, s, ws[0])
			if r.Due() != s.disk.full.Load() {
				t.Error("one write must cause a round only on a full disk")
			}
			for n, w := range ws {
				if row, err := s.Get(nil, w.Key); err != nil || !bytes.Equal(row, w.Row) {
					t.Fatalf("row %d has %d bytes, want %d: %v", n, len(row), len(w.Row), err)
				}
			}
		})
	}
}

// No range is half dead, so only the limit for the whole store can free the space.
func TestReclaimLimitsEvenOverwrites(t *testing.T) {
	t.Parallel()
	const rows, rowBytes = 300, 20 << 10
	for name, c := range map[string]struct{ cacheBytes, least, most int64 }{
		"store": {0, rows + 10, rows * 13 / 10},
		"cache": {1 << 30, rows * 3 / 2, rows*3/2 + 10},
	} {
		t.Run(name, func(t *testing.T) {
			s := mustOpen(t, t.TempDir(), Options{MemTableBytes: 2 << 20, DiskReserve: -1, RowCacheBytes: -1, CacheBytes: c.cacheBytes})
			defer func() { noError(t, s.Close()) }()
			random, value := rand.NewChaCha8([32]byte{}), make([]byte, rowBytes)
			for _, step := range []int{1, 2} {
				for n := 0; n < rows; n += step {
					_, _ = random.Read(value) // never fails
					mustApply(t, s, object.Write{Key: dataKey(n*54, n), Row: enginetest.Row(string(value))})
				}
				noError(t, s.Flush())
			}
			_, err := reclaimer(s).Round(t.Context())
			noError(t, err)
			if got := s.db.Metrics().Total().TablesSize / rowBytes; got < c.least || got > c.most {
				t.Errorf("the tables have the size of %d rows, want %d to %d", got, c.least, c.most)
			}
		})
	}
}

// reclaimer returns a reclaimer beside that of the store.
func reclaimer(s *Store) *compaction.Reclaimer {
	return s.newReclaimer(compaction.Manual{Tables: &s.tables, CanFlush: s.canFlush, Complain: s.complain})
}
