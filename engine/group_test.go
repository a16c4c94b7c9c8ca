package engine

import (
	"errors"
	"io"
	"maps"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/engine/layout"
	"github.com/rondokv/rondo/engine/logfs"
	"github.com/rondokv/rondo/test/testseed"
)

// slowSyncFS takes its time for each sync, so that batches are applied while one is under way.
type slowSyncFS struct{ vfs.FS }

type slowSyncFile struct{ vfs.File }

func (f slowSyncFile) SyncData() error {
	time.Sleep(200 * time.Microsecond) // what is applied meanwhile is not in this sync
	return f.File.SyncData()
}

func (f slowSyncFile) Sync() error { return f.SyncData() }

func (fs slowSyncFS) Create(name string, c vfs.DiskWriteCategory) (vfs.File, error) {
	f, err := fs.FS.Create(name, c)
	if err != nil || c != logfs.LogCategory {
		return f, err
	}
	return slowSyncFile{f}, nil
}

// TestGroupCoversWhatItSynced: writers wait for their commits all the time while the power fails again and again; what was
// acknowledged before is there after.
func TestGroupCoversWhatItSynced(t *testing.T) {
	t.Parallel()
	fs := vfs.NewCrashableMem()
	s := mustOpen(t, "data", small(Options{FS: slowSyncFS{fs}, Durability: Always, SyncInterval: DefaultSyncInterval}))
	const writers = 8
	rounds := testseed.Size(25, 5)
	var mu sync.Mutex
	acked := map[int]int{} // writer -> writes acknowledged
	stop := make(chan struct{})
	var done sync.WaitGroup
	for w := range writers {
		done.Go(func() {
			for i := 0; ; i++ {
				select {
				case <-stop:
					return
				default:
				}
				time.Sleep(time.Duration(rand.IntN(300)) * time.Microsecond) // so that some come in the middle of a sync
				put(t, s, w*1_000_000+i, "v")
				mu.Lock()
				acked[w] = i + 1
				mu.Unlock()
			}
		})
	}
	total := func() (n int, snapshot map[int]int) {
		mu.Lock()
		defer mu.Unlock()
		for _, k := range acked {
			n += k
		}
		return n, maps.Clone(acked)
	}
	for round := range rounds {
		for n, _ := total(); n < (round+1)*200; n, _ = total() {
			time.Sleep(100 * time.Microsecond) // lets the writers write; nothing depends on how long
		}
		_, want := total()
		checkAcked(t, fs.CrashClone(vfs.CrashCloneCfg{}), want)
	}
	close(stop)
	done.Wait()
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
}

func checkAcked(t *testing.T, fs *vfs.MemFS, want map[int]int) {
	t.Helper()
	s := mustOpen(t, "data", small(Options{FS: fs, Durability: Always}))
	for w, n := range want {
		for i := range n {
			if !has(t, s, w*1_000_000+i) {
				t.Errorf("writer %d: write %d of %d acknowledged is lost", w, i, n)
				break
			}
		}
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
}

// A large group also covers the writes that a poll of the network brings. A small one does not wait for a poll.
func TestLargeGroupPolls(t *testing.T) {
	for writes, polls := range map[int]bool{largeGroup - 1: false, largeGroup: true} {
		var g *commitGroup
		var first, polled *commit
		g = newCommitGroup(func() error { return nil }, func() { polled = g.join() }, logfs.NewLatch(nil))
		for range writes {
			first = g.join()
		}
		if err := first.Wait(); err != nil || (polled == first) != polls {
			t.Errorf("%d writes: a polled write is in their commit: %v, want %v; %v", writes, polled == first, polls, err)
		}
	}
}

// A write that comes while the log is synced needs another sync.
func TestWriteDuringSyncWaitsForTheNext(t *testing.T) {
	var g *commitGroup
	var during []*commit
	g = newCommitGroup(func() error { during = append(during, g.join()); return nil }, func() {}, logfs.NewLatch(nil))
	first := g.join()
	if err := errors.Join(first.Wait(), first.Wait()); err != nil || len(during) != 1 {
		t.Fatalf("%d syncs for one commit; %v", len(during), err)
	}
	if err := during[0].Wait(); err != nil || len(during) != 2 {
		t.Errorf("%d syncs for two commits; %v", len(during), err)
	}
}

// openInBoot opens a store that never syncs by itself, until the end of the test.
func openInBoot(t *testing.T, fs vfs.FS, boot string) *Store {
	s := mustOpen(t, "/data", small(Options{Durability: No, FS: fs, BootID: func() string { return boot }}))
	t.Cleanup(func() { _ = s.Close() })
	return s
}

// applyBuffered applies a row that goes to the write buffer.
func applyBuffered(t *testing.T, s *Store) (key []byte, c *commit) {
	key = object.AppendRowKey(nil, object.Secret{}, 1, object.KeyRef{Name: []byte("k")}, nil)
	applied, err := s.Apply([]object.Write{{Key: key, Row: (&object.KeyRow{Tombstone: object.Stamp{HLC: 1, Node: 1, Inc: 1}}).AppendRow(nil)}})
	if err != nil {
		t.Fatal(err)
	}
	return key, applied.(*commit)
}

func wantAfterPowerCut(t *testing.T, fs *vfs.MemFS, key []byte) {
	t.Helper()
	if got, err := openInBoot(t, fs.CrashClone(vfs.CrashCloneCfg{}), "next").Get(nil, key); got == nil || err != nil {
		t.Errorf("the power cut has taken the row: error %v", err)
	}
}

func TestBatchHardenedApartSurvivesPowerCut(t *testing.T) {
	fs := vfs.NewCrashableMem()
	key, c := applyBuffered(t, openInBoot(t, fs, "first"))
	if err := c.HardenApart().Wait(); err != nil {
		t.Fatal(err)
	}
	wantAfterPowerCut(t, fs, key)
}

func TestCommitsPassASyncApart(t *testing.T) {
	writes := 0
	g := newCommitGroup(func() error { writes++; return nil }, func() {}, logfs.NewLatch(nil))
	g.syncApart(func() (logfs.Position, error) { return logfs.Position{}, g.join().Wait() })
	if err := g.join().HardenApart().Wait(); err != nil || writes != 2 {
		t.Errorf("%d writes of the log, want one before the sync and one during it: error %v", writes, err)
	}
}

// A node takes the rows that it finds at its start for durable, although a killed process may not have synced them.
func TestStartSyncsTheLogOfAKilledProcess(t *testing.T) {
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	fs := vfs.NewCrashableMem()
	s := openInBoot(t, fs, "first")
	key, c := applyBuffered(t, s)
	must(c.Harden().Wait())
	// All files of a clone are synced, so the log is written again.
	fs = fs.CrashClone(vfs.CrashCloneCfg{})
	logs, err := layout.ListLogs(fs, s.rowsPath())
	must(err)
	name := logs[len(logs)-1].Name
	old, err := fs.Open(name)
	must(err)
	unsynced, err := fs.Create(name, vfs.WriteCategoryUnspecified)
	must(err)
	_, err = io.Copy(unsynced, old)
	must(errors.Join(err, old.Close(), unsynced.Close()))

	openInBoot(t, fs, "first")
	wantAfterPowerCut(t, fs, key)
}

// A hardened batch survives a power cut under a policy that never syncs. The wait for a later batch stands for it.
func TestHardenedBatchSurvivesPowerCut(t *testing.T) {
	lost := 0
	for range 10 {
		if !survivesPowerCut(t, true) {
			t.Fatal("a hardened row is lost")
		}
		if !survivesPowerCut(t, false) { // background work syncs the log now and then
			lost++
		}
	}
	if lost == 0 {
		t.Error("rows survive without Harden too, so the test shows nothing")
	}
}

func survivesPowerCut(t *testing.T, harden bool) bool {
	t.Helper()
	fs := vfs.NewCrashableMem()
	s := mustOpen(t, "/data", small(Options{Durability: No, FS: fs, BootID: func() string { return "first" }}))
	key := object.AppendRowKey(nil, object.Secret{}, 1, object.KeyRef{Name: []byte("lock")}, nil)
	row := (&object.KeyRow{Tombstone: object.Stamp{HLC: 1, Node: 1, Inc: 1}}).AppendRow(nil)
	commit, err := s.Apply([]object.Write{{Key: key, Row: row}})
	if err != nil {
		t.Fatal(err)
	}
	if harden {
		commit.Harden()
	}
	if commit, err = s.Apply([]object.Write{{Key: savedKey("later"), Row: []byte("x")}}); err == nil {
		err = commit.Wait()
	}
	left := fs.CrashClone(vfs.CrashCloneCfg{})
	if closed := s.Close(); err != nil || closed != nil {
		t.Fatal(err, closed)
	}
	s = mustOpen(t, "/data", small(Options{Durability: No, FS: left, BootID: func() string { return "second" }}))
	got, err := s.Get(nil, key)
	if closed := s.Close(); err != nil || closed != nil {
		t.Fatal(err, closed)
	}
	return got != nil
}
