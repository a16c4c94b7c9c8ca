//go:build blackbox

package cli

import (
	"bufio"
	"context"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/rondokv/rondo/admin/adminapi"
)

// The documented exit statuses of rondo admin ring status --check.
const (
	exitDegraded = 1
	exitNoQuorum = 2
	exitUnknown  = 3
)

// writeSteadily writes new keys at QUORUM through any node that is up. stop returns the keys that were acknowledged, and the refusals.
func writeSteadily(t *testing.T, c *managedCluster) (written *atomic.Int64, stop func() (keys, refusals []string)) {
	ctx, cancel := context.WithCancel(t.Context())
	var done sync.WaitGroup
	var keys, refusals []string
	written = new(atomic.Int64)
	done.Go(func() {
		for n := 0; ctx.Err() == nil; n++ {
			conn, err := net.Dial("tcp", c.Nodes[n%c.founders].Forward)
			if err != nil {
				continue
			}
			replies := bufio.NewReader(conn)
			for i := 0; i < 20 && err == nil; i++ {
				key, reply := fmt.Sprintf("k%d.%d", n, i), ""
				if _, err = fmt.Fprintf(conn, "SET %s v\r\n", key); err == nil {
					reply, err = replies.ReadString('\n')
				}
				if reply == "+OK\r\n" {
					keys = append(keys, key)
					written.Add(1)
				} else if strings.HasPrefix(reply, "-UNAVAILABLE") {
					refusals = append(refusals, reply)
				}
			}
			_ = conn.Close() // all replies were read
		}
	})
	stop = func() ([]string, []string) { cancel(); done.Wait(); return keys, refusals }
	t.Cleanup(func() { stop() })
	return written, stop
}

// Each node is stopped as soon as ring wait has returned for the node before.
func TestRollingRestart(t *testing.T) {
	t.Parallel()
	c := startManaged(t, 3, 3, "--repair.interval", "off")
	written, stop := writeSteadily(t, c)
	check := func(i, want int, text string) {
		t.Helper()
		if code, out, errs := c.admin(t, i, "ring", "status", "--check"); code != want || !strings.Contains(out+errs, text) {
			t.Errorf("ring status --check: %d, want %d and %q:\n%s%s", code, want, text, out, errs)
		}
	}
	signals := []syscall.Signal{syscall.SIGTERM, syscall.SIGKILL, syscall.SIGTERM}
	for i, signal := range signals {
		other := (i + 1) % 3
		if err := c.running[i].Process.Signal(signal); err != nil {
			t.Fatal(err)
		}
		// The wait begins before the node has ended, and once asks that node itself.
		waited := make(chan string, 1)
		go func() {
			code, out, errs := c.admin(t, []int{0, 2, 0}[i], "ring", "wait", "--healthy", "--timeout", patience.String())
			waited <- fmt.Sprintf("%d\n%s%s", code, out, errs)
		}()
		c.end(t, i)
		missed := written.Load() + 200
		eventually(t, func() error { return expect(fmt.Sprint(written.Load() > missed), "true") })
		check(other, exitDegraded, fmt.Sprintf("DEGRADED\n  Node node%d ", i+1))
		check(other, exitDegraded, "a copy that missed writes")
		check(i, exitUnknown, "Is it running")
		if len(waited) > 0 {
			t.Fatalf("the wait has ended while node %d is down: %s", i+1, <-waited)
		}
		c.start(t, i)
		if out := <-waited; !strings.HasPrefix(out, "0\nwaiting: ") || !strings.HasSuffix(out, "\nHEALTHY\n  All 3 nodes are up.\n") {
			t.Fatalf("ring wait after the restart of node %d: %s", i+1, out)
		}
		if p := c.status(t, other); p.Whole != p.Partitions || p.Copies.Backlog > 0 {
			t.Fatalf("the wait has ended early: %+v, %+v", p, p.Copies)
		}
	}
	keys, refusals := stop()
	if len(refusals) > 0 {
		t.Errorf("%d writes had no quorum: %s", len(refusals), refusals[0])
	}
	if got := say(t, c.Nodes[0].Forward, "EXISTS "+strings.Join(keys[max(0, len(keys)-500):], " ")); got != fmt.Sprint(":", min(500, len(keys))) {
		t.Errorf("EXISTS of the last keys: %s", got)
	}
	check(0, 0, "HEALTHY\n")

	c.kill(t, 0, 1, 2)
	check(0, exitNoQuorum, "NO QUORUM\n")
	c.mustAdmin(t, 0, "ring", "status") // without --check
	c.refused(t, 0, "gave up after 1s: NO QUORUM", "ring", "wait", "--healthy", "--timeout", "1s")

	// The dead members keep their names, also when this node has not heard them since its start.
	c.stop(t, 0)
	c.start(t, 0)
	c.ready(t, 0)
	check(0, exitNoQuorum, "Nodes node2 and node3 are down.")
}

// The verdict of one node includes the disks of the other nodes.
func TestVerdictForFullDisk(t *testing.T) {
	t.Parallel()
	c := startManaged(t, 2, 2)
	stats, err := adminapi.Client{Addr: c.Nodes[0].Admin}.Stats(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if stats.Nodes[0].DiskFreeBytes >= 1<<40 {
		t.Skip("the disk has more free space than the largest disk.reserve")
	}
	c.stop(t, 1)
	c.start(t, 1, "--disk.reserve", "1tb")
	p := c.await(t, 0, "aware of the disk", func(p *adminapi.Ring) bool {
		return slices.Contains(p.Health.Reasons, "Node node2 ("+c.Nodes[1].Clients+") refuses writes: the disk is full.")
	})
	// A write at QUORUM needs both nodes.
	if m := c.of(&p, 0); p.Health.Verdict != adminapi.NoQuorum || m.Usage == nil {
		t.Errorf("%+v, %+v", p.Health, m)
	}
}
