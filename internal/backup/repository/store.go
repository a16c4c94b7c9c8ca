package repository

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"golang.org/x/sync/errgroup"
)

// store is a directory or a bucket. Keys are separated by slashes. All methods may block, and are safe for concurrent use.
// A method sees the effect of every call that returned before it began, on any machine.
type store interface {
	// put stores size bytes durably, whole or not at all. It reads r to its end, and stores nothing if r fails.
	put(ctx context.Context, key string, size int64, r io.Reader) error
	// get returns errAbsent if there is no such key.
	get(ctx context.Context, key string) (io.ReadCloser, error)
	// list returns all keys below dir, at any depth and in any order.
	list(ctx context.Context, dir string) ([]entry, error)
	// remove succeeds if there is no such key.
	remove(ctx context.Context, key string) error
	// sweep deletes the remains of puts that were interrupted before a time, or at a time that the storage does not report.
	// REQUIRES: no file is being uploaded.
	sweep(ctx context.Context, before time.Time) error
}

type entry struct {
	key      string
	size     int64
	modified time.Time // by the clock of the storage
}

var errAbsent = errors.New("no such file")

// transientError is a failure that may pass, such as a lost connection.
type transientError struct{ error }

const (
	// patience is how long an operation is retried after its first transient failure.
	patience = time.Minute
	// workers is how many files are transferred at once.
	workers = 4
	// maxRecordBytes limits a record or a manifest. It suffices for 400,000 files.
	maxRecordBytes = 64 << 20
)

// retry calls op until it succeeds or fails for good.
func retry(ctx context.Context, op func() error) error { return retryFor(ctx, patience, op) }

// retryFor is retry with another patience. If ctx expires meanwhile, the error is the last failure before that, which names the cause.
func retryFor(ctx context.Context, limit time.Duration, op func() error) error {
	err := op()
	first := time.Now()
	for wait := 100 * time.Millisecond; isTransient(err) && time.Since(first) < limit; wait = min(2*wait, 3*time.Second) {
		if ended := sleep(ctx, wait); ended != nil {
			break
		}
		next := op()
		if isTransient(next) && ctx.Err() != nil {
			break
		}
		err = next
	}
	return err
}

func isTransient(err error) bool { return errors.As(err, new(transientError)) }

func sleep(ctx context.Context, d time.Duration) error {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-t.C:
		return nil
	}
}

// each calls do for all items, a few at once, until a call fails.
func each[T any](ctx context.Context, items []T, do func(context.Context, T) error) error {
	g, running := errgroup.WithContext(ctx)
	g.SetLimit(workers)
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

func readOnce(ctx context.Context, s store, key string) ([]byte, error) {
	body, err := s.get(ctx, key)
	if err != nil {
		return nil, err
	}
	defer func() { _ = body.Close() }() // it was only read
	return io.ReadAll(io.LimitReader(body, maxRecordBytes))
}

func (r *Repository) read(ctx context.Context, key string) (b []byte, err error) {
	err = retry(ctx, func() (err error) { b, err = readOnce(ctx, r.store, key); return err })
	return b, r.failed("read", key, err)
}

func (r *Repository) write(ctx context.Context, key string, b []byte) error {
	return r.failed("write", key, retry(ctx, func() error { return r.store.put(ctx, key, int64(len(b)), bytes.NewReader(b)) }))
}

func (r *Repository) list(ctx context.Context, dir string) (all []entry, err error) {
	err = retry(ctx, func() (err error) { all, err = r.store.list(ctx, dir); return err })
	return all, r.failed("list", dir, err)
}

func (r *Repository) remove(ctx context.Context, key string) error {
	return r.failed("delete", key, retry(ctx, func() error { return r.store.remove(ctx, key) }))
}

// failed adds the operation to an error that is not nil.
func (r *Repository) failed(op, key string, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%s %s/%s: %w", op, r.location, key, err)
}
