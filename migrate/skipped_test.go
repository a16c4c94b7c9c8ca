package migrate

import (
	"path/filepath"
	"testing"

	"github.com/rondokv/rondo/migrate/selection"
)

func TestSkippedKeysAreKnownToTheNextRun(t *testing.T) {
	const key = "a \"b\" has the type \n\xff"
	path := filepath.Join(t.TempDir(), "skipped.txt")
	for run := range 2 {
		list, err := openSkipped(path)
		if err != nil {
			t.Fatal(err)
		}
		if list.has(3, key) != (run > 0) {
			t.Errorf("run %d begins with the wrong keys", run)
		}
		list.add(selection.Unsupported{DB: 3, Key: key, Type: "set with member TTLs"})
		if !list.has(3, key) || list.has(0, key) || list.lines != 1 {
			t.Errorf("run %d ends with the wrong keys, in %d lines", run, list.lines)
		}
		if err := list.close(func(string) {}); err != nil {
			t.Fatal(err)
		}
	}
}
