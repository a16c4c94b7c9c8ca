package whole_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/rondokv/rondo/test/ledger"
	"github.com/rondokv/rondo/test/whole"
)

// untilComplete is how long repair may take to make the partitions complete after a fault.
const untilComplete = 90 * time.Second

// withLogs runs a story on clusters with logs, in which each node is a replica of all partitions.
func withLogs(t *testing.T, replicas []int, story func(*whole.Cluster)) {
	for _, n := range replicas {
		t.Run(fmt.Sprint(n, " replicas"), func(t *testing.T) {
			o := whole.Options{Nodes: n, Logs: true, Datacenters: 1, Settings: whole.Settings{"replicas": fmt.Sprint(n), "partition.slots": "1024"}}
			whole.Run(t, o, func(c *whole.Cluster) {
				time.Sleep(5 * time.Second) // a node that restarts before it has stored its audit records is incomplete
				story(c)
			})
		})
	}
}

// logFigures describe the logs of the running nodes.
type logFigures struct {
	incomplete int    // partitions, summed over the nodes
	ballots    uint64 // how many the logs have had so far
	idle       int    // nodes that lead no log
}

func figuresOfLogs(c *whole.Cluster) (f logFigures) {
	for _, m := range c.Running() {
		leads := false
		for _, s := range m.LogStates() {
			f.incomplete += s.Incomplete
			if s.Leads {
				leads = true
				f.ballots += uint64(s.Ballot.Counter)
			}
		}
		if !leads {
			f.idle++
		}
	}
	return f
}

// awaitLogs waits until each node leads a log, and all partitions are complete.
func awaitLogs(c *whole.Cluster, limit time.Duration) {
	began := time.Now()
	c.Await("the usual leaders and complete partitions", limit, func() error {
		f := figuresOfLogs(c)
		return failUnless(f.idle == 0 && f.incomplete == 0, "%+v", f)
	})
	c.Eventf("the logs are as usual after %s", time.Since(began))
}

// exactCounters is a workload of INCR on a few shared keys. No command may fail, and each must count once.
func exactCounters(l *whole.Load) {
	const keys = 6
	var counts [keys][keys]int // by client and key
	for me := range keys {
		l.Repeat(fmt.Sprint("counter", me), 20*time.Millisecond, func(c *whole.Client) ledger.Outcome {
			key := c.Rand.IntN(keys)
			reply, outcome := c.Do("INCR", fmt.Sprint("exact:", key))
			if outcome != ledger.OK {
				l.Failf("INCR at %s has returned %v", c.Node(), reply)
			}
			counts[me][key]++
			return outcome
		})
	}
	l.AtEnd(func(c *whole.Client) {
		for key := range keys {
			sum := 0
			for me := range keys {
				sum += counts[me][key]
			}
			expectReply(l.Cluster, c, fmt.Sprint(sum), fmt.Sprint("GET exact:", key))
			c.Must("DEL", fmt.Sprint("exact:", key))
		}
	})
}

// TestLogsOutliveTheirLeader checks that the clients of the other nodes hardly notice a fault, and that the node gets its logs back.
func TestLogsOutliveTheirLeader(t *testing.T) {
	withLogs(t, []int{3, 5}, func(c *whole.Cluster) {
		for i, begin := range []func(*whole.Machine) (end func()){
			func(m *whole.Machine) func() { m.Stop(); return m.Start },
			func(m *whole.Machine) func() { m.Kill(); return m.Start },
			(*whole.Machine).Freeze,
		} {
			victim := c.Node(i)
			load := c.StartLoad(c.Except(victim), exactCounters)
			time.Sleep(300 * time.Millisecond)
			end := begin(victim)
			time.Sleep(1500 * time.Millisecond)
			end()
			awaitLogs(c, 5*time.Second) // it has caught up from the tails, so it needs no repair
			load.Finish()
			if figures := load.TakeFigures(); figures.Slowest > untilLate {
				c.Failf("fault %d: %s", i, figures)
			}
		}
	})
}

// A node that stops answers the commands that it has taken.
func TestStoppingLeaderFailsNoCommand(t *testing.T) {
	withLogs(t, []int{3, 5}, func(c *whole.Cluster) {
		for _, m := range c.Nodes()[:3] {
			load := c.StartLoad(nil, func(l *whole.Load) {
				for me := range 24 {
					l.Repeat(fmt.Sprint("writer", me), 200*time.Microsecond, func(c *whole.Client) ledger.Outcome {
						command := []string{"INCR", "GET"}[c.Rand.IntN(2)]
						_, outcome := c.Do(command, fmt.Sprint("k", c.Rand.IntN(12)))
						return outcome
					})
				}
			})
			load.Calm()
			time.Sleep(10 * time.Millisecond)
			time.AfterFunc(30*time.Millisecond, func() { load.Thin(200) })
			m.Stop()
			load.Finish()
			if figures := load.TakeFigures(); figures.Slowest > untilLate {
				c.Failf("while %s stops: %s", m, figures)
			}
			m.Start()
			awaitLogs(c, 10*time.Second)
		}
	})
}

func TestJitterMovesNoLeaderBackAndForth(t *testing.T) {
	withLogs(t, []int{3}, func(c *whole.Cluster) {
		const pauses, mostBallots = 100, 24
		load := c.StartLoad(nil, exactCounters)
		before := figuresOfLogs(c).ballots
		for range pauses {
			thaw := c.Node(c.Rand.IntN(3)).Freeze()
			time.Sleep(time.Duration(10+c.Rand.IntN(70)) * time.Millisecond)
			thaw()
			time.Sleep(time.Duration(c.Rand.IntN(200)) * time.Millisecond)
		}
		load.Finish()
		awaitLogs(c, time.Minute)
		ballots := figuresOfLogs(c).ballots - before
		t.Logf("%d ballots, %s", ballots, load.TakeFigures())
		if ballots > mostBallots {
			c.Failf("%d pauses have caused %d ballots", pauses, ballots)
		}
	})
}

func TestWeakWritesBesideLogs(t *testing.T) {
	withLogs(t, []int{2, 3, 5}, func(c *whole.Cluster) {
		const keys = 16
		incrementAll := func(level string) {
			for _, m := range c.Nodes() {
				client := c.NewClient("weak", m)
				for key := range keys {
					client.Must("AT", level, "INCR", fmt.Sprint("weak:", key))
					client.Must("AT", level, "SET", fmt.Sprint("last:", key), m.Name)
				}
				client.Close()
			}
		}
		levels := []string{"ONE", "ANY", "LOCAL_ONE", "TWO", "LOCAL_QUORUM", "QUORUM/SLOPPY"}
		for _, level := range levels {
			incrementAll(level)
			if f := figuresOfLogs(c); f.incomplete > 0 {
				c.Failf("writes at %s have left %d partitions incomplete", level, f.incomplete)
			}
		}

		repair := c.Split(c.Nodes()[:1], c.Nodes()[1:])
		time.Sleep(3 * time.Second)
		incrementAll("ONE")
		repair()
		load := c.StartLoad(nil, whole.Plain{Clients: 3, Keys: 4, Rate: 20}.Add)
		awaitLogs(c, untilComplete)
		load.Finish()
		for _, m := range c.Nodes() {
			client := c.NewClient("reader", m)
			for key := range keys {
				expectReply(c, client, fmt.Sprint((len(levels)+1)*len(c.Nodes())), fmt.Sprint("AT ONE GET weak:", key))
			}
		}
	})
}

// A node that is down for longer than the tail lasts skips entries, and gets their rows from repair.
func TestNodeReturnsAfterTheTail(t *testing.T) {
	withLogs(t, []int{3}, func(c *whole.Cluster) {
		late := c.Node(2)
		late.Kill()
		c.NewClient("writer", c.Node(0)).Must("SET", "missed", "v")
		load := c.StartLoad(c.Running(), whole.Plain{Clients: 3, Keys: 4, Rate: 10}.Add)
		time.Sleep(70 * time.Second)
		late.Start()
		c.Await("skipped entries", 5*time.Second, func() error { return failUnless(figuresOfLogs(c).incomplete > 0, "all partitions are complete") })
		reader := c.NewClient("reader", late)
		if got := whole.Text(reader.Must("GET", "missed")); got != "v" {
			c.Failf("the node shows %q", got)
		}
		awaitLogs(c, untilComplete)
		expectReply(c, reader, "v", "AT ONE GET missed")
		load.Finish()
	})
}

func TestIdleLogsSendNothing(t *testing.T) {
	var writes [2]int64
	for i, logs := range []bool{false, true} {
		whole.Run(t, whole.Options{Logs: logs}, func(c *whole.Cluster) {
			sent := func() (writes int64) {
				for service, traffic := range c.Traffic() {
					if service.Port == whole.PeerPort {
						writes += traffic.Writes
					}
				}
				return writes
			}
			c.NewClient("writer", c.Node(0)).Must("SET", "k", "v")
			time.Sleep(5 * time.Second)
			before := sent()
			time.Sleep(20 * time.Second)
			writes[i] = sent() - before
		})
	}
	if writes[1] > writes[0]*11/10 {
		t.Errorf("the links of an idle cluster have %d writes with logs, and %d without", writes[1], writes[0])
	}
}
