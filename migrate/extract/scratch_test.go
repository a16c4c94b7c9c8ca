package extract

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
)

func TestOnlyAbandonedDirectoriesAreSwept(t *testing.T) {
	parent := t.TempDir()
	create := func() scratch {
		s, err := newScratch(parent)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = s.remove() })
		return s
	}
	running, killed, foreign := create(), create(), filepath.Join(parent, scratchPrefix+"notes")
	if err := errors.Join(killed.lock.Close(), os.Mkdir(foreign, 0o700)); err != nil {
		t.Fatal(err)
	}
	create()
	for dir, stays := range map[string]bool{running.dir: true, killed.dir: false, foreign: true} {
		info, err := os.Stat(dir)
		if stays != (err == nil) || stays && info.Mode().Perm() != 0o700 {
			t.Errorf("%s: %v, %v", dir, info, err)
		}
	}
}
