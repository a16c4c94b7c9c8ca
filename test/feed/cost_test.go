//go:build blackbox

package feed

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/rondokv/rondo/test/harness"
	"github.com/rondokv/rondo/test/stress"
)

const (
	costClients = 40
	costKeys    = 500 * costClients // they are overwritten in turn, so only the feed can make the files grow
)

// pacedLoad sends single SETs to their primaries at a fixed rate. Write i has the key i modulo costKeys.
type pacedLoad struct {
	t     *testing.T
	ring  *harness.Ring
	rate  int
	acked []time.Time // by write
	done  atomic.Int64
}

// run writes for a time, and returns the CPU time of all nodes for each write. It calls sample after each period.
func (l *pacedLoad) run(length, period time.Duration, sample func()) time.Duration {
	l.acked = make([]time.Time, l.rate*int(length.Seconds()))
	l.done.Store(0)
	primary, value := l.ring.Primaries(l.ring.Nodes[0]), strings.Repeat("v", stress.ValueBytes)
	began, cpu := time.Now(), l.ring.CPU()
	var writers sync.WaitGroup
	defer writers.Wait()
	for first := range costClients {
		clients := stress.Clients(l.t, l.ring.Nodes)
		writers.Go(func() {
			for i := first; i < len(l.acked) && !l.t.Failed(); i += costClients {
				<-time.After(time.Until(began.Add(time.Duration(i) * time.Second / time.Duration(l.rate))))
				name := "key:" + strconv.Itoa(i%costKeys)
				if r := clients[primary(name).Number-1].Do("SET", name, value); !r.OK() {
					l.t.Errorf("SET %s: %s", name, r)
				}
				l.acked[i] = time.Now()
				l.done.Add(1)
			}
		})
	}
	for at := period; at <= length && !l.t.Failed(); at += period {
		<-time.After(time.Until(began.Add(at)))
		sample()
	}
	writers.Wait()
	if l.t.Failed() {
		l.t.FailNow()
	}
	l.t.Logf("%d SETs at %.0f a second", len(l.acked), float64(len(l.acked))/time.Since(began).Seconds())
	return (l.ring.CPU() - cpu) / time.Duration(len(l.acked))
}

// arrivals reads the feed until ctx has ended and no entry is left. It returns when the events of each key have arrived.
func arrivals(ctx context.Context, c *consumer) (map[string][]time.Time, error) {
	times := make(map[string][]time.Time)
	for {
		last := ctx.Err() != nil
		entries, err := c.read(time.Second)
		if err != nil || last && len(entries) == 0 {
			return times, err
		}
		now := time.Now()
		for _, e := range entries {
			times[e.name] = append(times[e.name], now)
		}
	}
}

func TestCost(t *testing.T) {
	length := harness.Duration(t, "FEED_TIME", 10*time.Minute, 4*time.Second)
	ring := harness.StartRing(t, 3, patient())
	configure(t, ring.Nodes[0], "repair.interval", "30s", "feed.keep", "30s")
	l := &pacedLoad{t: t, ring: ring, rate: harness.Number(t, "FEED_RATE", 2000, 200)}
	l.run(min(length/2, 10*time.Second), time.Second, func() {}) // creates the keys
	off := l.run(min(length/2, 30*time.Second), time.Second, func() {})

	configure(t, ring.Nodes[0], "feed.db", feedDB)
	var arrived map[string][]time.Time
	var reading sync.WaitGroup
	ctx, cancel := context.WithCancel(t.Context())
	c := newConsumer(t, ring.Nodes[0], 1)
	reading.Go(func() {
		var err error
		if arrived, err = arrivals(ctx, c); err != nil {
			t.Error(err)
		}
	})
	defer reading.Wait()
	defer cancel()

	var sizes []float64
	began, cpu, done := time.Now(), ring.CPU(), int64(0)
	on := l.run(length, min(length/4, 30*time.Second), func() {
		files, size, cpuNow, doneNow := 0.0, outboxBytes(t, ring.Nodes), ring.CPU(), l.done.Load()
		for _, n := range ring.Nodes {
			files += harness.DirBytes(n.Dir)
		}
		t.Logf("%4.0f s: outboxes %5.0f kB, files %4.0f MB, CPU %d µs a SET",
			time.Since(began).Seconds(), size/1e3, files/1e6, (cpuNow-cpu).Microseconds()/max(doneNow-done, 1))
		sizes, cpu, done = append(sizes, size), cpuNow, doneNow
	})
	awaitDelivery(t, ring.Nodes)
	cancel()
	reading.Wait()
	t.Logf("CPU of three nodes for each SET: %v with the feed off, %v with the feed on, ratio %.2f", off, on, float64(on)/float64(off))
	reportLag(t, l.acked, arrived)

	// A stall raises single samples, but a backlog raises all late samples. Three copies of a record have about 150 bytes.
	if limit := float64(2 * l.rate * 150); slices.Min(sizes[len(sizes)-3:]) > limit {
		t.Errorf("the outboxes stay above the records of two seconds: %.0f bytes", sizes)
	}
}

func reportLag(t *testing.T, acked []time.Time, arrived map[string][]time.Time) {
	lags, events := make([]time.Duration, len(acked)), 0
	for i := range acked {
		times := arrived[fmt.Sprint("key:", i%costKeys)]
		if len(times) <= i/costKeys {
			t.Fatalf("key:%d has only %d events", i%costKeys, len(times))
		}
		lags[i] = times[i/costKeys].Sub(acked[i]).Round(100 * time.Microsecond)
	}
	for _, times := range arrived {
		events += len(times)
	}
	slices.Sort(lags)
	t.Logf("lag from the ack to the consumer: median %v, p99 %v, longest %v", lags[len(lags)/2], lags[len(lags)*99/100], lags[len(lags)-1])
	if events != len(acked) {
		t.Errorf("%d events of %d writes, so the lag is wrong", events, len(acked))
	}
}
