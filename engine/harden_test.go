package engine

import (
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/rondokv/rondo/engine/object"
)

// A hardened batch survives a power cut under a policy that never syncs. The wait for a later batch stands for it.
func TestHardenedBatchSurvivesPowerCut(t *testing.T) {
	for _, harden := range []bool{false, true} {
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
		if err != nil || (got != nil) != harden {
			t.Errorf("hardened %v: the row is there %v, error %v", harden, got != nil, err)
		}
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	}
}
