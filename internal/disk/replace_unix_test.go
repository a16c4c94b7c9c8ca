//go:build unix

package disk

import (
	"io/fs"
	"os"
	"path/filepath"
	"testing"
)

func TestReplaceSetsTheModeAndLeavesNoOtherFile(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "state")
	for _, mode := range []fs.FileMode{0o666, 0o600} {
		if err := ReplaceWithMode(path, []byte(mode.String()), mode); err != nil {
			t.Fatal(err)
		}
		text, _ := os.ReadFile(path)
		info, err := os.Stat(path)
		if err != nil || info.Mode() != mode || string(text) != mode.String() {
			t.Errorf("want %v, got %q in %v: %v", mode, text, info, err)
		}
	}
	taken := filepath.Join(dir, "directory")
	if err := os.Mkdir(taken, 0o700); err != nil {
		t.Fatal(err)
	}
	if Replace(taken, nil) == nil {
		t.Error("a directory was replaced")
	}
	if entries, err := os.ReadDir(dir); err != nil || len(entries) != 2 {
		t.Errorf("the directory has %v: %v", entries, err)
	}
}
