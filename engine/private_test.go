//go:build unix

package engine

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"testing"
)

func wantModes(t *testing.T, dir string, want map[string]fs.FileMode) {
	t.Helper()
	for name, mode := range want {
		info, err := os.Stat(filepath.Join(dir, name))
		if err != nil {
			t.Error(err)
		} else if got := info.Mode().Perm(); got != mode {
			t.Errorf("%s has mode %o, want %o", name, got, mode)
		}
	}
}

func TestDirectoryIsPrivate(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "data")
	private := map[string]fs.FileMode{".": 0o700, identityName: 0o600, rowsDir: 0o700}
	reopen := func() {
		t.Helper()
		if err := mustOpen(t, dir, small(Options{})).Close(); err != nil {
			t.Fatal(err)
		}
	}
	share := func(top fs.FileMode) {
		t.Helper()
		err := errors.Join(os.MkdirAll(filepath.Join(dir, BackupsDir), 0o700), os.Chmod(filepath.Join(dir, BackupsDir), 0o755),
			os.Chmod(dir, top), os.Chmod(filepath.Join(dir, identityName), 0o644), os.Chmod(filepath.Join(dir, rowsDir), 0o755))
		if err != nil {
			t.Fatal(err)
		}
	}
	reopen()
	wantModes(t, dir, private)

	share(0o755) // as earlier versions created it
	reopen()
	private[BackupsDir] = 0o700
	wantModes(t, dir, private)

	share(0o777 | fs.ModeSticky)
	reopen()
	private["."] = 0o777
	wantModes(t, dir, private)
}

func TestForeignDirectoryKeepsItsMode(t *testing.T) {
	dir := t.TempDir()
	if err := errors.Join(os.WriteFile(filepath.Join(dir, "notes"), nil, 0o600), os.Chmod(dir, 0o755)); err != nil {
		t.Fatal(err)
	}
	if _, err := Open(dir, small(Options{})); !errors.Is(err, ErrForeign) {
		t.Fatal(err)
	}
	wantModes(t, dir, map[string]fs.FileMode{".": 0o755})
}
