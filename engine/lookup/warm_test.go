package lookup

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/cockroachdb/pebble/v2"
)

func TestFindAfterWarmReadsNoBlock(t *testing.T) {
	tr, key, row := newTree(t, 1<<20, 100), []byte("page"), make([]byte, 10_000)
	_, _ = rand.NewChaCha8([32]byte{}).Read(row)
	for _, cold := range []bool{false, true} {
		tr.must(tr.db.Set(key, row, nil))
		tr.sync()
		tr.fs.cold.Store(cold)
		tr.fs.bytesRead.Store(0)
		if missing, known := tr.Warm(key, true); missing != cold || !known {
			t.Errorf("cold %v: missing %v, known %v", cold, missing, known)
		}
		tr.compare(key)
		if read := int(tr.fs.bytesRead.Load()); read/len(row) != 1 {
			t.Errorf("cold %v: %d bytes were read for a row of %d", cold, read, len(row))
		}
	}
}

func TestWarmWithoutWaitOnlyBeginsTheRead(t *testing.T) {
	tr := newTree(t, 1<<20, 100)
	tr.fill(1)
	tr.fs.cold.Store(true)
	if missing, known := tr.Warm(numbered(0), false); !missing || !known || tr.fs.prefetches.Load() != 1 {
		t.Errorf("an uncached block: missing %v, known %v, %d prefetches", missing, known, tr.fs.prefetches.Load())
	}
	tr.compare(numbered(0))
}

func TestFindIgnoresTheWarmOfAnOlderView(t *testing.T) {
	tr, key, end := newTree(t, 1<<20, 100), []byte("a"), []byte("b")
	tr.sync()
	change := func(publish func(), err error) {
		tr.must(err)
		tr.must(tr.db.Flush())
		publish()
		tr.Load(func() bool { return true })
		tr.compare(key)
		tr.Warm(key, true)
	}
	for _, publish := range []func(){tr.Update, tr.Refresh} {
		change(publish, tr.db.Set(key, []byte("1"), nil))
		change(publish, tr.db.Set(key, []byte("2"), nil))
		change(publish, tr.db.Delete(key, nil))
		change(publish, tr.db.Set(key, []byte("3"), nil))
		change(publish, tr.db.DeleteRange(key, end, nil))
		change(publish, tr.db.Set(key, []byte("4"), nil))
	}
	change(tr.Refresh, tr.db.Excise(t.Context(), pebble.KeyRange{Start: key, End: end}))
}

func TestOnlyCommandsAreWatched(t *testing.T) {
	tr := newTree(t, 1<<20, 100)
	tr.fill(2)
	var seen []bool
	tr.opts.Watch = func(read func(), pending func() bool) {
		seen = append(seen, pending())
		read()
		tr.fs.cold.Store(false)
		seen = append(seen, pending())
	}
	tr.fs.cold.Store(true)
	if answer := tr.Await(numbered(0)); answer != Found || seen != nil {
		t.Errorf("background work: answer %v, pending %v", answer, seen)
	}
	if _, answer := tr.Probe(numbered(1), true); answer != Found || !slices.Equal(seen, []bool{true, false}) {
		t.Errorf("a command: answer %v, pending before and after its read %v", answer, seen)
	}
}
