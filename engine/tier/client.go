package tier

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/rondokv/rondo/datatype/object"
)

const (
	// A request may take requestTimeout, and the time for its bytes at slowestRate.
	requestTimeout = 3 * time.Second
	slowestRate    = 128 << 10 // bytes a second
	listTimeout    = 5 * time.Minute
	putTimeout     = 30 * time.Second
	// callsPerRead limits the goroutines that a hanging mount can block.
	callsPerRead = 2
)

// client counts the requests to Objects, limits their time, and repeats reads. After a failure, the request may still use its arguments.
type client struct {
	objects Objects
	hedger  *hedger
	calls   chan struct{} // a semaphore
	failed  chan struct{} // capacity 1: a request has failed

	gets, puts, lists, deletes, failures atomic.Int64
	readBytes, writtenBytes              atomic.Int64
}

func newClient(o Options) *client {
	var hedgeBytes int64
	if o.Hedge {
		hedgeBytes = hedgeMemory
	}
	return &client{objects: o.Objects, hedger: newHedger(hedgeBytes), calls: make(chan struct{}, callsPerRead*o.reads()), failed: make(chan struct{}, 1)}
}

var errTimeout = fmt.Errorf("%w: no answer in time", ErrUnreachable)

// call runs a request in a goroutine of its own, because a system call on a hanging mount ignores the context.
func (c *client) call(ctx context.Context, limit time.Duration, request func(context.Context) error) (err error) {
	ctx, cancel := context.WithTimeoutCause(ctx, limit, errTimeout)
	defer cancel()
	done := make(chan error, 1)
	select {
	case c.calls <- struct{}{}:
		go func() {
			done <- request(ctx)
			<-c.calls
		}()
	case <-ctx.Done():
	}
	select {
	case err = <-done:
	case <-ctx.Done():
		err = ctx.Err()
	}
	if isAnswer(err) || errors.Is(context.Cause(ctx), errSuperseded) {
		return err
	}
	c.failures.Add(1)
	poke(c.failed)
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return err
}

// isAnswer reports whether the storage has served a request.
func isAnswer(err error) bool { return err == nil || errors.Is(err, ErrMissing) }

func transferTime(bytes int64) time.Duration { return time.Duration(bytes/slowestRate) * time.Second }

func (c *client) Put(ctx context.Context, key string, size int64, r io.Reader) error {
	c.puts.Add(1)
	err := c.call(ctx, putTimeout+transferTime(size), func(ctx context.Context) error { return c.objects.Put(ctx, key, size, r) })
	if err == nil {
		c.writtenBytes.Add(size)
	}
	return err
}

func (c *client) ReadAt(ctx context.Context, key string, p []byte, offset int64) error {
	data, err := c.read(ctx, key, span{offset, offset + int64(len(p))})
	copy(p, data)
	return err
}

// read returns a part of an object. Its attempts share one deadline. Each has its own buffer, which it may still fill after it was given up.
func (c *client) read(ctx context.Context, key string, s span) ([]byte, error) {
	limit := requestTimeout + transferTime(s.size())
	ctx, cancel := context.WithTimeoutCause(ctx, limit, errTimeout)
	defer cancel()
	r := c.hedger.read(ctx, s.size(), func(ctx context.Context) readResult {
		c.gets.Add(1)
		data := make([]byte, s.size())
		err := c.call(ctx, limit, func(ctx context.Context) error { return c.objects.ReadAt(ctx, key, data, s.lo) })
		if err != nil {
			return readResult{err: err}
		}
		c.readBytes.Add(s.size())
		return readResult{data: data}
	})
	return r.data, r.err
}

func (c *client) List(ctx context.Context, dir string) ([]string, error) {
	c.lists.Add(1)
	var keys []string
	err := c.call(ctx, listTimeout, func(ctx context.Context) (err error) {
		keys, err = c.objects.List(ctx, dir)
		return err
	})
	if err != nil {
		return nil, err
	}
	return keys, nil
}

func (c *client) Remove(ctx context.Context, keys ...string) error {
	c.deletes.Add(1)
	return c.call(ctx, putTimeout, func(ctx context.Context) error { return c.objects.Remove(ctx, keys...) })
}

func (c *client) Sweep(ctx context.Context, dir string) error {
	c.lists.Add(1)
	return c.call(ctx, listTimeout, func(ctx context.Context) error { return c.objects.Sweep(ctx, dir) })
}

// unreachable keeps only the text of a cause. A caller could take its type for the end of a file, a removed table or a bad sector.
func unreachable(cause error) error {
	if errors.Is(cause, ErrUnreachable) {
		return outageError(cause.Error())
	}
	return outageError(ErrUnreachable.Error() + ": " + cause.Error())
}

type outageError string

func (e outageError) Error() string { return string(e) }
func (outageError) Unwrap() error   { return ErrUnreachable }

func poke(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// pause waits for d, for wake, or until ctx ends.
func pause(ctx context.Context, d time.Duration, wake <-chan struct{}) {
	select {
	case <-ctx.Done():
	case <-wake:
	case <-time.After(d):
	}
}

// breaker ends all transfers when an outage begins, and lets new ones fail at once.
type breaker struct {
	parent context.Context
	log    *slog.Logger

	mu     sync.Mutex
	ctx    context.Context
	cancel context.CancelCauseFunc
}

func newBreaker(parent context.Context, log *slog.Logger) *breaker {
	b := &breaker{parent: parent, log: log}
	b.ctx, b.cancel = context.WithCancelCause(parent)
	return b
}

// context returns the context for a transfer. During an outage it has ended.
func (b *breaker) context() context.Context {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.ctx
}

// contextUntil returns a context for a transfer that also ends with stop.
func (b *breaker) contextUntil(stop context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(b.context())
	detach := context.AfterFunc(stop, cancel)
	return ctx, func() {
		detach()
		cancel()
	}
}

func (b *breaker) outage() error { return context.Cause(b.context()) }

// report takes the result of a probe.
func (b *breaker) report(failure error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	down := b.ctx.Err() != nil
	switch {
	case b.parent.Err() != nil:
		return
	case failure != nil && !down:
		b.log.Error("the storage tier is unreachable; this node cannot read its cold keys", "cause", failure)
	case failure == nil && down:
		b.log.Info("the storage tier is reachable again")
	}
	if down {
		b.ctx, b.cancel = context.WithCancelCause(b.parent)
	}
	if failure != nil {
		b.cancel(unreachable(failure))
	}
}

var (
	// ErrUnreachable reports a failure that says nothing about the stored bytes, and may pass.
	ErrUnreachable = object.ErrUnreachable
	// ErrMissing reports an object that is absent or too short, or a damaged stub. Pebble takes it for damage.
	ErrMissing error = missingError{}
)

type missingError struct{}

func (missingError) Error() string { return "an object of the storage tier is missing or incomplete" }
func (missingError) Unwrap() error { return pebble.ErrCorruption }

// Objects is a bucket or a directory. Keys are separated by slashes. All methods may block, and are safe for concurrent use.
// They make only a few quick attempts. An error that may pass by itself wraps ErrUnreachable.
type Objects interface {
	// Put stores size bytes durably, whole or not at all.
	Put(ctx context.Context, key string, size int64, r io.Reader) error
	// ReadAt fills p. The error wraps ErrMissing only if the storage says that the object is absent or too short.
	ReadAt(ctx context.Context, key string, p []byte, offset int64) error
	// List returns the whole keys below dir, in any order.
	List(ctx context.Context, dir string) ([]string, error)
	// Remove deletes keys in any order, with one request if the storage allows that. An absent key is no error.
	Remove(ctx context.Context, keys ...string) error
	// Sweep deletes the remains of interrupted Puts below dir. REQUIRES: no Put below dir is under way.
	Sweep(ctx context.Context, dir string) error
}

// The directories of a location. Each has at most one entry for each store id.
const (
	OwnersDir   = "owners"
	TablesDir   = "tables"
	RenewalsDir = "renewals"
)

func ownerKey(store string) recordKey { return recordKey{store: store} }
func renewalsDir(store string) string { return RenewalsDir + "/" + store }
func tablesDir(store string) string   { return TablesDir + "/" + store }

func objectKey(store string, id ObjectID) string { return tablesDir(store) + "/" + id.String() }
