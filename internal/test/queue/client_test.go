//go:build blackbox

package queue

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/rondokv/rondo/internal/test/harness"
)

const (
	list     = "{jobs}"
	patience = 5 * time.Second        // for an answer
	pause    = 100 * time.Millisecond // after an error
)

// roaming is a client that goes to the next node after an error.
type roaming struct {
	nodes []*redis.Client
	at    int
}

func newRoaming(r *harness.Ring, at int) *roaming {
	c := &roaming{at: at}
	for _, n := range r.Nodes {
		c.nodes = append(c.nodes, redis.NewClient(&redis.Options{
			Addr: n.Forward, MaxRetries: -1, PoolSize: 1, DialTimeout: time.Second, ReadTimeout: patience, DisableIdentity: true,
		}))
	}
	return c
}

func (c *roaming) node() *redis.Client { return c.nodes[c.at%len(c.nodes)] }

func (c *roaming) close() {
	for _, n := range c.nodes {
		_ = n.Close() // it may be broken already
	}
}

// failed reports whether a command ended with an error, and goes to the next node then. That there was nothing is none.
func (c *roaming) failed(err error) bool {
	if err == nil || errors.Is(err, redis.Nil) {
		return false
	}
	c.at++
	time.Sleep(pause) // a client that backs off: nothing waits for this
	return true
}

// worker does jobs until it is told to stop.
type worker struct {
	*roaming
	own    string // the list of what it has taken and not done
	ledger *Ledger
	unsure bool // its own list may have something
}

func newWorker(r *harness.Ring, number int, name string, l *Ledger) *worker {
	return &worker{roaming: newRoaming(r, number), own: list + ":" + name, ledger: l}
}

// take waits for a job, for a second at most, and does it.
func (w *worker) take(ctx context.Context) error {
	if w.unsure {
		return w.resume(ctx)
	}
	text, err := w.node().BLMove(ctx, list, w.own, "LEFT", "RIGHT", time.Second).Result()
	if w.unsure = w.failed(err); err != nil {
		return err
	}
	return w.do(ctx, text)
}

// do does a job: it notes it.
func (w *worker) do(ctx context.Context, text string) error {
	j, err := ParseJob(text)
	if err != nil {
		return err
	}
	w.ledger.Done(j, time.Now())
	// It is the last one. What a move of unknown outcome brings later stands before it.
	gone, err := w.node().RPop(ctx, w.own).Result()
	w.unsure = w.failed(err) || w.unsure || gone != text
	return err
}

// resume does what the worker has taken and may not have done.
func (w *worker) resume(ctx context.Context) error {
	left, err := w.node().LRange(ctx, w.own, 0, -1).Result()
	if w.failed(err) {
		return err
	}
	w.unsure = false
	for _, text := range slices.Backward(left) {
		if err := w.do(ctx, text); err != nil {
			return err
		}
	}
	return nil
}
