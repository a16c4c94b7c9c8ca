package ledger

import (
	"fmt"
	"sync"
)

// Counter is a key that clients only increment by one.
type Counter struct {
	Key string

	mu      sync.Mutex
	acked   int // increments
	most    int // increments that were not refused
	highest int // reply
	replies map[int]bool
}

// Send records an increment before it is sent, and returns the floor.
func (c *Counter) Send() (floor int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.most++
	return max(c.acked, c.highest)
}

// End records the outcome of an increment.
func (c *Counter) End(o Outcome) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if o == OK {
		c.acked++
	} else if o.NoEffect() {
		c.most--
	}
}

// JudgeReply checks the reply to an increment that was sent at floor. No two increments may have the same reply.
func (c *Counter) JudgeReply(floor, reply int) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if err := c.judgeLocked(floor+1, reply); err != nil {
		return err
	}
	if c.replies[reply] {
		return fmt.Errorf("two increments of %s returned %d: %w", c.Key, reply, ErrLost)
	}
	if c.replies == nil {
		c.replies = map[int]bool{}
	}
	c.replies[reply], c.highest = true, max(c.highest, reply)
	return nil
}

// Floor returns the least that a read may show if it begins now.
func (c *Counter) Floor() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return max(c.acked, c.highest)
}

// Judge checks a read that began at floor. A missing key shows 0.
func (c *Counter) Judge(floor, seen int) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.judgeLocked(floor, seen)
}

// Settle is like Register.Settle.
func (c *Counter) Settle(seen int) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	err := c.judgeLocked(max(c.acked, c.highest), seen)
	c.acked, c.most, c.highest, c.replies = seen, seen, seen, nil
	return err
}

func (c *Counter) judgeLocked(floor, seen int) error {
	switch {
	case seen < floor:
		return fmt.Errorf("%s shows %d, not at least %d: %w", c.Key, seen, floor, ErrLost)
	case seen > c.most:
		return fmt.Errorf("%s shows %d, not at most %d: %w, or %w", c.Key, seen, c.most, ErrTwice, ErrRefused)
	}
	return nil
}
