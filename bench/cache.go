package bench

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"time"

	"github.com/rondokv/rondo/bench/cacheload"
)

// MeasureCache uses several systems as a cache, one after another. Each system is filled, and then gets the same requests: a read, and
// a write after a miss. After an error, the report has the systems that were measured before it. See also CacheReport.Check.
func MeasureCache(ctx context.Context, o CacheOptions) (CacheReport, error) {
	return InWorkDir(ctx, o.withDefaults(), o.TempDir, measureCache)
}

func measureCache(ctx context.Context, o CacheOptions, work string) (CacheReport, error) {
	report := newCacheReport(o)
	trace := cacheload.Trace{Keys: o.Keys, Shift: o.Run == CachePolicies}
	requests := trace.Requests(o.Requests)
	for i, policy := range o.Policies {
		for _, name := range o.Systems {
			t := cacheTurn{o: o, trace: trace, requests: requests, result: CacheResult{System: name, Policy: policy}}
			if isMemcached(name) {
				if i > 0 {
					continue
				}
				t.result.Policy = "its own LRU"
			}
			if err := t.run(ctx, filepath.Join(work, name+"-"+policy)); err != nil {
				return report, fmt.Errorf("%s: %w", name, err)
			}
			report.Results = append(report.Results, t.result)
		}
	}
	return report, nil
}

// cacheTurn measures one system under one policy.
type cacheTurn struct {
	o        CacheOptions
	trace    cacheload.Trace
	requests []int64

	system cacheSystem
	driver *cacheload.Driver
	result CacheResult
}

func (t *cacheTurn) run(ctx context.Context, dir string) (err error) {
	begin := time.Now()
	if t.system, err = startCache(ctx, t.o, t.result, dir); err != nil {
		return err
	}
	t.result.Version = t.system.version
	t.driver = cacheload.NewDriver(cacheload.Options{ValueSize: t.o.ValueSize, TTL: max(t.o.TTL, 0), Batch: t.o.Batch}, t.system.clients(t.o.Clients))
	defer func() { err = errors.Join(err, t.driver.Close(), t.system.end()) }()
	fill := t.fillBytes
	if t.o.Run == CachePolicies {
		fill = t.fillKeys
	}
	if err := fill(ctx); err != nil {
		return fmt.Errorf("fill: %w", err)
	}
	filled := time.Since(begin)
	if err := t.measure(ctx); err != nil {
		return err
	}
	logf(t.o.Progress, "%s  %-9s  %s: filled in %.0f s, %.1f %% hits after %.0f s", t.o.Run, t.result.System, t.result.Policy,
		filled.Seconds(), t.result.Hits, time.Since(begin).Seconds())
	return nil
}

// fillBytes stores a tenth more than the cache holds, so that eviction has begun.
func (t *cacheTurn) fillBytes(ctx context.Context) error {
	size, span := int64(t.o.ValueSize), t.o.Duration/3
	if t.system.name == extstoreName {
		const leastOnDisk = 512 // smaller items stay in memory
		if size >= leastOnDisk {
			if err := t.system.reserveHeaders(ctx, t.o.Disk/size); err != nil {
				return err
			}
		}
		span = t.o.Duration // extstore does not slow a client down: it evicts the items that it cannot write in time
	}
	return t.store(ctx, t.trace.History(t.system.bytes/size*11/10+1), span)
}

// fillKeys stores o.Held keys, and makes their size the limit. Redis's size is not proportional to its keys, so it is measured at the
// end. Rondo is measured after a hundredth of the keys, because it records uses only while it has a limit.
func (t *cacheTurn) fillKeys(ctx context.Context) error {
	keys, span := t.trace.History(t.o.Held), t.o.Duration/3
	first, firstSpan := len(keys), span
	if t.system.name != redisName {
		first, firstSpan = len(keys)/100+1, 0
	}
	if err := t.store(ctx, keys[:first], firstSpan); err != nil {
		return err
	}
	if err := t.system.limitTo(ctx, t.o.Held); err != nil {
		return err
	}
	return t.store(ctx, keys[first:], span)
}

// store stores keys, and waits for the work that the server has put off.
func (t *cacheTurn) store(ctx context.Context, keys []int64, span time.Duration) error {
	counts, err := t.driver.Fill(ctx, keys, span)
	t.result.addFailures(counts)
	if err != nil {
		return err
	}
	_, _, err = Settle(ctx, t.system.nodes[0].PID(), Quiet{For: quietProbe, Limit: t.o.Duration / 4})
	return err
}

// measure sends the requests. The first quarter warms the cache up.
func (t *cacheTurn) measure(ctx context.Context) error {
	r, warm := &t.result, len(t.requests)/4
	warmUp, err := t.driver.Read(ctx, t.requests[:warm], t.o.Duration/4)
	if err != nil {
		return err
	}
	before, err := t.system.usage()
	if err != nil {
		return err
	}
	var counts cacheload.Counts
	sample, err := metered(func() (_ Sample, err error) {
		counts, err = t.driver.Read(ctx, t.requests[warm:], t.o.Duration*3/4)
		return Sample{Operations: counts.Reads}, err
	}, pids(t.system.nodes)...)
	if err != nil {
		return err
	}
	after, err := t.system.usage()
	if err != nil {
		return err
	}
	r.addFailures(warmUp)
	r.addFailures(counts)
	r.Hits, r.CPU, r.RSS = 100*float64(counts.Hits)/float64(counts.Reads), sample.CPUPerOp, after.RSS
	r.Sets, r.Latency = warmUp.Sets+counts.Sets, counts.Latency
	if counts.Sets > 0 {
		r.Written = float64(after.Written-before.Written) / float64(counts.Sets*int64(t.o.ValueSize))
	}
	if r.System == extstoreName { // its count of keys includes placeholders, and keys whose values it has dropped
		r.FileUse, err = t.system.fileUse()
	} else {
		r.Keys, err = t.system.keys()
	}
	return err
}
