package backup

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/rondokv/rondo/engine/object"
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
