//go:build amd64 || arm64

package engine

import (
	"errors"
	"path/filepath"
	"syscall"
	"testing"
)

func TestClosedFileKeepsNoReserve(t *testing.T) {
	fs, name := newOSFS(), filepath.Join(t.TempDir(), "log")
	f, err := fs.Create(name, walCategory)
	if err != nil {
		t.Fatal(err)
	}
	if err := f.Preallocate(0, 8<<20); err != nil {
		t.Skip("this file system reserves no space:", err)
	}
	_, err = f.Write([]byte("record"))
	var st syscall.Stat_t
	if err := errors.Join(err, f.SyncData(), f.Sync(), f.Close(), syscall.Stat(name, &st), fs.Remove(name)); err != nil {
		t.Fatal(err)
	}
	if st.Size != 6 || st.Blocks*512 > 1<<20 {
		t.Errorf("%d bytes in %d blocks", st.Size, st.Blocks)
	}
	if err := fs.Remove(name); !isNotExist(err) {
		t.Errorf("removed again: %v", err)
	}
}
