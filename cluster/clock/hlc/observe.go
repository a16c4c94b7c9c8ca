package hlc

import (
	"fmt"
	"math"
	"time"

	"github.com/rondokv/rondo/datatype/object"
)

// DriftError refuses a peer's reading: the peer's clock is ahead, or this node's is behind.
type DriftError struct {
	Ahead time.Duration // of the present here, in whole milliseconds; negative if the peer has set its time back
	Max   time.Duration // what is accepted
}

func (e *DriftError) Error() string {
	if e.Ahead < 0 {
		return fmt.Sprintf("a peer has set its time back to %v behind this node's", -e.Ahead)
	}
	return fmt.Sprintf("a peer's clock is %v ahead of this node's, more than the %v that are accepted", e.Ahead, e.Max)
}

// Observe takes note of a reading that a peer has issued or observed: later readings here are above it. One that is further
// ahead of the present than the drift that is accepted is refused with a *DriftError and the clock stays as it was, since
// following would spread one wrong clock to all nodes. What the clock has already reached is never refused, because it moves
// nothing: a node whose wall clock was ahead for a time still takes its own stamps back.
//
// Observe may take the clock to the ceiling or beyond it; then HasRoom and Tick say false until MakeRoom.
func (c *Clock) Observe(remote object.HLC) error {
	if remote <= c.Latest() {
		return nil
	}
	return c.ObserveAt(remote, c.Physical())
}

// ObserveAt is Observe for a caller that has read the present just now.
func (c *Clock) ObserveAt(remote, present object.HLC) error {
	if remote <= c.Latest() {
		return nil
	}
	if err := c.drift(remote, present); err != nil && !c.follows(remote, true) {
		return err
	}
	beyond := remote > present.EndOfMilli() && c.beyond(remote)
	if beyond {
		c.ceiling.Store(0)
	}
	c.raiseLatest(remote)
	if beyond {
		c.ceiling.Store(0) // again: a MakeRoom that was under way knew nothing of it
	}
	return nil
}

// Check tells whether Observe would refuse a reading, and takes no note of it.
func (c *Clock) Check(remote object.HLC) error {
	if remote <= c.Latest() {
		return nil
	}
	if err := c.drift(remote, c.Physical()); err != nil && !c.follows(remote, false) {
		return err
	}
	return nil
}

func (c *Clock) drift(remote, present object.HLC) error {
	ahead := positionOf(remote) - positionOf(present)
	if ahead <= c.maxDrift {
		return nil
	}
	if c.steering.Steering != nil {
		ahead = remote.UnixMilli() - present.UnixMilli()
	}
	return &DriftError{Ahead: durationOf(ahead), Max: durationOf(c.maxDrift)}
}

func durationOf(millis int64) time.Duration {
	return time.Duration(min(millis, math.MaxInt64/int64(time.Millisecond))) * time.Millisecond
}
