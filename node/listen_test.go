package node

import (
	"context"
	"io/fs"
	"net"
	"os"
	"strings"
	"testing"

	"github.com/rondokv/rondo/conf"
)

func confFor(listen string) (conf.Config, error) {
	c := conf.Default()
	c.Listen = listen
	return c.Resolve(conf.Machine{MemoryBytes: 1 << 30, DiskBytes: 1 << 30})
}

// The address that is offered is free, and so are all addresses derived from it.
func TestOfferedAddressIsFree(t *testing.T) {
	cfg, err := confFor("127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	offer := freeListen(t.Context(), cfg)
	cfg, err = confFor(offer)
	if err != nil {
		t.Fatal(err)
	}
	ln, err := listen(t.Context(), realHost{}, cfg)
	if err != nil {
		t.Fatalf("%s was offered: %v", offer, err)
	}
	ln.Close()
}

func TestListenOff(t *testing.T) {
	cfg, err := confFor("127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	cfg.Forward, cfg.Admin = "off", "off"
	ln, err := listen(context.Background(), realHost{}, cfg)
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	if ln.clients == nil || ln.forward != nil || ln.admin != nil {
		t.Errorf("%+v", ln)
	}
}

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
