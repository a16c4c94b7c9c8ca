//go:build blackbox

package cli

import (
	"errors"
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/rondokv/rondo/admin/adminapi"
)

// A founder that has lost its data directory and is started with the same command line is refused, and told what to do. With manual
// rebalancing the operator completes the replacement. That also works if the node has joined as an additional member.
func TestFounderLosesItsDirectory(t *testing.T) {
	t.Parallel()
	c := startManaged(t, 3, 3)
	eventually(t, func() error { return expect(say(t, c.Nodes[0].Forward, "AT ALL SET hello world"), "+OK") })
	for victim, admitted := range map[int]bool{2: false, 1: true} {
		c.kill(t, 0, victim)
		if err := os.RemoveAll(c.Nodes[victim].Dir); err != nil {
			t.Fatal(err)
		}
		c.start(t, victim)
		code, log := c.end(t, victim)
		steps := regexp.MustCompile(`start this node with --replace (\d\S+)`).FindStringSubmatch(log)
		if code != 1 || steps == nil {
			t.Fatalf("exit status %d:\n%s", code, log)
		}
		flags := []string{"--replace", steps[1]}
		if admitted {
			flags = []string{"--join", c.Nodes[0].Gossip}
		}
		c.Nodes[victim].Command = append(c.Nodes[victim].Command, flags...)
		c.start(t, victim)
		c.await(t, 0, "aware of who waits", func(p *adminapi.Ring) bool { return len(p.Waiting) == 1 })
		if admitted {
			eventually(t, func() error { // the conductor may hear of it a moment later
				_, out, errs := c.admin(t, 0, "ring", "plan")
				return expect(out+errs, "NODE")
			})
			c.mustAdmin(t, 0, "ring", "commit", "--watch")
		}
		c.mustAdmin(t, 0, "node", "replace", steps[1], steps[1], "--watch")
		c.await(t, 0, "whole again", func(p *adminapi.Ring) bool { return len(p.Members) == 3 && p.Whole == p.Partitions })
		eventually(t, func() error { return expect(say(t, c.Nodes[victim].Forward, "AT ALL GET hello"), "world") })
	}
}

// A founder can use a directory that rondo admin node id has made for its certificate.
func TestNodeIDThenFounders(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2)
	code, id, errs := command(t, nil, "admin", "node", "id", "--dir", c.Nodes[0].Dir)
	if code != 0 {
		t.Fatal(errs)
	}
	c.start(t, 0)
	c.start(t, 1)
	c.ready(t, 0)
	if p := listNodes(t, c.Nodes[0].Admin); p.Self != strings.TrimSpace(id) {
		t.Errorf("it is %s, and was %s", p.Self, id)
	}
}

// Nodes that have all moved to new addresses do not find each other. The log says what to do, and that works.
func TestAllHaveMoved(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2)
	for i := range c.Nodes {
		c.start(t, i)
	}
	for i := range c.Nodes {
		c.ready(t, i)
		eventually(t, func() error { return expect(say(t, c.Nodes[i].Forward, "AT ALL SET a b"), "+OK") })
	}
	for i := range c.Nodes {
		c.stop(t, i)
	}
	moved := newCluster(t, 2).Nodes
	for i := range c.Nodes {
		n, old := moved[i], &c.Nodes[i]
		old.Command = append(withoutFlag(old.Command, "--founders"), "--listen", n.Clients, "--forward", n.Forward, "--peer", n.Peer, "--gossip", n.Gossip, "--admin", n.Admin)
		c.start(t, i)
	}
	eventually(t, func() error {
		if log := c.log(t, 1); !strings.Contains(log, "start this node with --join") {
			return errors.New(log)
		}
		return nil
	})
	c.stop(t, 1)
	c.start(t, 1, "--join", moved[0].Gossip)
	eventually(t, func() error { return expect(say(t, moved[0].Forward, "AT ALL SET a c"), "+OK") })
}

// A node that returns after its hints were dropped gets the writes that it missed without waiting for repair.interval, also in the
// partitions whose primary it is.
func TestRepairAfterDroppedHints(t *testing.T) {
	t.Parallel()
	const keys = 40
	c := startManaged(t, 3, 3, "--repair.interval", "240h", "--hints.window", "1s", "--partition.slots", "1024")
	if out := c.mustAdmin(t, 0, "ring", "status"); !strings.Contains(out, "not compared yet") || strings.Contains(out, "away") {
		t.Errorf("a new ring:\n%s", out)
	}
	c.kill(t, 0, 2)
	value := 0
	eventually(t, func() error { // until the window has passed
		value++
		for i := range keys {
			if err := expect(say(t, c.Nodes[0].Forward, fmt.Sprintf("SET key:%d %d", i, value)), "+OK"); err != nil {
				return err
			}
		}
		if p := c.status(t, 0); p.Copies.Hinted > 0 || p.Copies.Apart == 0 {
			return fmt.Errorf("hints are still kept: %+v", p.Copies)
		}
		return nil
	})
	c.start(t, 2)
	c.ready(t, 2)
	c.await(t, 0, "repaired", func(p *adminapi.Ring) bool { return p.Copies.Apart+p.Copies.Hinted+p.Copies.Silent == 0 })
	c.kill(t, 2, 0, 1)
	for i := range keys {
		if got := say(t, c.Nodes[2].Forward, fmt.Sprintf("AT ONE GET key:%d", i)); got != fmt.Sprint(value) {
			t.Errorf("key %d: %s", i, got)
		}
	}
}
