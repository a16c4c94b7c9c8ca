package lookup

import (
	"math/rand/v2"
	"testing"

	"github.com/cockroachdb/pebble/v2"

	"github.com/rondokv/rondo/test/testseed"
)

func (tr *tree) loadAll() { tr.Load(func() bool { return true }) }

func TestUpdateAnswersAsPebbleWithFewListings(t *testing.T) {
	const rounds = 60
	for seed := range testseed.Range(2) {
		r := rand.New(rand.NewPCG(seed, 2))
		tr, keys := newTree(t, 1<<30, 1<<20), oddKeys(r, 100)
		list, listings := tr.opts.List, 0
		tr.opts.List = func() ([][]pebble.SSTableInfo, error) {
			listings++
			return list()
		}
		for round := range rounds {
			for range r.IntN(4) {
				key := keys[r.IntN(len(keys))]
				tr.must(tr.db.DeleteRange(key, append(key[:len(key):len(key)], 2), pebble.NoSync))
				for range 20 {
					tr.must(tr.db.Set(keys[r.IntN(len(keys))], numbered(r.Int()), pebble.NoSync))
				}
				tr.must(tr.db.Flush())
			}
			tr.Update()
			tr.loadAll()
			if round%7 == 0 {
				tr.compactAll()
			}
			for _, key := range keys {
				tr.compare(key)
			}
		}
		if listings < 2 || listings > rounds/10 {
			t.Errorf("seed %d: %d listings for %d updates", seed, listings, rounds)
		}
	}
}

func TestFlushDuringAListingIsNotMissed(t *testing.T) {
	tr := newTree(t, 1<<30, 1000)
	tr.fill(1)
	list := tr.opts.List
	tr.opts.List = func() ([][]pebble.SSTableInfo, error) {
		tr.opts.List = list
		levels, err := list()
		tr.must(tr.db.Set(numbered(0), []byte("new"), pebble.NoSync))
		tr.must(tr.db.Flush())
		return levels, err
	}
	tr.Refresh()
	tr.Update()
	tr.loadAll()
	tr.compare(numbered(0))
}

func TestFlushThatBeganBeforeAListingIsNotTrusted(t *testing.T) {
	var f Flushes
	f.Begin(pebble.FlushInfo{})
	f.restart(func() { f.End(pebble.FlushInfo{Output: make([]pebble.TableInfo, 1)}) })
	if _, exact := f.take(); exact {
		t.Error("the next update would not list the tables")
	}
}

func TestTablesAreLoadedOnDemand(t *testing.T) {
	tr, demands := newTree(t, 1<<30, 1000), 0
	tr.opts.Demand, tr.opts.Eager = func() { demands++ }, func([]byte) bool { return true }
	tr.fill(10_000)
	if n := tr.found(2); n != 0 || demands != 1 || tr.Bytes() != 0 {
		t.Errorf("at the start: %d keys found, %d demands, %d bytes loaded", n, demands, tr.Bytes())
	}
	tr.loadAll()
	if n := tr.found(2); n != 2 || tr.fs.open.Load() != 1 {
		t.Errorf("after the demand: %d keys found, %d files open", n, tr.fs.open.Load())
	}
	tr.fill(2)
	if n := tr.found(2); n != 2 {
		t.Errorf("%d keys found in a new table", n)
	}
}

func TestOutlinesCostASecondRead(t *testing.T) {
	const keys = 5000
	tr := newTree(t, 1<<30, 1000)
	tr.fill(keys)
	tr.dropIndexes()
	if n, reads := tr.found(keys), tr.fs.reads.Load(); n != keys || reads != 2*keys {
		t.Errorf("%d of %d keys were found with %d reads", n, keys, reads)
	}
	tr.fs.cold.Store(true)
	if missing, known := tr.Warm(numbered(1), false); !missing || !known || tr.fs.prefetches.Load() != 1 {
		t.Errorf("missing %v, known %v, %d blocks read ahead", missing, known, tr.fs.prefetches.Load())
	}
}

// dropIndexes leaves all loaded files with their outlines.
func (tr *tree) dropIndexes() {
	for e := range tr.releases {
		f := e.loaded.Load()
		before := f.size()
		f.dropIndex()
		tr.bytes.Add(f.size() - before)
	}
}
