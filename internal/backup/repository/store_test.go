package repository

import (
	"bytes"
	"context"
	"errors"
	"io"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/iotest"
	"time"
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

func keysOf(s store, dir string) (keys []string) {
	for _, e := range must(s.list(context.Background(), dir)) {
		keys = append(keys, e.key)
	}
	slices.Sort(keys)
	return keys
}

// testStore checks the contract of store.
func testStore(t *testing.T, s store) {
	ctx := t.Context()
	if _, err := s.get(ctx, "files/no/such"); !errors.Is(err, errAbsent) {
		t.Errorf("get of an absent key: %v", err)
	}
	check(t, s.remove(ctx, "files/no/such"))
	check(t, s.put(ctx, "filesystem/x", 1, strings.NewReader("x")))
	data := make([]byte, 2*partBytes+1)
	_, _ = rand.NewChaCha8([32]byte{}).Read(data)
	const key = "files/ab/x"
	broken := errors.New("broken")
	for _, size := range []int64{0, 1, partBytes, partBytes + 1, 2*partBytes + 1, 7} {
		check(t, s.put(ctx, key, size, bytes.NewReader(data[:size])))
		// A reader that fails, even after its last byte, leaves the key as it was.
		for _, good := range []int64{size / 2, size} {
			if err := s.put(ctx, key, size, io.MultiReader(bytes.NewReader(make([]byte, good)), iotest.ErrReader(broken))); !errors.Is(err, broken) {
				t.Errorf("put of %d bytes that fails after %d: %v", size, good, err)
			}
		}
		if got := must(readOnce(ctx, s, key)); !bytes.Equal(got, data[:size]) {
			t.Errorf("put %d bytes, and got %d others", size, len(got))
		}
		if all := must(s.list(ctx, "files")); len(all) != 1 || all[0].key != key || all[0].size != size || all[0].modified.IsZero() {
			t.Errorf("list after a put of %d bytes: %v", size, all)
		}
	}
	for _, size := range []int64{2, 4} {
		if s.put(ctx, key, size, strings.NewReader("abc")) == nil {
			t.Errorf("3 bytes were stored as %d", size)
		}
	}
	want := []string{"backups/a@1/x.json", "backups/a@1/y.json", "backups/b@2/x.json"}
	for _, key := range want {
		check(t, s.put(ctx, key, 1, strings.NewReader("x")))
	}
	check(t, s.sweep(ctx, time.Now().Add(time.Hour)))
	for ; len(want) > 0; want = want[1:] {
		if got := keysOf(s, "backups"); !slices.Equal(got, want) {
			t.Errorf("list: %q; want %q", got, want)
		}
		check(t, s.remove(ctx, want[0]))
	}
	if got := keysOf(s, "backups"); got != nil {
		t.Errorf("left: %q", got)
	}
	ended, cancel := context.WithCancel(ctx)
	cancel()
	if _, err := s.list(ended, "files"); err == nil {
		t.Error("a listing that was cancelled looks complete")
	}
}

func TestDirectoryStore(t *testing.T) {
	dir := t.TempDir()
	testStore(t, directory(dir))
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
	d := directory(t.TempDir())
	for _, key := range []string{"tmp/0123456789ab.part", "tmp/notes.part"} {
		check(t, d.put(t.Context(), key, 1, strings.NewReader("x")))
	}
	check(t, d.sweep(t.Context(), time.Now().Add(-time.Hour)))
	young := keysOf(d, tmpDir)
	check(t, d.sweep(t.Context(), time.Now().Add(time.Hour)))
	if old := keysOf(d, tmpDir); len(young) != 2 || !slices.Equal(old, []string{"tmp/notes.part"}) {
		t.Errorf("left: %q, then %q", young, old)
	}
}

func TestLinksDoNotLeadOutOfADirectory(t *testing.T) {
	d, outside := directory(t.TempDir()), t.TempDir()
	check(t, os.WriteFile(filepath.Join(outside, "x"), []byte("private"), 0o600))
	check(t, os.Symlink(outside, filepath.Join(string(d), "files")))
	if got, err := readOnce(t.Context(), d, "files/x"); err == nil {
		t.Errorf("read %q", got)
	}
	_, _ = d.remove(t.Context(), "files/x"), d.put(t.Context(), "files/y", 1, strings.NewReader("y"))
	if left := must(os.ReadDir(outside)); len(left) != 1 || left[0].Name() != "x" {
		t.Errorf("outside: %v", left)
	}
}
