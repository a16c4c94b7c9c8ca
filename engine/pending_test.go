package engine

import (
	"bytes"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/rondokv/rondo/engine/object"
)

// A row of a register waits in a buffer, and yet every reader sees it at once.
func TestPendingRegisterRows(t *testing.T) {
	fs := vfs.NewCrashableMem()
	s := mustOpen(t, "/data", small(Options{Durability: Always, FS: fs}))
	key := []byte{object.SpaceState, object.StateRegister, 0, 16}
	get := func() ([]byte, error) { return s.Get(nil, key) }
	scan := func() (got []byte, err error) {
		err = s.Scan(key, append(bytes.Clone(key), 0), func(_, row []byte) bool {
			got = bytes.Clone(row)
			return true
		})
		return got, err
	}
	var commit object.Commit
	afterCrash := func() ([]byte, error) {
		if err := commit.Wait(); err != nil {
			return nil, err
		}
		left := mustOpen(t, "/data", small(Options{Durability: Always, FS: fs.CrashClone(vfs.CrashCloneCfg{})}))
		defer func() { _ = left.Close() }() // it was only read
		return left.Get(nil, key)
	}
	row := (&object.KeyRow{Tombstone: object.Stamp{HLC: 1, Node: 1, Inc: 1}}).AppendRow(nil)
	for i, read := range []func() ([]byte, error){get, scan, afterCrash} {
		for _, want := range [][]byte{row, nil} {
			var err error
			if commit, err = s.Apply([]object.Write{{Key: key, Row: want}}); err != nil {
				t.Fatal(err)
			}
			if got, err := read(); err != nil || !bytes.Equal(got, want) {
				t.Errorf("reader %d: got %x, error %v; want %x", i, got, err, want)
			}
		}
	}
	if err := s.Close(); err != nil {
		t.Error(err)
	}
}
