package engine

import (
	"errors"
	"io"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/rondokv/rondo/engine/internal/layout"
	"github.com/rondokv/rondo/engine/logfs"
	"github.com/rondokv/rondo/engine/object"
)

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
