package workload

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/rondokv/rondo/bench/load"
)

// Options describe the clients of one system.
type Options struct {
	Addrs     []string // clients are spread evenly over them
	Clients   int
	Keys      int64 // of each workload
	ValueSize int
}

// Clients are the connections to one system. One goroutine at a time may use them.
type Clients struct {
	all []*client
}

type client struct {
	*redis.Client
	name   string
	random *rand.Rand
	keys   int64
	value  string
}

func (c *client) key(prefix string) string {
	return prefix + strconv.FormatInt(c.random.Int64N(c.keys), 10)
}

// NewClients returns clients that connect on first use. The caller must call Close.
func NewClients(o Options) *Clients {
	cs, value := new(Clients), strings.Repeat("v", o.ValueSize)
	for i := range o.Clients {
		conn := redis.NewClient(&redis.Options{
			Addr: o.Addrs[i%len(o.Addrs)], Protocol: 2, PoolSize: 1, MaxRetries: -1, ReadTimeout: time.Minute, DisableIdentity: true,
		})
		cs.all = append(cs.all, &client{conn, "worker" + strconv.Itoa(i), rand.New(rand.NewPCG(1, uint64(i))), o.Keys, value})
	}
	return cs
}

// Close closes the connections.
func (cs *Clients) Close() (err error) {
	for _, c := range cs.all {
		err = errors.Join(err, c.Close())
	}
	return err
}

// each runs work for all clients at once, and returns one of the errors.
func (cs *Clients) each(work func(i int, c *client) error) error {
	errs := make([]error, len(cs.all))
	var wg sync.WaitGroup
	for i, c := range cs.all {
		wg.Go(func() { errs[i] = work(i, c) })
	}
	wg.Wait()
	return cmp.Or(errs...)
}

// warmKeys is enough keys to reach nearly each of 1,024 partitions.
const warmKeys = 8000

// Prepare stores the keys that the workloads expect in an empty system. It also runs scripts, since a partition's first transaction is slow.
func (cs *Clients) Prepare(ctx context.Context) error {
	if err := cs.all[0].XGroupCreateMkStream(ctx, stream, streamGroup, "$").Err(); err != nil {
		return fmt.Errorf("create the stream: %w", err)
	}
	return cs.each(func(i int, c *client) error {
		for n := int64(i); n < c.keys; n += int64(len(cs.all)) {
			err := c.Set(ctx, stringPrefix+strconv.FormatInt(n, 10), c.value, 0).Err()
			if err == nil && n < warmKeys {
				err = limit(ctx, c)
			}
			if err != nil {
				return fmt.Errorf("store the keys: %w", err)
			}
		}
		return nil
	})
}

// Result is the outcome of Run.
type Result struct {
	Elapsed time.Duration
	Latency load.Latency // of the units that have succeeded
	Failed  int64        // units that got an error reply, or missed a value
	Failure error        // of one of these units
}

// Run lets all clients repeat a workload for some time, and at least once. It returns an error if a connection fails, or no unit succeeds.
func (cs *Clients) Run(ctx context.Context, w Workload, span time.Duration) (Result, error) {
	var mu sync.Mutex // guards r and times
	var r Result
	times, begin := load.NewHistogram(), time.Now()
	err := cs.each(func(_ int, c *client) error {
		for more := true; more; more = time.Since(begin) < span {
			took, err := c.measure(ctx, w)
			if _, replied := errors.AsType[redis.Error](err); err != nil && !replied {
				return err
			}
			mu.Lock()
			if err == nil {
				load.Record(times, took, 1)
			} else {
				r.Failed, r.Failure = r.Failed+1, err
			}
			mu.Unlock()
		}
		return nil
	})
	r.Elapsed, r.Latency = time.Since(begin), load.Summarize(times)
	if r.Latency.Count == 0 {
		err = cmp.Or(err, r.Failure)
	}
	return r, err
}

// RequestTime runs some units one after the other, at all addresses in turn. It returns the median time of a unit, divided by its requests.
func (cs *Clients) RequestTime(ctx context.Context, w Workload, units int) (time.Duration, error) {
	times := load.NewHistogram()
	for i := range units {
		took, err := cs.all[i%len(cs.all)].measure(ctx, w)
		if err != nil {
			return 0, err
		}
		load.Record(times, took, 1)
	}
	return load.Summarize(times).P50 / time.Duration(w.Requests), nil
}

func (c *client) measure(ctx context.Context, w Workload) (time.Duration, error) {
	begin := time.Now()
	err := w.unit(ctx, c)
	return time.Since(begin), err
}
