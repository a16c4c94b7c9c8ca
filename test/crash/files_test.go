//go:build blackbox

package crash

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/rondokv/rondo/test/harness"
	"github.com/rondokv/rondo/test/testenv"
)

// TestNoInodes runs a node on a file system that has room but no inode left: it refuses writes, answers reads, and goes on when there
// are some again.
func TestNoInodes(t *testing.T) {
	dir := t.TempDir()
	if err := syscall.Mount("tmpfs", dir, "tmpfs", 0, "size=1g,nr_inodes=60"); err != nil {
		testenv.Missing(t, "the right to mount a tmpfs: "+err.Error())
	}
	t.Cleanup(func() {
		if err := syscall.Unmount(dir, syscall.MNT_DETACH); err != nil {
			t.Error(err)
		}
	})
	node := harness.StartRondo(t, harness.Options{Dir: filepath.Join(dir, "data")})
	c := harness.Dial(t, node.Clients)
	c.Do("SET", "first", "1")
	taken := 0
	for ; ; taken++ {
		if err := os.WriteFile(filepath.Join(dir, fmt.Sprint("taken", taken)), nil, 0o600); err != nil {
			break
		}
	}
	value, n := strings.Repeat("x", 200_000), 0
	var reply string
	for ; n < 5000; n++ {
		if reply = c.Do("SET", fmt.Sprint("k", n), value); reply != "+OK\r\n" {
			break
		}
	}
	if !strings.HasPrefix(reply, "-MISCONF The store cannot create files") {
		t.Fatalf("after %d writes: %q\n%s", n, reply, node.LogTail())
	}
	if got := c.Do("GET", "first"); got != "$1\r\n1\r\n" {
		t.Errorf("GET = %q", got)
	}
	for i := range taken {
		if err := os.Remove(filepath.Join(dir, fmt.Sprint("taken", i))); err != nil {
			t.Fatal(err)
		}
	}
	poll(t, "write", func() bool { return c.Do("SET", "again", "1") == "+OK\r\n" })
	poll(t, "word in the log that writes are taken again", func() bool {
		text, err := os.ReadFile(node.Log)
		return err == nil && strings.Contains(string(text), "writes are taken again")
	})
	node.Kill()
	node.Start()
	c = harness.Dial(t, node.Clients)
	for i := range n {
		if got := c.Do("STRLEN", fmt.Sprint("k", i)); got != ":200000\r\n" {
			t.Fatalf("k%d of %d: %q", i, n, got)
		}
	}
	text, err := os.ReadFile(node.Log)
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"writes are refused", "no space left on device", "writes are taken again"} {
		if !strings.Contains(string(text), want) {
			t.Errorf("the log does not say %q", want)
		}
	}
}

// TestFewOpenFiles: the store keeps files for itself, and CONFIG GET tells how many clients there is room for.
func TestFewOpenFiles(t *testing.T) {
	node := harness.StartRondo(t, harness.Options{})
	node.Stop()
	cmd := exec.Command("sh", "-c", `ulimit -n 256; exec "$0" server --dir "$1" --listen "$2"`, os.Getenv("RONDO_BIN"), node.Dir, node.Clients)
	cmd.Env = []string{"PATH=" + os.Getenv("PATH")}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait() // killed
	})
	poll(t, "answer", func() bool {
		c, err := harness.Connect(node.Clients)
		if err == nil {
			_ = c.Close()
		}
		return err == nil
	})
	c := harness.Dial(t, node.Clients)
	if got := c.Do("CONFIG", "GET", "maxclients"); !strings.HasSuffix(got, "$3\r\n152\r\n") {
		t.Errorf("CONFIG GET maxclients = %q", got)
	}
	if got := c.Do("CONFIG", "SET", "maxclients", "153"); !strings.Contains(got, "try with 152") {
		t.Errorf("CONFIG SET maxclients 153 = %q", got)
	}
}
