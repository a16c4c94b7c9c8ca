package engine

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/rondokv/rondo/engine/enginetest"
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/internal/tier"
)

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
	usual := Options{MemTableBytes: DefaultMemTableBytes}.shape()
	for _, tc := range []struct {
		cache int64
		tier  *tier.Options
		extra int
	}{{0, nil, 0}, {gb / 2, nil, 0}, {gb, nil, 6}, {100 * gb, nil, 20}, {100 * gb, new(tier.Options), 0}} {
		got := Options{MemTableBytes: DefaultMemTableBytes, CacheBytes: tc.cache, Tier: tc.tier}.shape()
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
