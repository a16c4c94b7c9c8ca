package node

import (
	"io/fs"
	"net"
	"os"
	"strings"
	"testing"
)

func TestSocketReplacesOnlyAStaleSocket(t *testing.T) {
	t.Chdir(t.TempDir()) // the paths of sockets must be short
	if err := os.WriteFile("file", nil, 0o600); err != nil {
		t.Fatal(err)
	}
	for _, mode := range []fs.FileMode{0o777, 0o600} {
		ln, err := bindSocket(t.Context(), "@s", mode)
		if err != nil {
			t.Fatal(err)
		}
		for path, want := range map[string]string{
			"@s": "another process listens", "file": "is not a socket", "no/s": "a directory that exists", strings.Repeat("s", 110): "too long",
		} {
			if _, err := bindSocket(t.Context(), path, 0o700); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%s: %v; want %q", path, err, want)
			}
		}
		if info, err := os.Stat("@s"); err != nil || info.Mode() != fs.ModeSocket|mode {
			t.Errorf("%v, %v; want the mode %v", info, err, mode)
		}
		ln.(*net.UnixListener).SetUnlinkOnClose(false) // as after a kill
		_ = ln.Close()
	}
}
