package cacheload

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/rondokv/rondo/bench/load"
)

const (
	keyPrefix = "page:"
	// burstEvery is how often a paced load sends its due requests. Within a burst the server is fully loaded, so the pace does not
	// add a wake-up to the CPU time of each request.
	burstEvery = 100 * time.Millisecond
	// A pipeline of Fill has at most fillKeys keys, and about fillBytes of values.
	fillKeys, fillBytes = 100, 64 << 10
	// maxFailures is how many failed batches end a load.
	maxFailures = 100
)

// ErrWrongValue means that a cache returned a value that was never stored under the key.
var ErrWrongValue = errors.New("wrong value")

// Options describe the application.
type Options struct {
	ValueSize int           // bytes, which do not compress
	TTL       time.Duration // 0: keys do not expire
	Batch     int           // keys that a client reads at once
}

// Counts are the outcome of a load.
type Counts struct {
	Reads, Hits, Sets int64 // keys; a read that fails is no hit
	Failures          int64 // batches
	Failure           error // of one of these batches

	Latency load.Latency // of reading a batch, without the writes after misses; only Read sets it
}

// Add adds other to c, except for Latency.
func (c *Counts) Add(other Counts) {
	c.Reads, c.Hits, c.Sets, c.Failures = c.Reads+other.Reads, c.Hits+other.Hits, c.Sets+other.Sets, c.Failures+other.Failures
	if c.Failure == nil {
		c.Failure = other.Failure
	}
}

// Driver sends keys through several clients at once.
type Driver struct {
	o       Options
	clients []Client
	values  *load.Values
}

// NewDriver returns a Driver that owns the clients.
func NewDriver(o Options, clients []Client) *Driver {
	sizes := load.Options{Seed: seed, ValueMin: o.ValueSize, ValueMax: o.ValueSize}
	return &Driver{o: o, clients: clients, values: load.NewValues(sizes, load.NewPool(sizes), nil)}
}

// Close closes the clients.
func (d *Driver) Close() (err error) {
	for _, c := range d.clients {
		err = errors.Join(err, c.Close())
	}
	return err
}

// Fill stores the keys in their order. It is paced to last for span, and takes longer if the server is slower.
func (d *Driver) Fill(ctx context.Context, keys []int64, span time.Duration) (Counts, error) {
	return d.each(ctx, paced{keys, min(fillKeys, fillBytes/d.o.ValueSize+1), span}, d.store)
}

// Read reads the keys in their order, and stores each key that is missing. It is paced as Fill is.
func (d *Driver) Read(ctx context.Context, keys []int64, span time.Duration) (Counts, error) {
	var mu sync.Mutex
	latencies := load.NewHistogram()
	record := func(took time.Duration) {
		mu.Lock()
		defer mu.Unlock()
		load.Record(latencies, took, 1)
	}
	counts, err := d.each(ctx, paced{keys, d.o.Batch, span}, func(ctx context.Context, c Client, batch []int64) (Counts, error) {
		return d.read(ctx, c, batch, record)
	})
	counts.Latency = load.Summarize(latencies)
	return counts, err
}

func name(key int64) string { return string(load.AppendKey(nil, keyPrefix, key)) }

func (d *Driver) store(ctx context.Context, c Client, keys []int64) (Counts, error) {
	items := make([]Item, len(keys))
	for i, key := range keys {
		items[i] = Item{name(key), d.values.Of(key)}
	}
	return Counts{Sets: int64(len(keys))}, c.Set(ctx, items, d.o.TTL)
}

func (d *Driver) read(ctx context.Context, c Client, keys []int64, record func(time.Duration)) (Counts, error) {
	names := make([]string, len(keys))
	for i, key := range keys {
		names[i] = name(key)
	}
	counts := Counts{Reads: int64(len(keys))}
	begin := time.Now()
	values, err := c.Get(ctx, names)
	record(time.Since(begin))
	if err != nil {
		return counts, err
	}
	var missing []int64
	for i, key := range keys {
		switch {
		case values[i] == "":
			missing = append(missing, key)
		case values[i] == string(d.values.Of(key)):
			counts.Hits++
		default:
			return counts, fmt.Errorf("%s: %w", names[i], ErrWrongValue)
		}
	}
	if len(missing) == 0 {
		return counts, nil
	}
	stored, err := d.store(ctx, c, missing)
	counts.Add(stored)
	return counts, err
}

// each gives every batch to the next free client.
func (d *Driver) each(ctx context.Context, p paced, do func(context.Context, Client, []int64) (Counts, error)) (Counts, error) {
	var (
		mu    sync.Mutex
		total Counts
	)
	count := func(c Counts, err error) error {
		if err != nil {
			c.Failures, c.Failure = 1, err
		}
		mu.Lock()
		defer mu.Unlock()
		total.Add(c)
		if total.Failures >= maxFailures {
			return fmt.Errorf("%d requests failed: %w", total.Failures, total.Failure)
		}
		return nil
	}
	group, ctx := errgroup.WithContext(ctx)
	batches := make(chan []int64, len(d.clients))
	group.Go(func() error { return p.send(ctx, batches) })
	for _, c := range d.clients {
		group.Go(func() error {
			for batch := range batches {
				if err := count(do(ctx, c, batch)); err != nil {
					return err
				}
			}
			return nil
		})
	}
	err := group.Wait()
	return total, err
}

// paced is a list of keys whose batches are spread over a span of time.
type paced struct {
	keys  []int64
	batch int
	span  time.Duration
}

// send sends each batch when it is due, and closes out.
func (p paced) send(ctx context.Context, out chan<- []int64) error {
	defer close(out)
	begin, sent := time.Now(), 0
	for batch := range slices.Chunk(p.keys, p.batch) {
		due := time.Duration(float64(p.span) * float64(sent) / float64(len(p.keys))).Truncate(burstEvery)
		if wait := due - time.Since(begin); wait > 0 {
			time.Sleep(wait)
		}
		select {
		case out <- batch:
			sent += len(batch)
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return nil
}
