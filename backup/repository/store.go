package repository

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/rondokv/rondo/objectstore"
)

const (
	// workers is how many files are transferred at once.
	workers = 4
	// probeWorkers is how many files are probed at once. A probe moves one byte, so only its latency counts.
	probeWorkers = 16
	// maxRecordBytes limits a record or a manifest. It suffices for 400,000 files.
	maxRecordBytes = 64 << 20
)

// each calls do for all items, a few at once, until a call fails.
func each[T any](ctx context.Context, items []T, do func(context.Context, T) error) error {
	return eachOn(ctx, workers, items, do)
}

// eachOn is each with another number of workers.
func eachOn[T any](ctx context.Context, limit int, items []T, do func(context.Context, T) error) error {
	g, running := errgroup.WithContext(ctx)
	g.SetLimit(limit)
	for _, item := range items {
		if running.Err() != nil {
			break
		}
		g.Go(func() error { return do(running, item) })
	}
	if err := g.Wait(); err != nil {
		return err
	}
	return ctx.Err()
}

// get returns objectstore.ErrAbsent only if the storage says so twice.
func get(ctx context.Context, s objectstore.Store, key string) (io.ReadCloser, error) {
	body, err := s.Get(ctx, key)
	if errors.Is(err, objectstore.ErrAbsent) {
		return s.Get(ctx, key)
	}
	return body, err
}

// readOnce does not retry after a failure.
func readOnce(ctx context.Context, s objectstore.Store, key string) ([]byte, error) {
	return readUpTo(ctx, s, key, maxRecordBytes)
}

func readUpTo(ctx context.Context, s objectstore.Store, key string, limit int64) ([]byte, error) {
	body, err := get(ctx, s, key)
	if err != nil {
		return nil, err
	}
	defer func() { _ = body.Close() }() // it was only read
	return io.ReadAll(io.LimitReader(body, limit))
}

func (r *Repository) read(ctx context.Context, key string) (b []byte, err error) {
	err = objectstore.Retry(ctx, func() (err error) { b, err = readOnce(ctx, r.store, key); return err })
	return b, r.failed("read", key, err)
}

func (r *Repository) probe(ctx context.Context, key string) error {
	return r.failed("read", key, objectstore.Retry(ctx, func() error { return r.store.Probe(ctx, key) }))
}

func (r *Repository) write(ctx context.Context, key string, b []byte) error {
	return objectstore.Retry(ctx, func() error { return r.writeOnce(ctx, key, b) })
}

// writeOnce does not retry after a failure. It succeeds if the bucket retains the same bytes, from another node or from an attempt
// whose reply was lost.
func (r *Repository) writeOnce(ctx context.Context, key string, b []byte) error {
	err := r.replace(ctx, key, b)
	if errors.Is(err, objectstore.ErrRetained) {
		stored, readErr := readUpTo(ctx, r.store, key, int64(len(b))+1)
		if readErr != nil || bytes.Equal(stored, b) {
			err = readErr
		}
	}
	return r.failed("write", key, err)
}

func (r *Repository) replace(ctx context.Context, key string, b []byte) error {
	return r.store.Put(ctx, key, int64(len(b)), bytes.NewReader(b))
}

// list omits a key only if two listings omit it.
func (r *Repository) list(ctx context.Context, dir string) ([]objectstore.Entry, error) {
	byKey := map[string]objectstore.Entry{}
	for range 2 {
		entries, err := r.listOnce(ctx, dir)
		if err != nil {
			return nil, err
		}
		for _, e := range entries {
			byKey[e.Key] = e
		}
	}
	return slices.SortedFunc(maps.Values(byKey), func(a, b objectstore.Entry) int { return cmp.Compare(a.Key, b.Key) }), nil
}

// listOnce is for callers to whom an omitted key does no harm.
func (r *Repository) listOnce(ctx context.Context, dir string) (all []objectstore.Entry, err error) {
	err = objectstore.Retry(ctx, func() (err error) { all, err = r.store.List(ctx, dir); return err })
	return all, r.failed("list", dir, err)
}

// errEnough ends a walk without an error.
var errEnough = errors.New("enough keys")

// walk calls fn for the keys that sort after a key, in ascending order. If fn returns a key, the walk skips to the keys after that key.
// After a transient failure it continues where it was, so a long listing outlasts throttling.
func (r *Repository) walk(ctx context.Context, dir, after string, fn func(objectstore.Entry) (skipTo string, _ error)) error {
	for again := true; again; {
		var ended error
		err := objectstore.Retry(ctx, func() error {
			began, skipTo := after, ""
			err := r.store.Walk(ctx, dir, after, func(e objectstore.Entry) bool {
				skipTo, ended = fn(e)
				after = max(e.Key, skipTo)
				return ended == nil && skipTo == ""
			})
			if again = skipTo != "" || objectstore.IsTransient(err) && after != began; again { // progress renews the patience
				return nil
			}
			return err
		})
		if errors.Is(ended, errEnough) {
			return nil
		} else if ended != nil || err != nil {
			return cmp.Or(ended, r.failed("list", dir, err))
		}
	}
	return nil
}

func (r *Repository) remove(ctx context.Context, key string) error {
	return r.failed("delete", key, objectstore.Retry(ctx, func() error { return r.store.Remove(ctx, key) }))
}

// removeAll deletes keys in batches. It returns the keys that the bucket retains. own, unless nil, must be held for each request.
func (r *Repository) removeAll(ctx context.Context, keys []string, own *marker) (retained map[string]bool, _ error) {
	var mu sync.Mutex
	retained = map[string]bool{}
	batch := func(ctx context.Context, keys []string) (left []string, err error) {
		err = own.whileHeld(ctx, func(ctx context.Context) error {
			left = r.store.RemoveBatch(ctx, keys)
			return nil
		})
		return left, err
	}
	single := func(ctx context.Context, key string) error {
		err := own.whileHeld(ctx, func(ctx context.Context) error { return r.remove(ctx, key) })
		if !errors.Is(err, objectstore.ErrRetained) {
			return err
		}
		mu.Lock()
		defer mu.Unlock()
		retained[key] = true
		return nil
	}
	return retained, objectstore.Remover{Batch: batch, Single: single}.RemoveAll(ctx, keys)
}

// removeOld deletes the objects that the bucket does not retain, and returns them. It begins with the oldest object: if the bucket
// retains that object, the other requests would be in vain.
func (r *Repository) removeOld(ctx context.Context, entries []objectstore.Entry) (deleted []objectstore.Entry, _ error) {
	if len(entries) == 0 {
		return nil, nil
	}
	oldest := slices.MinFunc(entries, func(a, b objectstore.Entry) int { return a.Modified.Compare(b.Modified) })
	if err := r.remove(ctx, oldest.Key); errors.Is(err, objectstore.ErrRetained) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	var keys []string
	for _, e := range entries {
		if e.Key != oldest.Key {
			keys = append(keys, e.Key)
		}
	}
	retained, err := r.removeAll(ctx, keys, nil)
	return slices.DeleteFunc(entries, func(e objectstore.Entry) bool { return retained[e.Key] }), err
}

// failed adds the operation to an error that is not nil.
func (r *Repository) failed(op, key string, err error) error {
	if err == nil {
		return nil
	}
	if op != "download" { // a download fills the local disk
		err = advisePrune(err)
	}
	return fmt.Errorf("%s %s/%s: %w", op, r.location, key, err)
}

// advisePrune adds the remedy to the error of a full repository.
func advisePrune(err error) error {
	switch {
	case objectstore.IsDiskFull(err):
		return fmt.Errorf("the repository's disk is full: free some space, and then run rondo backup prune (%w)", err)
	case errors.Is(err, objectstore.ErrBucketFull):
		return fmt.Errorf("%w: free space with rondo backup prune, or raise the quota", err)
	}
	return err
}
