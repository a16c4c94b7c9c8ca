//go:build blackbox && linux

package scale

import (
	"encoding/json"
	"fmt"
	"os"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/rondokv/rondo/admin/adminapi"
	"github.com/rondokv/rondo/internal/proc"
	"github.com/rondokv/rondo/test/harness"
)

// TestRing forms a ring of many processes and leaves it idle. Then one node is killed, one is paused, and one joins.
func TestRing(t *testing.T) {
	if testing.Short() {
		t.Skip("make ring runs it")
	}
	const keys = 2000
	nodes, slots := harness.Number(t, "NODES", 40, 0), harness.Number(t, "SLOTS", 16, 0)
	began := time.Now()
	memory := fmt.Sprint(max(128, 512/slots), "mb") // each partition takes memory on each node
	c := startCluster(t, nodes, 100, "--memory.limit", memory, "--partition.slots", strconv.Itoa(slots))
	c.AwaitStable()
	c.report("form", time.Since(began), c.CPU())

	c.write(c.Nodes[0], keys, 1)
	c.idle(time.Duration(harness.Number(t, "IDLE", 30, 0)) * time.Second)

	victim := c.Nodes[nodes-1]
	c.notice("kill -9", victim, victim.Kill)
	c.write(c.Nodes[0], keys, 2)
	began = time.Now()
	victim.Start()
	c.AwaitStable()
	c.report("restart", time.Since(began), 0)

	victim = c.Nodes[nodes-2]
	c.notice("SIGSTOP", victim, func() { victim.Signal(syscall.SIGSTOP) })
	c.check(c.Nodes[0], "QUORUM", keys, 2)
	victim.Signal(syscall.SIGCONT)
	c.AwaitStable()

	began, before := time.Now(), c.CPU()
	added := c.Join(t, "added", c.Options)
	c.Add(added)
	c.AwaitStatus(c.Nodes[0], "a plan", func(v *adminapi.Ring) bool { return len(v.Members) == len(c.Nodes) })
	c.report("admit a node", time.Since(began), 0)
	c.AwaitStable()
	c.AwaitStatus(c.Nodes[0], "the end of the move", func(v *adminapi.Ring) bool { return v.Cleared })
	c.report("add a node", time.Since(began), c.CPU()-before)
	c.check(added, "ALL", keys, 2)
}

// report prints how long something took, and the CPU time of a node if that is known.
func (c *cluster) report(what string, took, cpu time.Duration) {
	c.t.Helper()
	line := fmt.Sprintf("%-16s %6.2f s, load %s", what, took.Seconds(), loadAverage())
	if cpu > 0 {
		line += fmt.Sprintf(", %d ms of CPU a node", cpu.Milliseconds()/int64(len(c.Nodes)))
	}
	c.t.Log(line)
}

// notice makes a node fail, and waits until no other node counts it as alive.
func (c *cluster) notice(what string, victim *harness.Node, fail func()) {
	began := time.Now()
	fail()
	for _, n := range c.Except(victim) {
		c.Eventually("a dead member", func() error {
			var list struct {
				Nodes []struct{ Client, State string }
			}
			page, err := n.Page("/admin/nodes")
			harness.Must(c.t, err)
			harness.Must(c.t, json.Unmarshal(page, &list))
			for _, m := range list.Nodes {
				if m.Client == victim.Clients && m.State != "alive" {
					return nil
				}
			}
			return fmt.Errorf("%s has %+v", n.Clients, list)
		})
	}
	c.report("notice "+what, time.Since(began), 0)
}

// idle prints what a node uses while no client is connected.
func (c *cluster) idle(span time.Duration) {
	<-time.After(3 * time.Second) // links with recent traffic are pinged more often
	cpu, was, began := c.CPU(), c.loopback(), time.Now()
	<-time.After(span)
	cpu, is := c.CPU()-cpu, c.loopback()
	nodeSeconds := time.Since(began).Seconds() * float64(len(c.Nodes))
	var resident int64
	var files int
	for _, n := range c.Nodes {
		bytes, err := proc.RSS(n.PID())
		harness.Must(c.t, err)
		open, err := os.ReadDir(fmt.Sprintf("/proc/%d/fd", n.PID()))
		harness.Must(c.t, err)
		resident, files = resident+bytes, files+len(open)
	}
	c.t.Logf("an idle node: %.2f %% of a core, %d MB resident, %d descriptors; sends %.0f packets and %.0f bytes a second; load %s",
		100*cpu.Seconds()/nodeSeconds, resident/int64(len(c.Nodes))>>20, files/len(c.Nodes),
		(is.packets-was.packets)/nodeSeconds, (is.bytes-was.bytes)/nodeSeconds, loadAverage())
}

type traffic struct{ bytes, packets float64 }

// loopback returns what all processes of the network namespace have sent over loopback, with the headers.
func (c *cluster) loopback() (sent traffic) {
	text, err := os.ReadFile("/proc/net/dev")
	harness.Must(c.t, err)
	_, line, _ := strings.Cut(string(text), " lo:")
	_, err = fmt.Sscan(line, &sent.bytes, &sent.packets)
	harness.Must(c.t, err)
	return sent
}
