package whole_test

import (
	"cmp"
	"fmt"
	"testing"
	"time"

	"github.com/rondokv/rondo/test/whole"
)

// TestNodeCatchesUpWithoutHints keeps a node down for longer than hints.window, while keys are written and deleted. Another node is killed
// too. The node must catch up within two repair intervals, and must have all changes as soon as the status calls all copies in sync.
func TestNodeCatchesUpWithoutHints(t *testing.T) {
	skipIfShort(t)
	const keys, deleted, interval = 100_000, 10_000, time.Minute
	whole.Run(t, whole.Options{Settings: whole.Settings{"repair.interval": interval.String(), "hints.window": "2s"}}, func(c *whole.Cluster) {
		first, second, away := c.Node(0), c.Node(1), c.Node(2)
		valueOf := func(i int) string { return fmt.Sprintf("%0100d", i) }
		set := func(i int) ([]any, string) { return []any{"QUORUM", "SET", i, valueOf(i)}, "OK" }
		writer := c.NewClient("writer", first)
		pipelineAt(c, writer, deleted, set)
		away.Kill()
		time.Sleep(5 * time.Second)
		pipelineAt(c, writer, keys, set)
		pipelineAt(c, writer, deleted, func(i int) ([]any, string) { return []any{"QUORUM", "DEL", i}, "1" })
		if r, err := first.Status(); err != nil || r.Copies == nil || r.Copies.Level > 0 {
			c.Failf("while a node is down, the copies are %+v (%v)", r.Copies, err)
		}
		second.Kill()
		second.Start()
		away.Start()
		c.Await("copies that are in sync", 2*interval, func() error {
			r, err := first.Status()
			return cmp.Or(err, failUnless(r.Copies != nil && r.Copies.Level == r.Partitions, "they are %+v", r.Copies))
		})
		first.Kill()
		second.Kill()
		time.Sleep(untilDead)
		pipelineAt(c, c.NewClient("reader", away), keys, func(i int) ([]any, string) {
			if i < deleted {
				return []any{"ONE", "GET", i}, whole.Text(nil)
			}
			return []any{"ONE", "GET", i}, valueOf(i)
		})
	})
}

// pipelineAt sends many AT commands, and ends the story at the first wrong reply.
func pipelineAt(c *whole.Cluster, client *whole.Client, count int, command func(i int) (args []any, want string)) {
	const batch = 500
	conn, err := client.Conn()
	if err != nil {
		c.Fatalf("%v", err)
	}
	for from := 0; from < count; from += batch {
		for i := from; i < min(from+batch, count); i++ {
			args, _ := command(i)
			c.Check(conn.Send("AT", args...))
		}
		c.Check(conn.Flush())
		for i := from; i < min(from+batch, count); i++ {
			args, want := command(i)
			if reply, err := conn.Receive(); err != nil || whole.Text(reply) != want {
				c.Fatalf("AT %v has returned %s (%v)", args, whole.Text(reply), err)
			}
		}
	}
}
