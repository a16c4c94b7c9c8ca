package whole_test

import (
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/rondokv/rondo/test/whole"
)

// TestWorkerClosesDuringItsPop closes a blocked worker's connection at each moment of a push and its pop. As docs/queues.md says, the job
// must reach the worker or stay in the queue, and never both. The nodes are far apart, so that a pop takes some time.
func TestWorkerClosesDuringItsPop(t *testing.T) {
	const oneWay = 2 * time.Millisecond
	whole.Run(t, whole.Options{Datacenters: 3, DatacenterDelay: oneWay}, func(c *whole.Cluster) {
		producer, fates := c.NewClient("producer", c.Node(0)), map[bool]int{}
		for delay := time.Duration(0); delay < 16*oneWay; delay += oneWay / 2 {
			queue := fmt.Sprint("queue:", delay)
			replies := popUntilClosed(c, c.Node(1), queue, 100*time.Millisecond+delay)
			time.Sleep(100 * time.Millisecond)
			producer.Must("RPUSH", queue, "job")
			time.Sleep(100 * time.Millisecond)
			delivered, queued := strings.Contains(<-replies, "job"), whole.Number(producer.Must("LLEN", queue)) > 0
			if delivered == queued {
				c.Failf("after a close %s behind the push, the job is delivered: %t, and queued: %t", delay, delivered, queued)
			}
			fates[delivered]++
		}
		if fates[true] < 3 || fates[false] < 3 {
			c.Failf("the closes do not cover the pop: %d jobs were delivered, and %d were not", fates[true], fates[false])
		}
	})
}

// popUntilClosed blocks a worker, which closes after some time. It closes only its sending side, and so sees each reply that the node sends.
func popUntilClosed(c *whole.Cluster, m *whole.Machine, queue string, after time.Duration) <-chan string {
	conn, err := m.Dial(whole.ForwardPort)
	if err == nil {
		_, err = fmt.Fprintf(conn, "BLPOP %s 0\r\n", queue)
	}
	if err != nil {
		c.Fatalf("%v", err)
	}
	replies := make(chan string, 1)
	c.Go(func() {
		c.Sleep(after)
		c.Check(conn.(interface{ CloseWrite() error }).CloseWrite())
		c.Check(conn.SetReadDeadline(time.Now().Add(time.Second)))
		text, err := io.ReadAll(conn)
		c.Check(err)
		replies <- string(text)
	})
	return replies
}
