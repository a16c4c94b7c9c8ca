package command

import "time"

// ScriptClock is the os.clock of one script. Unlike TIME it advances, because scripts measure their work with it and wait in loops.
// All evaluations of a script must still do the same, or a script that names a key after the clock would need a further key each time.
// So a later evaluation gets the readings of the earlier ones in their order, and the clock runs on from the last of them.
type ScriptClock struct {
	changes []clockChange // ascending in both fields
	calls   int           // the most calls that an evaluation has made

	// Of the running evaluation:
	call   int           // how many calls it has made
	next   int           // the index of its next change
	offset time.Duration // the clock minus the time that the evaluation has run
}

// clockChange says that the clock shows a new reading from a call on.
type clockChange struct {
	call    int
	reading time.Duration
}

// fineChanges is how many changes of the clock count microseconds. Later changes count milliseconds, so a script that reads the clock in
// a loop keeps 16 KB for each second that it may run.
const fineChanges = 1 << 12

// Clock returns the script's os.clock.
func (c *Caller) Clock() *ScriptClock {
	if c.clock == nil {
		c.clock = new(ScriptClock)
	}
	return c.clock
}

// rewind prepares the clock for another evaluation.
func (c *ScriptClock) rewind() { c.call, c.next = 0, 0 }

// Read returns the next reading. ran is how long the evaluation has run. The script's very first reading is uptime.
func (c *ScriptClock) Read(uptime, ran time.Duration) time.Duration {
	c.call++
	if c.call <= c.calls {
		if c.next < len(c.changes) && c.changes[c.next].call == c.call {
			c.next++
		}
		reading := c.changes[c.next-1].reading
		c.offset = reading - ran
		return reading
	}
	if c.calls = c.call; c.call == 1 {
		c.offset = uptime - ran
	}
	unit := time.Microsecond
	if len(c.changes) >= fineChanges {
		unit = time.Millisecond
	}
	if reading := (ran + c.offset).Truncate(unit); c.call == 1 || reading > c.changes[c.next-1].reading {
		c.changes = append(c.changes, clockChange{c.call, reading})
		c.next++
	}
	return c.changes[c.next-1].reading
}
