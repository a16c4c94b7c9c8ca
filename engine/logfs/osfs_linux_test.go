//go:build amd64 || arm64

package logfs

import (
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"testing"
)

func TestClosedFileKeepsNoReserve(t *testing.T) {
	fs, name := OS(), filepath.Join(t.TempDir(), "log")
	f, err := fs.Create(name, LogCategory)
	if err != nil {
		t.Fatal(err)
	}
	err = f.Preallocate(0, 8<<20)
	if errors.Is(err, errors.ErrUnsupported) {
		t.Skip("this file system reserves no space:", err)
	}
	if err != nil {
		t.Fatal(err)
	}
	_, err = f.Write([]byte("record"))
	var st syscall.Stat_t
	if err := errors.Join(err, f.SyncData(), f.Sync(), f.Close(), syscall.Stat(name, &st), fs.Remove(name)); err != nil {
		t.Fatal(err)
	}
	if st.Size != 6 || st.Blocks*512 > 1<<20 {
		t.Errorf("%d bytes in %d blocks", st.Size, st.Blocks)
	}
	if err := fs.Remove(name); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("removed again: %v", err)
	}
}
