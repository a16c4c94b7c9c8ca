package dev

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rondokv/rondo/migrate/endpoint"
)

const (
	writeInterval  = 2 * time.Millisecond
	replyTimeout   = 3 * time.Second
	cleanupTimeout = 10 * time.Second
	keyTTL         = time.Hour // removes the keys if rondo dev cannot delete them
	batchKeys      = 200
)

// load is a plain client that writes new keys, one at a time. Each key's value is its name.
type load struct {
	clients []*endpoint.Client // of the forwarding ports
	current int                // the client in use

	keys         []string     // all keys that may exist
	acknowledged atomic.Int64 // a prefix of keys; the only field that may be read while the load runs
	longestPause time.Duration
}

func newLoad(nodes []Node) *load {
	l := new(load)
	for _, n := range nodes {
		l.clients = append(l.clients, endpoint.Endpoint{Addr: n.Forward}.Client(0).WithTimeout(replyTimeout))
	}
	return l
}

// during writes keys while it calls work. A write that fails for good cancels work.
func (l *load) during(ctx context.Context, work func(context.Context) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	stop := make(chan struct{})
	var writer sync.WaitGroup
	writer.Go(func() {
		if err := l.write(ctx, stop); err != nil {
			cancel(err)
		}
	})
	if err := work(ctx); err != nil {
		cancel(err)
	}
	close(stop)
	writer.Wait()
	return context.Cause(ctx)
}

// write finishes its last write after stop is closed, so that a pause at the end counts in full.
func (l *load) write(ctx context.Context, stop <-chan struct{}) error {
	prefix := "rondo-dev:" + randomText() + ":"
	tick := time.NewTicker(writeInterval)
	defer tick.Stop()
	for {
		key, start := fmt.Sprint(prefix, len(l.keys)), time.Now()
		l.keys = append(l.keys, key)
		err := l.retry(ctx, func(c *endpoint.Client) error { return c.Set(ctx, key, key, keyTTL).Err() })
		if endpoint.Refused(err) { // nothing was stored, and close would only repeat this error
			l.keys = l.keys[:len(l.keys)-1]
		}
		if err != nil {
			return fmt.Errorf("write a key: %w", err)
		}
		l.acknowledged.Add(1)
		l.longestPause = max(l.longestPause, time.Since(start))
		select {
		case <-stop:
			return nil
		case <-tick.C:
		}
	}
}

// retry repeats a command on the next node after a transient error.
func (l *load) retry(ctx context.Context, command func(*endpoint.Client) error) error {
	return endpoint.Retry(ctx, func() error {
		err := command(l.clients[l.current])
		if err != nil {
			l.current = (l.current + 1) % len(l.clients)
		}
		return err
	})
}

// missing returns the acknowledged keys that are absent or have a wrong value. It asks the node on which the load began.
func (l *load) missing(ctx context.Context) (missing []string, err error) {
	l.current = 0
	for keys := range slices.Chunk(l.keys[:l.acknowledged.Load()], batchKeys) {
		var values []any
		err := l.retry(ctx, func(c *endpoint.Client) (err error) {
			values, err = c.MGet(ctx, keys...).Result()
			return err
		})
		if err != nil {
			return nil, fmt.Errorf("read the keys back: %w", err)
		}
		for i, key := range keys {
			if values[i] != key {
				missing = append(missing, key)
			}
		}
	}
	return missing, nil
}

// close deletes the keys, even if ctx has ended, because --dir would keep them.
func (l *load) close(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cleanupTimeout)
	defer cancel()
	for _, c := range l.clients {
		defer c.Close()
	}
	for keys := range slices.Chunk(l.keys, batchKeys) {
		err := l.retry(ctx, func(c *endpoint.Client) error { return c.Del(ctx, keys...).Err() })
		if err != nil {
			return fmt.Errorf("delete the demo's keys, which expire within an hour: %w", err)
		}
	}
	return nil
}
