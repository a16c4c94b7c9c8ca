//go:build blackbox

package queue

import (
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/rondokv/rondo/test/harness"
	"github.com/rondokv/rondo/test/stress"
)

func TestMain(m *testing.M) { os.Exit(harness.Main(m)) }

func TestQueue(t *testing.T) {
	const producers, patience = 12, 5 * time.Second
	length := time.Duration(harness.Number(t, "QUEUE", 300, 10)) * time.Second
	pace := time.Second * producers / time.Duration(harness.Number(t, "QUEUE_RATE", 2000, 200))
	ring := harness.StartRing(t, 3, harness.Options{})
	l := stress.New(t, ring)
	l.Patience = 2 * time.Minute
	q := stress.NewQueue(l)
	for i := range harness.Number(t, "QUEUE_WORKERS", 20, 20) {
		l.Go(stress.Spec{Route: stress.Failover, Home: i, Patience: patience}, q.Consumer(true))
	}
	l.Go(stress.Spec{Route: stress.Failover, Pace: 20 * time.Millisecond, Patience: patience}, q.Consumer(false))
	for i := range producers {
		l.Go(stress.Spec{Route: stress.Failover, Home: i, Pace: pace, Patience: patience}, q.Producer())
	}

	for fifth := range 5 {
		l.Begin(fmt.Sprint("fifth ", fifth+1))
		switch fifth {
		case 2:
			ring.Primaries(ring.Nodes[0])(stress.QueueKey).Kill()
		case 3:
			ring.Revive()
		}
		time.Sleep(length / 5)
		t.Logf("fifth %d: jobs from push to pop: %s; a pop that does not wait: %s", fifth+1, q.TakeWaits(), l.Recent(stress.Filter{Kind: "LMOVE"}))
	}
	l.AwaitProgress(2)
	t.Logf("%.0f jobs a second%s", float64(l.Total(stress.Filter{Kind: "RPUSH"}).OK())/l.Elapsed().Seconds(), l.Summary())
	l.Audit()
}
