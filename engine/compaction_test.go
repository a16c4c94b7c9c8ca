package engine

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/engine/compaction"
	"github.com/rondokv/rondo/engine/tier"
	"github.com/rondokv/rondo/test/enginetest"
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

// TestDroppedRangeGivesRoomBack: nothing is written after the drop that would fill the memtable it rests in.
func TestDroppedRangeGivesRoomBack(t *testing.T) {
	t.Parallel()
	s, err := Open(t.TempDir(), Options{MemTableBytes: 1 << 20, DiskReserve: -1, SyncInterval: time.Hour})
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	}()
	if err := s.Flush(); err != nil { // the store's own rows rest in another table, and no mark comes later
		t.Fatal(err)
	}
	value := make([]byte, 1000)
	random := rand.NewChaCha8([32]byte{})
	for i := range 5000 {
		_, _ = random.Read(value) // never fails
		c, err := s.Apply([]object.Write{{Key: fmt.Appendf(nil, "x%06d", i), Row: value}})
		if err != nil {
			t.Fatal(err)
		}
		if err := c.Wait(); err != nil {
			t.Fatal(err)
		}
	}
	if err := s.db.Compact(t.Context(), []byte("x"), []byte("y"), false); err != nil { // to the bottom, where most data rest
		t.Fatal(err)
	}
	awaitTableBytes(t, s, func(n int64) bool { return n > 2<<20 })
	c, err := s.DropRange([]byte("x"), []byte("y"), nil)
	if err != nil {
		t.Fatal(err)
	}
	if err := c.Wait(); err != nil {
		t.Fatal(err)
	}
	awaitTableBytes(t, s, func(n int64) bool { return n < 1<<20 })
}

func TestDropOfAllRowsFreesLevel0(t *testing.T) {
	t.Parallel()
	s := mustOpen(t, t.TempDir(), small(Options{}))
	defer s.Close()
	for n := range 50 {
		mustApply(t, s, object.Write{Key: dataKey(n*300, n), Row: make([]byte, 100<<10)})
	}
	if err := s.Flush(); err != nil {
		t.Fatal(err)
	}
	awaitTableBytes(t, s, func(n int64) bool { return n > 4<<20 })
	if _, err := s.DropRange(object.AppendSlotKey(nil, 0), object.AppendSlotKey(nil, object.SlotCount), nil); err != nil {
		t.Fatal(err)
	}
	awaitTableBytes(t, s, func(n int64) bool { return n < 1<<20 })
}

func awaitTableBytes(t *testing.T, s *Store, ok func(int64) bool) {
	t.Helper()
	tick := time.NewTicker(10 * time.Millisecond)
	defer tick.Stop()
	end := time.After(2 * time.Minute) // compactions wait while the machine is busy
	for !ok(s.Metrics().TableBytes) {
		select {
		case <-tick.C:
		case <-end:
			t.Fatalf("tables have %d bytes", s.Metrics().TableBytes)
		}
	}
}

func TestWritesInOrderLeaveFewSublevels(t *testing.T) {
	s := mustOpen(t, t.TempDir(), Options{DiskReserve: -1})
	defer func() { noError(t, s.Close()) }()
	for slot := range compaction.StaircaseSteps + 2 {
		mustApply(t, s, object.Write{Key: dataKey(slot, 0), Row: enginetest.Row("v")}, object.Write{Key: dataKey(slot+1, 0), Row: enginetest.Row("v")})
		noError(t, s.flush(1))
	}
	for end := time.Now().Add(time.Minute); s.db.Metrics().Levels[0].Sublevels >= compaction.StaircaseSteps; <-time.After(10 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatalf("level 0 keeps %d sublevels", s.db.Metrics().Levels[0].Sublevels)
		}
	}
}

// randomRow returns a row whose value cannot be compressed.
func randomRow(r *rand.ChaCha8, size int) []byte {
	value := make([]byte, size)
	_, _ = r.Read(value)
	return enginetest.Row("a header and a stamp, alike" + string(value))
}

func TestSmallRandomRowsAreCompressed(t *testing.T) {
	o := small(Options{})
	o.MemTableBytes = 256 << 10
	s, r := mustOpen(t, t.TempDir(), o), rand.NewChaCha8([32]byte{})
	defer func() { _ = s.Close() }()
	write := func(rows int) (bytes int64) {
		for i := range rows {
			w := object.Write{Key: dataKey(1, i), Row: randomRow(r, 100)}
			_, err := s.Apply([]object.Write{w})
			noError(t, err)
			bytes += int64(len(w.Key) + len(w.Row))
		}
		noError(t, s.flush(1))
		return bytes
	}
	written := write(15_000)
	noError(t, s.db.Compact(t.Context(), []byte{0}, []byte{0xff}, false))
	if stored := s.Metrics().TableBytes; stored > written*95/100 {
		t.Errorf("%d bytes take %d in the bottom level", written, stored)
	}
	write(1)
	written = write(1000)
	if stored := s.db.Metrics().Levels[0].TablesSize; stored > written {
		t.Errorf("%d bytes take %d in level 0", written, stored)
	}
}

func TestOnlyALargeCacheCompactsLater(t *testing.T) {
	const gb = 1 << 30
	usual := compaction.NewShape(DefaultMemTableBytes, false, 0)
	for _, tc := range []struct {
		cache int64
		tier  *tier.Options
		extra int
	}{{0, nil, 0}, {gb / 2, nil, 0}, {gb, nil, 6}, {100 * gb, nil, 20}, {100 * gb, new(tier.Options), 0}} {
		got := compaction.NewShape(DefaultMemTableBytes, tc.tier != nil, tc.cache)
		if got.ExtraSublevels != tc.extra || (got.BaseBytes > usual.BaseBytes) != (tc.extra > 0) {
			t.Errorf("a cache of %d MiB: %+v, want %d extra sublevels", tc.cache>>20, got, tc.extra)
		}
	}
	noError(t, mustOpen(t, t.TempDir(), small(Options{CacheBytes: 100 * gb})).Close()) // Pebble checks its limits against each other
}

// BenchmarkWriteAmplification is a model of a store of 8 GiB at a sixteenth of its sizes. The writes wait for compactions, as a moderate load does.
func BenchmarkWriteAmplification(b *testing.B) {
	const scale, rowBytes = 16, 1 << 10
	for name, slots := range map[string]int{"partition": 16, "all": object.SlotCount} {
		b.Run(name, func(b *testing.B) {
			o := small(Options{SyncInterval: DefaultSyncInterval})
			o.MemTableBytes = DefaultMemTableBytes / scale
			s, r := mustOpen(b, b.TempDir(), o), rand.NewChaCha8([32]byte{})
			defer func() { _ = s.Close() }()
			for i := range 8 << 30 / scale / rowBytes {
				if _, err := s.Apply([]object.Write{{Key: dataKey(int(r.Uint64()%uint64(slots)), i), Row: randomRow(r, rowBytes)}}); err != nil {
					b.Fatal(err)
				}
				for i%256 == 0 && s.db.Metrics().Compact.NumInProgress > 0 {
					time.Sleep(5 * time.Millisecond)
				}
			}
			m := s.db.Metrics()
			b.ReportMetric(float64(m.Levels[0].TableBytesFlushed+m.Total().TableBytesCompacted)/float64(m.Total().TablesSize), "table-writes/byte")
			b.ReportMetric(float64(m.Levels[0].TableBytesFlushed)/float64(m.Flush.Count)/float64(s.buffer.Size()), "buffers/flush")
			b.Log(m)
		})
	}
}
