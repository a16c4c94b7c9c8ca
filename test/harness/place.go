package harness

import (
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"testing"

	"github.com/rondokv/rondo/internal/proc"
)

// place is where a server keeps its things during a test.
type place struct{ dir, log string }

func newPlace(t testing.TB, name string) place {
	t.Helper()
	dir, err := os.MkdirTemp("", "blackbox-"+name+"-")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("kept %s", dir)
			return
		}
		if err := os.RemoveAll(dir); err != nil {
			t.Logf("left behind: %v", err)
		}
	})
	return place{dir: dir, log: filepath.Join(dir, name+".log")}
}

// Dir makes a directory that outlives the test only if the test failed.
func Dir(t testing.TB, name string) string {
	t.Helper()
	return newPlace(t, name).dir
}

// DirBytes returns the bytes of all files below a directory. Files may be deleted meanwhile.
func DirBytes(dir string) (sum float64) {
	_ = filepath.WalkDir(dir, func(_ string, d fs.DirEntry, err error) error {
		if err == nil && !d.IsDir() {
			if info, err := d.Info(); err == nil {
				sum += float64(info.Size())
			}
		}
		return nil
	})
	return sum
}

// ReservePort returns a free port on loopback. No other test gets it, or the ports that a node derives from it, until this test ends.
func ReservePort(t testing.TB) int {
	t.Helper()
	ports, err := proc.ReservePorts()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(ports.Release)
	return ports.First
}

func loopback(port int) string { return net.JoinHostPort("127.0.0.1", strconv.Itoa(port)) }
