package maintain

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/internal/stdx"
)

// tierPause is the pause before work is repeated that the storage tier has failed.
const tierPause = 5 * time.Second

// countChecker compares the stored counts of partitions with their rows. Each owner does that after an audit. A standalone node has no
// replicas to compare, so this is all of its audit.
type countChecker struct {
	o    *AuditOptions
	node Node
	log  *slog.Logger
	wake signal

	mu     sync.Mutex     // taken with a partition's mutex held
	passes map[int]uint64 // by partition: the audits after which a check was queued
	queue  []int          // the first partition is being checked
	wrong  uint64
}

// notePasses queues a partition if a further audit of it has ended.
func (c *countChecker) notePasses(partition int, passes uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if passes > c.passes[partition] {
		c.passes[partition] = passes
		c.addLocked(partition)
	}
}

func (c *countChecker) add(partition int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.addLocked(partition)
}

func (c *countChecker) addLocked(partition int) {
	if !slices.Contains(c.queue, partition) {
		c.queue = append(c.queue, partition)
	}
	c.wake.send()
}

func (c *countChecker) addAll() {
	for i := range c.node.Ring().Partitions() {
		c.add(i)
	}
}

func (c *countChecker) status() (left int, wrong uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.queue), c.wrong
}

func (c *countChecker) run(ctx context.Context) {
	due := time.Tick(c.o.Interval) // nil without an interval
	var limit bucket
	pace := func(bytes int) {
		now := time.Now()
		limit.setRate(now, c.o.Rate())
		limit.take(now, uint64(bytes))
		if wait := limit.wait(now); wait > 0 {
			_ = stdx.Sleep(ctx, wait)
		}
	}
	for {
		select {
		case <-ctx.Done():
			return
		case <-c.wake:
			c.checkNext(ctx, pace)
		case <-due:
			if standalone(c.node) {
				c.addAll()
			}
		}
	}
}

func (c *countChecker) checkNext(ctx context.Context, pace func(int)) {
	c.mu.Lock()
	queue := c.queue
	c.mu.Unlock()
	if len(queue) == 0 {
		return
	}
	wrong, err := c.o.CheckCounts(ctx, queue[0], pace)
	again := errors.Is(err, object.ErrUnreachable)
	if again {
		awaitTier(ctx, c.o.Tier)
	} else if err != nil && ctx.Err() == nil {
		c.log.Warn("the audit could not count the keys of a partition", "partition", queue[0], "error", err)
	}
	if wrong > 0 {
		c.log.Error("the audit has corrected wrong counts of keys", "partition", queue[0], "slots", wrong)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.queue, c.wrong = c.queue[1:], c.wrong+uint64(wrong)
	if again {
		c.addLocked(queue[0])
	}
	c.wake.send()
}

// awaitTier pauses after a failed read from a storage tier, until there is no outage. tier may be nil.
func awaitTier(ctx context.Context, tier Tier) {
	for stdx.Sleep(ctx, tierPause) == nil {
		if tier == nil || tier.Outage() == nil {
			return
		}
	}
}
