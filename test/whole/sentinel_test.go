package whole_test

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/rondokv/rondo/test/whole"
)

const (
	sentinelDataPort = whole.SentinelPort + 1000
	askMaster        = "SENTINEL GET-MASTER-ADDR-BY-NAME mymaster"
	// untilSwitch is how long Sentinels may take to move clients from a node that fails.
	untilSwitch = 2 * time.Second
)

func withSentinel(o whole.Options, settings whole.Settings) whole.Options {
	o.Settings = whole.Settings{"sentinel": "on"}
	maps.Copy(o.Settings, settings)
	return o
}

// clientAt returns a client of one port of a node.
func clientAt(c *whole.Cluster, m *whole.Machine, port uint16) *whole.Client {
	client := c.NewClient("client", m)
	client.Port = port
	return client
}

// askAt sends one command on a new connection.
func askAt(c *whole.Cluster, m *whole.Machine, port uint16, command string) string {
	client := clientAt(c, m, port)
	defer client.Close()
	return replyTo(c, client, command)
}

// agreedMaster waits until some Sentinels know exactly each other, and name the same node among them, which must serve.
func agreedMaster(c *whole.Cluster, nodes ...*whole.Machine) (master *whole.Machine) {
	c.Await("one master", time.Minute, func() error {
		named := askAt(c, nodes[0], whole.SentinelPort, askMaster)
		for _, m := range nodes {
			known := strings.Count(askAt(c, m, whole.SentinelPort, "SENTINEL SENTINELS mymaster"), " flags sentinel ")
			if got := askAt(c, m, whole.SentinelPort, askMaster); got != named || known != len(nodes)-1 {
				return fmt.Errorf("%s knows %d Sentinels, and names %s instead of %s", m, known, got, named)
			}
		}
		i := slices.IndexFunc(nodes, func(m *whole.Machine) bool { return named == fmt.Sprintf("[%s %d]", m.IP, sentinelDataPort) })
		if i < 0 {
			return fmt.Errorf("the Sentinels name %s", named)
		}
		master = nodes[i]
		return failUnless(askAt(c, master, sentinelDataPort, "PING") == "PONG", "%s does not serve", master)
	})
	id := askAt(c, master, whole.SentinelPort, "SENTINEL MYID")
	if masters := askAt(c, master, whole.SentinelPort, "SENTINEL MASTERS"); !strings.Contains(masters, id) {
		c.Failf("the master %s lacks the id %s", masters, id)
	}
	return master
}

func sentinelEvents(c *whole.Cluster, m *whole.Machine) redis.Conn {
	client := clientAt(c, m, whole.SentinelPort)
	client.Must("PSUBSCRIBE", "+?[dw]*")
	conn, _ := client.Conn() // it has just been used
	return conn
}

// nextEvent returns the next reply or event, except events about replicas.
func nextEvent(conn redis.Conn, limit time.Duration) (string, error) {
	for {
		reply, err := redis.ReceiveWithTimeout(conn, limit)
		if text := whole.Text(reply); err != nil || !strings.Contains(text, " slave ") {
			return text, err
		}
	}
}

func expectSwitch(c *whole.Cluster, events redis.Conn, from *whole.Machine, limit time.Duration) {
	deadline := time.Now().Add(limit)
	for _, event := range []string{"+sdown", "+odown", "+switch-master"} {
		got, err := nextEvent(events, max(time.Until(deadline), 1))
		if !strings.Contains(got, event) || !strings.Contains(got, fmt.Sprint("mymaster ", from.IP, " ", sentinelDataPort)) {
			c.Fatalf("the Sentinel has sent %q (%v), want %s from %s", got, err, event, from)
		}
	}
}

func expectClosed(c *whole.Cluster, conn redis.Conn) {
	if got, err := nextEvent(conn, untilSwitch); err == nil || errors.Is(err, os.ErrDeadlineExceeded) {
		c.Failf("the connection is not closed: %q, %v", got, err)
	}
}

// TestSentinelsFollowFaults stops, freezes and kills the master in turn. A node that returns takes no clients back.
func TestSentinelsFollowFaults(t *testing.T) {
	whole.Run(t, withSentinel(whole.Options{}, nil), func(c *whole.Cluster) {
		master := agreedMaster(c, c.Nodes()...)
		for _, f := range []struct {
			tellsItself bool
			begin       func(*whole.Machine) (end func())
		}{
			{true, func(m *whole.Machine) func() { m.Stop(); return m.Start }},
			{false, (*whole.Machine).Freeze},
			{false, func(m *whole.Machine) func() { m.Kill(); return m.Start }},
		} {
			others := c.Except(master)
			teller := others[0]
			if f.tellsItself {
				teller = master
			}
			events := sentinelEvents(c, teller)
			end := f.begin(master)
			expectSwitch(c, events, master, untilSwitch)
			master = agreedMaster(c, others...)
			end()
			c.AwaitHealthy()
			if now := agreedMaster(c, c.Nodes()...); now != master {
				c.Fatalf("a node's return has moved the client from %s to %s", master, now)
			}
		}
	})
}

// TestSentinelWithoutQuorums checks that the last node closes its Sentinel connections, and still serves at its forwarding port.
func TestSentinelWithoutQuorums(t *testing.T) {
	skipIfShort(t)
	whole.Run(t, withSentinel(whole.Options{}, nil), func(c *whole.Cluster) {
		first := agreedMaster(c, c.Nodes()...)
		first.Kill()
		last := agreedMaster(c, c.Running()...)
		events, idle, plain := sentinelEvents(c, last), clientAt(c, last, sentinelDataPort), c.NewClient("plain", last)
		expectReply(c, idle, "[master", "ROLE")
		expectReply(c, idle, "UNAVAILABLE", "AT ALL SET k v")
		expectReply(c, plain, "ERR unknown command 'SENTINEL', with args beginning with: 'MASTERS'", "SENTINEL MASTERS")
		idleConn, _ := idle.Conn() // it has just been used

		c.Except(last)[0].Kill()
		if got := askAt(c, last, sentinelDataPort, "INCR n"); got != "" {
			c.Failf("a node that has just lost its quorums answers %q", got)
		}
		expectClosed(c, events)
		expectClosed(c, idleConn)
		expectReply(c, plain, whole.Text(nil), "AT ONE GET k")
		expectReply(c, clientAt(c, last, whole.SentinelPort), "NOQUORUM", "SENTINEL CKQUORUM mymaster")
		if got := askAt(c, last, whole.SentinelPort, askMaster) + askAt(c, last, sentinelDataPort, "PING"); got != "" {
			c.Failf("a node without quorums answers %q", got)
		}
		first.Start()
		agreedMaster(c, last, first)
	})
}

func TestSickNodeMovesItsSentinelClients(t *testing.T) {
	skipIfShort(t)
	whole.Run(t, withSentinel(whole.Options{}, nil), func(c *whole.Cluster) {
		full := agreedMaster(c, c.Nodes()...)
		events, plain := sentinelEvents(c, full), c.NewClient("plain", full)
		blocked, err := clientAt(c, full, sentinelDataPort).Conn()
		if err != nil {
			c.Fatalf("%v", err)
		}
		c.Check(errors.Join(blocked.Send("XREAD", "BLOCK", 0, "STREAMS", "s", "$"), blocked.Flush()))
		expectReply(c, plain, "OK", "CONFIG SET disk.reserve 1tb")
		expectSwitch(c, events, full, 10*time.Second)
		expectClosed(c, blocked)
		expectReply(c, plain, "PONG", "PING")
	})
}

func TestLeavingNodeMovesItsSentinelClients(t *testing.T) {
	skipIfShort(t)
	whole.Run(t, withSentinel(whole.Options{}, whole.Settings{"replicas": "2", "transfer.rate": "100kb"}), func(c *whole.Cluster) {
		leaver := agreedMaster(c, c.Nodes()...)
		events := sentinelEvents(c, leaver)
		writer := c.NewClient("writer", leaver)
		for i := range 200 {
			writer.Must("SET", i, strings.Repeat("v", 50_000))
		}
		c.Check(leaver.Leave(leaver))
		expectSwitch(c, events, leaver, untilSwitch)
		if r, err := leaver.Status(); err != nil || !r.Health.Changing {
			c.Failf("the clients have moved only after the data: %+v (%v)", r.Health, err)
		}
	})
}

func TestSentinelsStayInTheirDatacenter(t *testing.T) {
	skipIfShort(t)
	whole.Run(t, withSentinel(whole.Options{Datacenters: 2}, whole.Settings{"replicas-by-dc": "dc0=2,dc1=1"}), func(c *whole.Cluster) {
		agreedMaster(c, c.With("dc", "dc0")...)
		agreedMaster(c, c.With("dc", "dc1")...)
	})
}
