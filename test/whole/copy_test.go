package whole_test

import (
	"bytes"
	"cmp"
	"strings"
	"testing"
	"time"

	"github.com/rondokv/rondo/test/whole"
)

// The errors with which a copy of a node exits.
const (
	besideOriginal = "was a data directory copied?"
	behindOriginal = "this node has run from a newer data directory"
)

// snapshotOf returns a machine at another address that has a snapshot of a node's disk, and the node's name and founders.
func snapshotOf(c *whole.Cluster, original *whole.Machine) *whole.Machine {
	m := c.NewMachine()
	m.CopyDisk(original)
	m.Settings["name"], m.Settings["founders"] = original.Settings["name"], original.Settings["founders"]
	return m
}

// expectRefusal starts a node, which must exit with an error that contains all texts.
func expectRefusal(c *whole.Cluster, m *whole.Machine, texts ...string) {
	m.Start()
	err := m.AwaitExit(time.Minute)
	for _, text := range texts {
		if err == nil || !strings.Contains(err.Error(), text) {
			c.Failf("%s has exited with %v, want %q", m, err, text)
		}
	}
}

// writeAtAll waits until each node has written the key "who" to all replicas.
func writeAtAll(c *whole.Cluster, value string, nodes ...*whole.Machine) {
	for _, m := range nodes {
		c.NewClient("writer", m).Must("AT", "ALL", "SET", "who", value)
	}
}

// TestStagingCopyIsAnotherCluster starts snapshots of all disks with their own gossip key, as docs/backup.md says.
func TestStagingCopyIsAnotherCluster(t *testing.T) {
	whole.Run(t, whole.Options{Settings: whole.Settings{"gossip-key": strings.Repeat("a1", 32)}}, func(c *whole.Cluster) {
		production := c.Nodes()
		writeAtAll(c, "production", production...)
		var staging []*whole.Machine
		var founders []string
		for _, m := range production {
			copied := snapshotOf(c, m)
			staging, founders = append(staging, copied), append(founders, copied.Addr(whole.GossipPort))
		}
		for _, m := range staging {
			m.Settings["gossip-key"], m.Settings["founders"] = strings.Repeat("b2", 32), strings.Join(founders, ",")
		}

		// A lone copy tries the originals' addresses, where the place of its own original is free.
		production[1].Stop()
		staging[1].Start()
		time.Sleep(3 * time.Second)
		expectReply(c, c.NewClient("writer", staging[1]), "UNAVAILABLE", "SET who staging")
		production[1].Start()
		writeAtAll(c, "production", production...)

		load := c.StartLoad(production, whole.Plain{Clients: 3, Keys: 4, Rate: 20}.Add)
		staging[0].Start()
		staging[2].Start()
		writeAtAll(c, "staging", staging...)
		time.Sleep(5 * time.Second)
		if figures := load.TakeFigures(); figures.Failed() > 0 {
			c.Failf("production beside its copy: %s", figures)
		}
		for _, m := range []*whole.Machine{production[1], staging[1]} { // a restart leaves a place that the other cluster could take
			m.Stop()
			time.Sleep(2 * time.Second)
			m.Start()
		}
		for want, nodes := range map[string][]*whole.Machine{"production": production, "staging": staging} {
			for _, m := range nodes {
				if got := whole.Text(c.NewClient("reader", m).Must("AT", "ALL", "GET", "who")); got != want {
					c.Failf("%s shows the value of %s, want %s", m, got, want)
				}
			}
		}
		for _, m := range staging {
			m.Stop()
		}
		c.AwaitHealthy()
		load.Finish()
	})
}

// TestCopyNeverTakesTheOriginalsPlace starts a snapshot with the cluster's key: beside the original, and later while the original is down.
func TestCopyNeverTakesTheOriginalsPlace(t *testing.T) {
	whole.Run(t, whole.Options{}, func(c *whole.Cluster) {
		members, original := c.Nodes(), c.Node(1)
		load := c.StartLoad(members, whole.Plain{Clients: 3, Keys: 4, Rate: 20}.Add)
		time.Sleep(time.Second)
		copied := snapshotOf(c, original)
		expectRefusal(c, copied, besideOriginal)

		copied.Settings["peer-advertise"] = original.IP.String()
		expectRefusal(c, copied, "another node already runs at")
		delete(copied.Settings, "peer-advertise")

		time.Sleep(15 * time.Second)
		if figures := load.TakeFigures(); figures.Failed() > 0 {
			c.Failf("the cluster beside the copy: %s", figures)
		}
		original.Stop()
		expectRefusal(c, copied, behindOriginal)
		original.Start()
		c.AwaitHealthy()
		writeAtAll(c, "production", members...)
		load.Finish()
	})
}

// TestCopyOfAStoppedNodeIsAMove checks that peers accept a stopped node's disk at another address, and later accept the original again.
func TestCopyOfAStoppedNodeIsAMove(t *testing.T) {
	skipIfShort(t)
	whole.Run(t, whole.Options{}, func(c *whole.Cluster) {
		original := c.Node(1)
		original.Stop()
		moved, second := snapshotOf(c, original), snapshotOf(c, original)
		moved.Start()
		writeAtAll(c, "moved", c.Running()...)
		expectRefusal(c, second, besideOriginal)
		writeAtAll(c, "moved", c.Running()...)
		moved.Stop()
		original.Start()
		c.AwaitHealthy()
		expectReply(c, c.NewClient("reader", original), "moved", "GET who")
	})
}

// TestMovedNodesFindEachOther moves both nodes in turn, so that in the end no node is at an address in founders.
func TestMovedNodesFindEachOther(t *testing.T) {
	skipIfShort(t)
	whole.Run(t, whole.Options{Nodes: 2}, func(c *whole.Cluster) {
		c.Node(1).Stop()
		second := snapshotOf(c, c.Node(1))
		second.Start()
		c.Await("the stored address", time.Minute, func() error {
			page, err := c.Node(0).Get("/admin/ring")
			return cmp.Or(err, failUnless(bytes.Contains(page, []byte(second.Addr(whole.ClusterPort))), "the ring is %s", page))
		})
		c.Node(0).Stop()
		second.Stop()
		first := snapshotOf(c, c.Node(0))
		second.Start()
		first.Start()
		writeAtAll(c, "moved", first, second)
	})
}
