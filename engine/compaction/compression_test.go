package compaction

import (
	"math/rand/v2"
	"testing"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/sstable/block"
	"github.com/cockroachdb/pebble/v2/sstable/block/blockkind"

	"github.com/rondokv/rondo/test/enginetest"
)

func TestCompressionStopsWhileBlocksDoNotShrink(t *testing.T) {
	var policy Compression
	policy.notSmall.Store(true)
	policy.Flushed(pebble.FlushInfo{InputBytes: 1000, Output: []pebble.TableInfo{{Size: 990}}})
	for _, level := range []int{1, 6} {
		c, r := block.MakeCompressor(policy.Profile(level, 7)), rand.NewChaCha8([32]byte{})
		compressed := func(data []byte) bool {
			kind, _ := c.Compress(nil, data, blockkind.SSTableData)
			return kind != block.NoCompressionIndicator
		}
		const probes = 60
		tried := 0 // Pebble tries a tenth of the blocks, and chooses them at random
		for range probes {
			for range 100 {
				compressed(randomRow(r, 2500))
			}
			// This block saves a fifth, and is too small to change the average.
			if compressed(append(randomRow(r, 800), make([]byte, 250)...)) {
				tried++
			}
		}
		if tried > probes/2 {
			t.Errorf("level %d: %d of %d blocks among random ones were compressed", level, tried, probes)
		}
		for range 300 {
			compressed(make([]byte, 10_000))
		}
		if !compressed(make([]byte, 10_000)) {
			t.Errorf("level %d: compression did not resume", level)
		}
		c.Close()
	}
	if policy.Flushed(pebble.FlushInfo{InputBytes: 1000, Output: []pebble.TableInfo{{Size: 500}}}); policy.futile.Load() {
		t.Error("flushes that save a quarter count as futile")
	}
}

// randomRow returns a row whose value cannot be compressed.
func randomRow(r *rand.ChaCha8, size int) []byte {
	value := make([]byte, size)
	_, _ = r.Read(value)
	return enginetest.Row("a header and a stamp, alike" + string(value))
}
