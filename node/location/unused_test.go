package location

import (
	"path/filepath"
	"testing"
)

func TestOnlyAnUnpreparedDirectoryIsUnused(t *testing.T) {
	for _, c := range []struct {
		name, subdir    string
		prepare, unused bool
	}{
		{name: "empty", unused: true},
		{name: "missing", subdir: "missing"},
		{name: "prepared", prepare: true},
	} {
		l, err := Open(t.Context(), filepath.Join(t.TempDir(), c.subdir), Options{Prepare: c.prepare})
		if err != nil {
			t.Fatal(err)
		}
		if got := l.Unused(); got != c.unused {
			t.Errorf("%s directory: Unused() = %v", c.name, got)
		}
	}
}
