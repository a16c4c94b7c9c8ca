package engine

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/atomicfs"

	"github.com/rondokv/rondo/engine/object"
)

// TestFlippedDeadLog damages a log that is still there though its rows are in tables: the store is whole and opens, and loses nothing.
func TestFlippedDeadLog(t *testing.T) {
	dir := t.TempDir()
	o := small(Options{})
	s := mustOpen(t, dir, o)
	defer s.Close()
	defer s.fs.Kept().Pin()()
	for i := range 4 {
		put(t, s, i, "in a table")
		if err := s.Flush(); err != nil {
			t.Fatal(err)
		}
	}
	put(t, s, 4, "in the log")
	for _, accept := range []bool{false, true} {
		found := killed(t, dir)
		logs, err := filepath.Glob(filepath.Join(found, rowsDir, "*.log"))
		if err != nil || len(logs) < 2 {
			t.Fatalf("no dead log was kept: %v, %v", logs, err)
		}
		flip(t, logs[len(logs)-2], 20)
		o.AcceptDataLoss = accept
		left := mustOpen(t, found, o)
		for i := range 5 {
			if !has(t, left, i) {
				t.Errorf("row %d is gone", i)
			}
		}
		if r := left.Recovery(); r != (Recovery{}) {
			t.Errorf("accept %v: %+v", accept, r)
		}
		if err := left.Close(); err != nil {
			t.Fatal(err)
		}
	}
}

// TestRowsFormat: the format of the rows changes when somebody decides it, and a newer one is told from damage.
func TestRowsFormat(t *testing.T) {
	dir := t.TempDir()
	if err := mustOpen(t, dir, small(Options{})).Close(); err != nil {
		t.Fatal(err)
	}
	rows := filepath.Join(dir, rowsDir)
	if v, err := atomicfs.ReadMarker(vfs.Default, rows, "format-version"); v != "024" || err != nil {
		t.Fatalf("format %q, %v: older versions of Rondo cannot open it; if that is meant, say so in storage.md", v, err)
	}
	if err := os.WriteFile(filepath.Join(rows, "marker.format-version.000999.025"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	var newer *NewerFormatError
	if _, err := Open(dir, small(Options{})); !errors.As(err, &newer) || newer.Found != 25 || newer.Known != 24 {
		t.Fatalf("rows of a newer format: %v", err)
	}
}

// TestStoredFormats opens what builds of each format left when they were killed.
func TestStoredFormats(t *testing.T) {
	for _, c := range []struct {
		dir  string
		rows int
	}{
		{"format1", 26}, // 20 in tables, 6 in the log
		{"format2", 27}, // 17 in tables, 7 key rows and 3 elements in the log, where a range of 5 was removed, too
	} {
		dir := t.TempDir()
		if err := os.CopyFS(dir, os.DirFS(filepath.Join("testdata", c.dir))); err != nil {
			t.Fatal(err)
		}
		for _, way := range []string{"killed", "after a clean stop"} {
			s := mustOpen(t, dir, small(Options{}))
			n := 0
			if err := s.Scan([]byte{object.SpaceData}, []byte{object.SpaceData + 1}, func(_, _ []byte) bool { n++; return true }); err != nil {
				t.Fatal(err)
			}
			if r := s.Recovery(); n != c.rows || r != (Recovery{}) {
				t.Errorf("%s, %s: %d of %d rows, %+v", c.dir, way, n, c.rows, r)
			}
			if err := s.Close(); err != nil {
				t.Fatal(err)
			}
		}
	}
}
