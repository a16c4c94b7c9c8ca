package lookup

import (
	"bytes"
	"math/rand/v2"
	"testing"
)

func TestWarmDoesNotCopyALargeBlockThatIsCached(t *testing.T) {
	tr, key, row := newTree(t, 1<<20, 100), []byte("page"), make([]byte, 10_000)
	_, _ = rand.NewChaCha8([32]byte{}).Read(row)
	tr.must(tr.db.Set(key, row, nil))
	tr.sync()
	if got, _ := tr.Find(nil, key); !bytes.Equal(got, row) {
		t.Fatalf("found %d bytes", len(got))
	}
	tr.fs.bytesRead.Store(0)
	if missing, known := tr.Warm(key, true); missing || !known || tr.fs.bytesRead.Load() != 1 {
		t.Errorf("a cached block: missing %v, known %v, %d bytes read", missing, known, tr.fs.bytesRead.Load())
	}
	tr.fs.cold.Store(true)
	if missing, known := tr.Warm(key, false); !missing || !known || tr.fs.prefetches.Load() != 1 {
		t.Errorf("an uncached block: missing %v, known %v, %d prefetches", missing, known, tr.fs.prefetches.Load())
	}
}
