package objectstore

import (
	"context"
	"io"
	"sync"
	"time"

	"github.com/rondokv/rondo/internal/stdx"
)

// Detached is a Store whose calls end with their context, even if those of the inner Store hang in a mount.
// As with S3, a change may still happen after its call has failed.
type Detached struct {
	Store Store
	Gate  *stdx.DetachGate
}

// Put implements Store.
func (d Detached) Put(ctx context.Context, key string, size int64, r io.Reader) error {
	lent := &lentReader{r: r}
	defer lent.takeBack()
	return stdx.Detach(ctx, d.Gate, func() error { return d.Store.Put(ctx, key, size, lent) })
}

// lentReader keeps an abandoned Put away from the caller's reader.
type lentReader struct {
	mu sync.Mutex
	r  io.Reader // nil: taken back
}

func (l *lentReader) Read(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.r == nil {
		return 0, io.ErrClosedPipe
	}
	return l.r.Read(p)
}

func (l *lentReader) takeBack() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.r = nil
}

// Get implements Store. The garbage collector closes a file that opens too late.
func (d Detached) Get(ctx context.Context, key string) (io.ReadCloser, error) {
	body, err := stdx.DetachValue(ctx, d.Gate, func() (io.ReadCloser, error) { return d.Store.Get(ctx, key) })
	if err != nil {
		return nil, err
	}
	return &detachedBody{ctx: ctx, gate: d.Gate, body: body}, nil
}

type detachedBody struct {
	ctx    context.Context
	gate   *stdx.DetachGate
	body   io.ReadCloser
	buffer []byte
	err    error // once set, an abandoned read may be using the buffer
}

func (b *detachedBody) Read(p []byte) (n int, _ error) {
	if b.err != nil {
		return 0, b.err
	}
	if len(b.buffer) < len(p) {
		b.buffer = make([]byte, len(p))
	}
	buffer := b.buffer[:len(p)]
	n, b.err = stdx.DetachValue(b.ctx, b.gate, func() (int, error) { return b.body.Read(buffer) })
	return copy(p, buffer[:n]), b.err
}

func (b *detachedBody) Close() error { return stdx.Detach(b.ctx, b.gate, b.body.Close) }

// Probe implements Store.
func (d Detached) Probe(ctx context.Context, key string) error {
	return stdx.Detach(ctx, d.Gate, func() error { return d.Store.Probe(ctx, key) })
}

// List implements Store.
func (d Detached) List(ctx context.Context, dir string) ([]Entry, error) {
	return stdx.DetachValue(ctx, d.Gate, func() ([]Entry, error) { return d.Store.List(ctx, dir) })
}

// Walk implements Store. An abandoned walk calls fn no more.
func (d Detached) Walk(ctx context.Context, dir, after string, fn func(Entry) bool) error {
	var mu sync.Mutex
	returned := false
	defer func() {
		mu.Lock()
		defer mu.Unlock()
		returned = true
	}()
	return stdx.Detach(ctx, d.Gate, func() error {
		return d.Store.Walk(ctx, dir, after, func(e Entry) bool {
			mu.Lock()
			defer mu.Unlock()
			return !returned && fn(e)
		})
	})
}

// Remove implements Store.
func (d Detached) Remove(ctx context.Context, key string) error {
	return stdx.Detach(ctx, d.Gate, func() error { return d.Store.Remove(ctx, key) })
}

// RemoveBatch implements Store.
func (d Detached) RemoveBatch(ctx context.Context, keys []string) (left []string) {
	left, err := stdx.DetachValue(ctx, d.Gate, func() ([]string, error) { return d.Store.RemoveBatch(ctx, keys), nil })
	if err != nil {
		return keys
	}
	return left
}

// Sweep implements Store.
func (d Detached) Sweep(ctx context.Context, prefix string, before time.Time) error {
	return stdx.Detach(ctx, d.Gate, func() error { return d.Store.Sweep(ctx, prefix, before) })
}
