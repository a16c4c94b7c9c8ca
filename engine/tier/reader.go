package tier

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"

	"golang.org/x/sync/semaphore"
)

// fetchBytes is the memory for each of Options.Reads. A larger read counts as several. Further reads wait, and prefetches are skipped.
const fetchBytes = 128 << 10

// reader reads the rows of objects through the cache.
type reader struct {
	client  *client
	store   string
	breaker *breaker
	cache   *cache
	extents extents
	memory  *semaphore.Weighted

	prefetches chan struct{} // a semaphore
	running    sync.WaitGroup
	misses     atomic.Int64
}

func newReader(c *client, store string, b *breaker, pages *cache, o Options) *reader {
	reads := o.reads()
	return &reader{
		client: c, store: store, breaker: b, cache: pages, extents: extents{scanMemory: o.readAheadBytes(), byObject: map[ObjectID][]*extent{}},
		memory: semaphore.NewWeighted(fetchBytes * int64(reads)), prefetches: make(chan struct{}, reads),
	}
}

// read fills p, which has the size of the request.
func (r *reader) read(q request, p []byte) error {
	cached := !q.sequential && r.cache.read(q.object, p, q.lo)
	if cached {
		return nil
	}
	e, fresh := r.extents.obtain(q)
	if fresh {
		r.fetch(e)
	}
	<-e.done
	if e.err != nil {
		return e.err
	}
	copy(p, e.data[q.lo-e.lo:])
	if q.sequential && q.hi == q.limit { // the scan has ended, so free its read-ahead
		r.extents.drop(e)
	}
	return nil
}

// prefetch begins a read of bytes that are not cached. For the long read-ahead of a scan, the first page decides.
func (r *reader) prefetch(q request) {
	var probe [1]byte
	needless := q.size() <= 0 || r.cache.read(q.object, probe[:], q.lo) && (q.size() > 4*pageBytes || r.cache.read(q.object, probe[:], q.hi-1))
	if needless || r.breaker.outage() != nil {
		return
	}
	select {
	case r.prefetches <- struct{}{}:
	default:
		return
	}
	e, fresh := r.extents.obtain(q)
	if !fresh {
		<-r.prefetches
		return
	}
	r.running.Go(func() {
		r.fetch(e)
		<-r.prefetches
	})
}

func (r *reader) fetch(e *extent) {
	defer close(e.done)
	e.data, e.err = r.download(r.breaker.context(), e)
	switch {
	case e.err != nil:
		r.extents.drop(e)
	case !e.scan:
		r.misses.Add(1)
		r.cache.write(e.object, e.data, e.lo)
	}
}

func (r *reader) download(ctx context.Context, e *extent) ([]byte, error) {
	weight := min(max(e.size(), fetchBytes), fetchBytes*int64(cap(r.prefetches)))
	err := r.memory.Acquire(ctx, weight)
	if err != nil {
		return nil, unreachable(context.Cause(ctx))
	}
	defer r.memory.Release(weight)
	key := objectKey(r.store, e.object)
	data, err := r.client.read(ctx, key, e.span)
	if errors.Is(err, ErrMissing) {
		// In an unmounted directory all objects are missing. The record is read between two attempts, so that one change of the mount cannot mislead.
		_, err = readRecord(ctx, r.client, ownerKey(r.store))
		if err != nil {
			poke(r.client.failed)
			return nil, unreachable(err)
		}
		data, err = r.client.read(ctx, key, e.span)
	}
	switch {
	case errors.Is(err, ErrMissing):
		return nil, fmt.Errorf("%w: %s", ErrMissing, key)
	case err != nil:
		return nil, unreachable(err)
	}
	return data, nil
}
