package cluster

import (
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/cluster/keyspace/evict"
	"github.com/rondokv/rondo/cluster/keyspace/expiry"
	"github.com/rondokv/rondo/datatype/object"
)

// overlapRunner counts the goroutines that wait for their calls at once.
type overlapRunner struct {
	runner
	mu        sync.Mutex
	now, most int
}

func (r *overlapRunner) add(n int) (most int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.now += n
	r.most = max(r.most, r.now)
	return r.most
}

func (r *overlapRunner) Finish(calls []*Call) {
	r.add(1)
	defer r.add(-1)
	time.Sleep(time.Millisecond)
	r.runner.Finish(calls)
}

const (
	largeWorkers = 4
	largeKeys    = 3000
)

func startLarge(t *testing.T, ttl time.Duration) (*Node, *overlapRunner) {
	n, err := newTestNode(Options{
		Store: newHeldStore(), ID: 1, Inc: 2, SlotsPerPartition: 16, RaiseCeiling: func(object.HLC) error { return nil },
		Sizes: Sizes{Expirers: largeWorkers},
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(n.Close)
	b := &bench{t: t, node: n}
	for i := range largeKeys {
		b.set(0, fmt.Sprint("k", i), "v", ttl)
	}
	return n, &overlapRunner{runner: n}
}

func TestSeveralExpirers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, overlap := startLarge(t, time.Second)
		n.sweeper.Lock()
		n.sweeper.NewWriter = func() expiry.Writer { return &backgroundWriter{node: overlap} }
		n.sweeper.Unlock()
		time.Sleep(5 * time.Second)
		if most := overlap.add(0); most != largeWorkers || n.Expirer().Count() != largeKeys {
			t.Errorf("%d workers have removed %d keys", most, n.Expirer().Count())
		}
	})
}

func TestSeveralEvictors(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, overlap := startLarge(t, 0)
		host := newEvictionHost(n)
		host.calls = overlap
		o := testEvictorOptions(n, host)
		o.Workers = largeWorkers
		e := evict.New(o)
		host.evicted = e.Evicted
		limit := n.DataBytes() / 2
		e.SetLimit(evict.Limit{Bytes: limit, Policy: "allkeys-lru", Samples: 5})
		go e.Run(t.Context())
		time.Sleep(5 * time.Second)
		most, left := overlap.add(0), n.DataBytes()
		if most != largeWorkers || left > limit || left < limit*99/100 || e.Count()+n.counts.Keys(0) != largeKeys {
			t.Errorf("%d workers have evicted %d keys, and left %d bytes with a limit of %d", most, e.Count(), left, limit)
		}
	})
}
