//go:build blackbox

package fulldisk

import (
	"fmt"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/rondokv/rondo/test/harness"
	"github.com/rondokv/rondo/test/testenv"
)

const patience = 2 * time.Minute

type cluster struct {
	*testing.T
	nodes  []*harness.Node
	ring   *harness.Ring // nil for a standalone node
	client *harness.Conn // of the first node
}

// start starts nodes, each on a disk of its own.
func start(t *testing.T, size, diskMB int) *cluster {
	probe := t.TempDir()
	if err := syscall.Mount("tmpfs", probe, "tmpfs", 0, "size=1m"); err != nil {
		testenv.Missing(t, "the right to mount a file system")
	}
	unmount(t, probe)
	script := fmt.Sprintf(`for a; do [ "$last" != --dir ] || dir=$a; last=$a; done
		[ -d "$dir" ] || { mkdir "$dir"; mount -t tmpfs -o size=%dm,mode=700 tmpfs "$dir"; }; exec "$@"`, diskMB)
	o := harness.Options{Wrapper: []string{"sh", "-ec", script, "sh"}, Flags: []string{"--memory.limit", "300mb", "--operation-timeout", "10s"}}
	c := &cluster{T: t}
	if size == 1 {
		c.nodes = append(c.nodes, harness.StartRondo(t, o))
	} else {
		c.ring = harness.StartRing(t, size, o)
		c.nodes = c.ring.Nodes
	}
	t.Cleanup(func() {
		for _, n := range c.nodes {
			if n.Running() {
				n.Kill()
			}
			unmount(t, n.Dir)
		}
	})
	c.client = harness.Dial(t, c.nodes[0].Forward)
	c.client.Timeout = patience // each command of a pipeline may take the whole operation-timeout
	return c
}

func unmount(t *testing.T, dir string) {
	if err := syscall.Unmount(dir, syscall.MNT_DETACH); err != nil {
		t.Error(os.NewSyscallError("unmount", err))
	}
}

// pipeline sends commands at once, and returns their replies with spaces for line ends.
func (c *cluster) pipeline(commands ...[]string) (replies []string) {
	c.Helper()
	var batch []byte
	for _, command := range commands {
		batch = harness.AppendCommand(batch, command...)
	}
	if err := c.client.Send(batch); err != nil {
		c.Fatal(err)
	}
	for range commands {
		reply, err := c.client.Receive()
		if err != nil {
			c.Fatal(err)
		}
		replies = append(replies, strings.Join(strings.Fields(string(reply)), " "))
	}
	return replies
}

// do runs commands that are separated by "; " as a pipeline.
func (c *cluster) do(text string) string {
	c.Helper()
	var commands [][]string
	for command := range strings.SplitSeq(text, "; ") {
		commands = append(commands, strings.Fields(command))
	}
	return strings.Join(c.pipeline(commands...), " ")
}

func (c *cluster) await(what string, done func() bool) time.Duration {
	c.Helper()
	began := time.Now()
	harness.Eventually(c, patience, what, func() error { return harness.Unless(done(), "free MiB: %v", c.freeMB()) })
	return time.Since(began).Round(100 * time.Millisecond)
}

// full returns how many running nodes are full.
func (c *cluster) full() (count int) {
	for _, n := range c.nodes {
		if full, err := n.Metric("rondo_store_disk_full", ""); err == nil {
			count += int(full)
		}
	}
	return count
}

// freeMB returns the free space of each running node, as the file system reports it.
func (c *cluster) freeMB() (free []int) {
	for _, n := range c.nodes {
		var fs syscall.Statfs_t
		if err := syscall.Statfs(n.Dir, &fs); err != nil {
			c.Fatal(err)
		}
		if n.Running() {
			free = append(free, int(int64(fs.Bavail)*fs.Bsize>>20))
		}
	}
	return free
}

// kill ends the last node, and waits until the other nodes have noticed.
func (c *cluster) kill() {
	c.nodes[2].Kill()
	for _, n := range c.nodes[:2] {
		client := harness.Dial(c, n.Forward)
		c.await("the node counts as down", func() bool { return strings.Contains(client.Do("AT", "ALL", "GET", "k"), "UNAVAILABLE") })
	}
}
