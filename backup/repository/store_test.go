package repository

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rondokv/rondo/objectstore"
	"github.com/rondokv/rondo/test/storetest"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func wantError(t *testing.T, err error, text string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		t.Fatalf("got the error %v; want %q", err, text)
	}
}

func TestDirectoryStore(t *testing.T) {
	dir := t.TempDir()
	storetest.Run(t, directoryAt(dir))
	check(t, filepath.WalkDir(dir, func(name string, e fs.DirEntry, err error) error {
		if mode := must(e.Info()).Mode(); name != dir && mode != 0o600 && mode != fs.ModeDir|0o700 {
			t.Errorf("%s has the mode %v", name, mode)
		}
		return err
	}))
	for _, empty := range []string{tmpDir, backupsDir} {
		if left := must(os.ReadDir(filepath.Join(dir, empty))); len(left) > 0 {
			t.Errorf("left in %s: %v", empty, left)
		}
	}
}

func TestDirectorySweepsOnlyItsOwnOldFiles(t *testing.T) {
	d := directoryAt(t.TempDir())
	for _, key := range []string{"tmp/0123456789ab.part", "tmp/notes.part"} {
		check(t, d.Put(t.Context(), key, 1, strings.NewReader("x")))
	}
	check(t, d.Sweep(t.Context(), "", time.Now().Add(-time.Hour)))
	young := storetest.Keys(d, tmpDir)
	check(t, d.Sweep(t.Context(), "", time.Now().Add(time.Hour)))
	if old := storetest.Keys(d, tmpDir); len(young) != 2 || !slices.Equal(old, []string{"tmp/notes.part"}) {
		t.Errorf("left: %q, then %q", young, old)
	}
}

func TestLinksDoNotLeadOutOfADirectory(t *testing.T) {
	d, outside := directoryAt(t.TempDir()), t.TempDir()
	check(t, os.WriteFile(filepath.Join(outside, "x"), []byte("private"), 0o600))
	check(t, os.Symlink(outside, filepath.Join(d.Root, "files")))
	if got, err := readOnce(t.Context(), d, "files/x"); err == nil {
		t.Errorf("read %q", got)
	}
	_, _ = d.Remove(t.Context(), "files/x"), d.Put(t.Context(), "files/y", 1, strings.NewReader("y"))
	if left := must(os.ReadDir(outside)); len(left) != 1 || left[0].Name() != "x" {
		t.Errorf("outside: %v", left)
	}
}

func TestOpenRetries(t *testing.T) {
	failures := []error{objectstore.TransientError{Cause: errors.New("lost")}, nil, nil}
	r := inMemory().with(func(_, _ string) (err error) {
		err, failures = failures[0], failures[1:]
		return err
	})
	_, refusal := r.version(t.Context())
	wantError(t, refusal, ErrNoRepository.Error())
}
