package whole_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/rondokv/rondo/test/ledger"
	"github.com/rondokv/rondo/test/whole"
)

// The times of docs/failures.md, with an allowance for probes and round trips.
const (
	untilLate = 100 * time.Millisecond // two nodes in turn may have to find the silent node late
	untilDead = time.Second
)

// silence is a fault after which a node answers nothing. cause returns after more than untilDead.
type silence struct {
	name  string
	cause func(*whole.Machine) (end func())
}

func silences() []silence {
	return []silence{
		{"frozen", func(m *whole.Machine) func() {
			defer time.Sleep(1200 * time.Millisecond)
			return m.Freeze()
		}},
		{"without power", func(m *whole.Machine) func() {
			m.CutPower()
			time.Sleep(1200 * time.Millisecond)
			return m.Start
		}},
		{"stuttering", func(m *whole.Machine) func() {
			for range 4 {
				thaw := m.Freeze()
				time.Sleep(300 * time.Millisecond)
				thaw()
				time.Sleep(50 * time.Millisecond)
			}
			return func() {}
		}},
	}
}

// timedCommand is a command whose pauses are limited.
type timedCommand struct {
	name string
	// send runs the command for the nth time on a key, and returns the reply that it must get.
	send func(c *whole.Client, key string, n int) (reply any, outcome ledger.Outcome, want any)
}

func timedCommands() []timedCommand {
	const script = "redis.call('INCR', KEYS[1]) return redis.call('INCR', KEYS[2])"
	return []timedCommand{
		{"GET", func(c *whole.Client, key string, _ int) (any, ledger.Outcome, any) {
			reply, outcome := c.Do("GET", key)
			return reply, outcome, nil
		}},
		{"SET", func(c *whole.Client, key string, n int) (any, ledger.Outcome, any) {
			reply, outcome := c.Do("SET", key, n)
			return reply, outcome, "OK"
		}},
		{"HSET", func(c *whole.Client, key string, n int) (any, ledger.Outcome, any) {
			reply, outcome := c.Do("HSET", key, n, "v")
			return reply, outcome, 1
		}},
		{"INCR", func(c *whole.Client, key string, n int) (any, ledger.Outcome, any) {
			reply, outcome := c.Do("INCR", key)
			return reply, outcome, n
		}},
		{"EVAL", func(c *whole.Client, key string, n int) (any, ledger.Outcome, any) {
			reply, outcome := c.Do("EVAL", script, 2, key, key+":other")
			return reply, outcome, n
		}},
	}
}

// workload has clients with keys of their own, since hot keys may wait longer.
func (k timedCommand) workload(prefix string, clients int) whole.Workload {
	const keys = 20
	return func(l *whole.Load) {
		for me := range clients {
			name, sent := fmt.Sprint(prefix, ":", k.name, me), 0
			l.Repeat(name, 10*time.Millisecond, func(c *whole.Client) ledger.Outcome {
				key := fmt.Sprint(name, ":", sent%keys)
				reply, outcome, want := k.send(c, key, sent/keys+1)
				sent++
				if whole.Text(reply) != whole.Text(want) {
					l.Failf("%s %s has returned %s, want %v", k.name, key, whole.Text(reply), want)
				}
				return outcome
			})
		}
	}
}

// TestPausesBesideASilentNode checks that clients of the other nodes get no error, and wait only until the node is late.
func TestPausesBesideASilentNode(t *testing.T) {
	for _, nodes := range []int{3, 9} {
		t.Run(fmt.Sprint(nodes, " nodes"), func(t *testing.T) {
			if nodes > 3 {
				skipIfShort(t)
			}
			whole.Run(t, whole.Options{Nodes: nodes}, func(c *whole.Cluster) {
				for i, s := range silences() {
					pausesBeside(t, c, c.Node(i), s)
				}
			})
		})
	}
}

func pausesBeside(t *testing.T, c *whole.Cluster, victim *whole.Machine, s silence) {
	commands, others := timedCommands(), c.Except(victim)
	var loads []*whole.Load
	for _, k := range commands {
		loads = append(loads, c.StartLoad(others, k.workload(s.name, min(len(others), 4))))
	}
	time.Sleep(300 * time.Millisecond)
	end := s.cause(victim)
	for i, k := range commands {
		loads[i].Finish()
		figures := loads[i].TakeFigures()
		t.Logf("%s beside a node that is %s: %s", k.name, s.name, figures)
		if figures.Failed() > 0 || figures.Slowest > untilLate {
			c.Failf("%s beside a node that is %s: %s; the limit is %s", k.name, s.name, figures, untilLate)
		}
	}
	end()
	c.AwaitHealthy()
}

// TestLevelAllWaitsUntilTheNodeIsDead checks the longest pause of a command that needs a frozen node.
func TestLevelAllWaitsUntilTheNodeIsDead(t *testing.T) {
	whole.Run(t, whole.Options{}, func(c *whole.Cluster) {
		client := c.NewClient("client", c.Node(0))
		client.Must("AT", "ALL", "SET", "k", "v")
		c.Node(2).Freeze()
		frozen := time.Now()
		if _, outcome := client.Do("AT", "ALL", "GET", "k"); outcome == ledger.OK || time.Since(frozen) > untilDead {
			c.Failf("a read at ALL is %s after %s", outcome, time.Since(frozen))
		}
		expectReply(c, client, "UNAVAILABLE need 3 of 3 replicas, 2 reachable", "AT ALL SET k w")
	})
}

// A cluster client still asks a late node for its keys, so no other node may count them too.
func TestLateNodeKeepsItsShareOfKeys(t *testing.T) {
	const keys = 100
	whole.Run(t, whole.Options{}, func(c *whole.Cluster) {
		writer := c.NewClient("writer", c.Node(0))
		for i := range keys {
			writer.Must("AT", "ALL", "SET", fmt.Sprint("k", i), "v")
		}
		for round := range 5 {
			time.AfterFunc(150*time.Millisecond, c.Node(2).Freeze())
			writer.Must("AT", "ALL", "SET", fmt.Sprint("k", round), "v")
			sum := 0
			for _, m := range c.Nodes() {
				counter := c.NewClient("counter", m)
				counter.Port = whole.ClusterPort
				sum += whole.Number(counter.Must("DBSIZE"))
			}
			if sum != keys {
				c.Failf("round %d: the nodes count %d of %d keys", round, sum, keys)
			}
		}
		if c.Sum("rondo_core_late_peers_total", c.Node(0)) == 0 {
			c.Failf("the node was never late")
		}
	})
}
