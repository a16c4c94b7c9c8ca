package disk

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func create(name string) error { return os.WriteFile(name, nil, 0o600) }

func openNew(t *testing.T, name string) *Dir {
	t.Helper()
	mkdirErr := os.Mkdir(name, 0o700)
	d, err := OpenDir(name)
	if err := errors.Join(mkdirErr, err); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = d.Close() })
	return d
}

func TestWithoutAnchorAChangedPathIsRefused(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "data")
	d := openNew(t, dir)
	d.anchor = ""
	if err := errors.Join(d.Do(filepath.Join(dir, "a"), create), os.Rename(dir, dir+".old"), os.Mkdir(dir, 0o700)); err != nil {
		t.Fatal(err)
	}
	err := d.Do(filepath.Join(dir, "b"), create)
	if found, _ := os.ReadDir(dir); !errors.As(err, new(*MovedError)) || len(found) > 0 {
		t.Errorf("%v, and the other directory has %v", err, found)
	}
}

func TestNames(t *testing.T) {
	top := t.TempDir()
	t.Chdir(top)
	d := openNew(t, "./data/")
	t.Chdir(t.TempDir())
	if err := errors.Join(d.Do("data/inside", create), d.Do("data2", create), d.Check()); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{filepath.Join(top, "data", "inside"), "data2"} {
		if _, err := os.Stat(name); err != nil {
			t.Error(err)
		}
	}
	if err := d.Do("data/no/file", create); !os.IsNotExist(err) || !strings.Contains(err.Error(), "data/no/file") {
		t.Errorf("a missing directory: %v", err)
	}
	if err := errors.Join(d.Close(), d.Do("data/late", create)); !errors.Is(err, fs.ErrClosed) {
		t.Errorf("after Close: %v", err)
	}
}
