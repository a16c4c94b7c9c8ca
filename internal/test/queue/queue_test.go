//go:build blackbox

package queue

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/rondokv/rondo/internal/test/harness"
)

const (
	producers  = 12
	probeEvery = 20 * time.Millisecond
	doneWithin = 2 * time.Minute // after the last push
)

// run is one run of the queue.
type run struct {
	t       *testing.T
	ring    *harness.Ring
	ledger  *Ledger
	number  atomic.Int64 // of the last job
	resent  atomic.Int64 // pushes after an error
	workers []*worker
	pops    []Took // of the probe
}

func TestQueue(t *testing.T) {
	length := time.Duration(harness.Number(t, "QUEUE", 300, 10)) * time.Second
	rate := harness.Number(t, "QUEUE_RATE", 2000, 200)
	q := &run{t: t, ring: harness.StartRing(t, 3, harness.Options{}), ledger: NewLedger()}
	working, stop := context.WithCancel(t.Context())
	defer stop()
	var crew, pushing sync.WaitGroup
	for i := range harness.Number(t, "QUEUE_WORKERS", 20, 20) {
		w := newWorker(q.ring, i, fmt.Sprint("worker", i), q.ledger)
		defer w.close()
		q.workers = append(q.workers, w)
		crew.Go(func() {
			for working.Err() == nil {
				_ = w.take(t.Context()) // it has noted what it has to do after an error
			}
		})
	}
	probe := newWorker(q.ring, 0, "probe", q.ledger)
	defer probe.close()
	crew.Go(func() { q.probe(working, probe) })

	began := time.Now()
	for i := range producers {
		pushing.Go(func() { q.produce(i, began.Add(length), time.Second*producers/time.Duration(rate)) })
	}
	killed := q.killPrimary(began, length)
	pushing.Wait()
	ended := time.Now()
	q.awaitDone(ended.Add(doneWithin))
	stop()
	crew.Wait()
	q.finish(append(q.workers, probe))

	o := q.ledger.Outcome()
	if len(o.Open) > 0 || o.Acked == 0 {
		t.Errorf("of %d jobs %d were never done: %v", o.Acked, len(o.Open), o.Open[:min(len(o.Open), 20)])
	}
	part := length / 5
	t.Logf("%d jobs in %v (%d a second), %d pushed again after an error, %d done twice; all done %v after the last push", o.Acked,
		ended.Sub(began).Round(time.Second), o.Acked*int(time.Second)/int(ended.Sub(began)), q.resent.Load(), o.Again, time.Since(ended).Round(time.Second))
	t.Logf("node killed after %v", killed.Sub(began).Round(time.Second))
	for _, x := range []struct {
		name string
		all  []Took
	}{{"from push to pop", o.Took}, {"a pop that does not wait", q.pops}} {
		p := func(share float64, from, to time.Time) time.Duration {
			return Percentile(x.all, share, from, to).Round(10 * time.Microsecond)
		}
		t.Logf("%-24s p50 %v, p99 %v; first fifth p50 %v, p99 %v; last fifth p50 %v, p99 %v", x.name, p(0.5, began, ended), p(0.99, began, ended),
			p(0.5, began, began.Add(part)), p(0.99, began, began.Add(part)), p(0.5, ended.Add(-part), ended), p(0.99, ended.Add(-part), ended))
	}
}

// produce pushes a job each so often until the end, and each until it is acknowledged.
func (q *run) produce(at int, end time.Time, every time.Duration) {
	c := newRoaming(q.ring, at)
	defer c.close()
	for next := time.Now(); time.Now().Before(end); next = next.Add(every) {
		time.Sleep(time.Until(next)) // the pace of the load
		j := Job{int(q.number.Add(1)), time.Now()}
		for c.failed(c.node().RPush(q.t.Context(), list, j.String()).Err()) {
			q.resent.Add(1)
		}
		q.ledger.Acked(j)
	}
}

// probe pops without waiting, and notes how long that takes.
func (q *run) probe(working context.Context, w *worker) {
	tick := time.NewTicker(probeEvery)
	defer tick.Stop()
	for working.Err() == nil {
		<-tick.C
		if w.unsure {
			_ = w.resume(q.t.Context())
			continue
		}
		began := time.Now()
		text, err := w.node().LMove(q.t.Context(), list, w.own, "LEFT", "RIGHT").Result()
		if w.unsure = w.failed(err); !w.unsure {
			q.pops = append(q.pops, Took{began, time.Since(began)})
		}
		if err == nil {
			_ = w.do(q.t.Context(), text)
		}
	}
}

// killPrimary kills the node that runs the writes of the list after two fifths of the time, and starts it again after three.
func (q *run) killPrimary(began time.Time, length time.Duration) (killed time.Time) {
	time.Sleep(time.Until(began.Add(length * 2 / 5))) // when the load is to lose a node
	primary := q.primary()
	for _, n := range q.ring.Nodes {
		if n.Clients != primary {
			continue
		}
		n.Kill()
		killed = time.Now()
		time.Sleep(time.Until(began.Add(length * 3 / 5)))
		n.Start()
		return killed
	}
	q.t.Fatal("no node runs the writes of the list")
	return killed
}

// primary returns the address of the first owner of the list: all its writes go there.
func (q *run) primary() string {
	c := redis.NewClient(&redis.Options{Addr: q.ring.Nodes[0].Clients})
	defer c.Close()
	slot, err := c.ClusterKeySlot(q.t.Context(), list).Result()
	if err != nil {
		q.t.Fatal(err)
	}
	//lint:ignore SA1019 cluster clients route by this command
	slots, err := c.ClusterSlots(q.t.Context()).Result() //nolint:staticcheck // the same
	if err != nil {
		q.t.Fatal(err)
	}
	for _, s := range slots {
		if int64(s.Start) <= slot && slot <= int64(s.End) {
			return s.Nodes[0].Addr
		}
	}
	return ""
}

// awaitDone waits until every job has been done.
func (q *run) awaitDone(until time.Time) {
	for len(q.ledger.Outcome().Open) > 0 && time.Now().Before(until) {
		time.Sleep(pause)
	}
}

// finish does what workers have taken and left, as others do for one that is gone, and looks whether all lists are empty.
func (q *run) finish(workers []*worker) {
	for _, w := range workers {
		until := time.Now().Add(doneWithin)
		for w.unsure = true; w.unsure && time.Now().Before(until); {
			_ = w.resume(q.t.Context())
		}
		if n, err := w.node().LLen(q.t.Context(), w.own).Result(); n != 0 || err != nil {
			q.t.Errorf("%s has %d jobs left: %v", w.own, n, err)
		}
	}
	if n, err := workers[0].node().LLen(q.t.Context(), list).Result(); n != 0 || err != nil {
		q.t.Errorf("%d jobs are left: %v", n, err)
	}
}
