package backup

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/rondokv/rondo/cluster/ring/founding"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/engine/upgrade"
)

func TestOnlyUnchangedTablesAreNotReadAgain(t *testing.T) {
	dir, when := t.TempDir(), time.Unix(1e9, 0)
	rows := Rows(Staging(dir))
	write := func(name, text string, at time.Time) {
		name = filepath.Join(rows, name)
		for _, err := range []error{os.MkdirAll(rows, 0o700), os.WriteFile(name, []byte(text), 0o600), os.Chtimes(name, at, at)} {
			if err != nil {
				t.Fatal(err)
			}
		}
	}
	want := func(what string, node object.NodeID, bytes int64) {
		t.Helper()
		read, known := int64(0), readChecksums(dir, node)
		taking := Taking{Progress: func(done, _ int64) { read = done }}
		files, err := taking.sums(t.Context(), new(Source), rows, known)
		if err != nil || known.write(dir) != nil || read != bytes {
			t.Fatalf("%s: read %d bytes; want %d: %v", what, read, bytes, err)
		}
		if err := (&Manifest{Files: files}).check(Staging(dir), func(name string, _ *File) (string, error) {
			return (&fileReader{ctx: t.Context(), tell: none}).sum(name, nil)
		}); err != nil {
			t.Errorf("%s: %v", what, err)
		}
	}
	write("1.sst", "0123456789", when)
	write("2.log", "a", when)
	want("first", 1, 11)
	write("2.log", "b", when)
	want("second", 1, 1)
	write("1.sst", "9876543210", when.Add(time.Second))
	want("a number that is used again", 1, 11)
	want("another node", 2, 11)
	if err := os.WriteFile(Where(dir, checksumsName), []byte("{"), 0o600); err != nil {
		t.Fatal(err)
	}
	want("a damaged file", 2, 11)
}

// An earlier release refuses a manifest of a later version, and so never opens rows of a later format.
func TestManifestVersionFollowsTheStoreFormat(t *testing.T) {
	if upgrade.Latest > 17 {
		t.Fatal("a new store format needs a new manifestVersion")
	}
	dir := t.TempDir()
	s := open(t, dir)
	defer func() { _ = s.Close() }()
	taking := Taking{Name: "now", Dir: dir, Progress: none}
	if _, err := taking.Take(t.Context(), s, func(*founding.Document) {}); err != nil {
		t.Fatal(err)
	}
	if m, err := Read(Where(dir, "now")); err != nil || m.Version != 9 {
		t.Errorf("%+v, %v; want version 9", m, err)
	}
}
