//go:build amd64 || arm64

package sys

import (
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/rondokv/rondo/test/testenv"
)

func TestReadCached(t *testing.T) {
	f, err := os.Create(filepath.Join(t.TempDir(), "table"))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = f.Close() }()
	if _, err := f.WriteString("0123456789"); err != nil {
		t.Fatal(err)
	}
	b := make([]byte, 4)
	if _, err := unix.Preadv2(int(f.Fd()), [][]byte{b}, 0, unix.RWF_NOWAIT); err != nil {
		testenv.Missing(t, "a file system that reads without waiting: "+err.Error())
	}
	if !ReadCached(f.Fd(), b, 3) || string(b) != "3456" {
		t.Errorf("read %q", b)
	}
	if ReadCached(f.Fd(), b, 8) {
		t.Error("a short read counts as whole")
	}
}
