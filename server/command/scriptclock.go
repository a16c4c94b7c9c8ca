package command

import (
	"time"

	"github.com/rondokv/rondo/datatype/object"
)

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

// Scripts name things by the microseconds of TIME, so each script takes its own reading of the hybrid clock. That clock has milliseconds and
// a counter, and the counter stands for the microseconds. Every message carries the clock, so the readings also ascend from node to node.

// maxOvertakes is how often a script takes a new time because another write came first. A new time can give new names to elements,
// which the replicas must be asked for. Without a limit, a script on a busy key might never end. At the limit its time is still unique.
const maxOvertakes = 4

// ticksPerMicro returns how far two readings must be apart to show different microseconds.
func ticksPerMicro(near object.HLC) int { return int(near.PerMilli()/1000) + 1 }

// scriptTime is the TIME of one script. Later evaluations keep it for as long as it is in order.
type scriptTime struct {
	reading   object.HLC // 0 until the script calls TIME
	under     int64      // Steps.Now when the reading was taken
	latest    object.HLC // Steps.latest at that time
	ordered   bool       // it was taken by an evaluation that may write
	overtakes int
	shown     bool // the running evaluation has returned it
}

// micros returns the time in µs since the Unix epoch. services may be nil.
func (t *scriptTime) micros(s *Steps, services *Services) int64 {
	if !t.shown {
		t.choose(s, services)
		t.shown, s.latest = true, max(s.latest, t.reading)
	}
	perMilli := t.reading.PerMilli()
	return t.reading.UnixMilli()*1000 + int64(t.reading%perMilli*1000/perMilli)
}

// choose takes a new reading, unless that of an earlier evaluation still serves.
func (t *scriptTime) choose(s *Steps, services *Services) {
	if s.latest == 0 {
		for i := range s.v.Keys {
			s.latest = max(s.latest, s.v.Keys[i].Latest().HLC)
		}
	}
	ordered := s.in.Stamp.Node != 0
	switch {
	case t.reading == 0, t.under != s.Now(), ordered && !t.ordered:
	case t.overtakenBy(s.latest) && t.overtakes < maxOvertakes:
		t.overtakes++
	default:
		return
	}
	t.reading, t.under, t.ordered = s.in.Stamp.HLC, s.Now(), ordered
	t.latest = s.latest
	if services != nil && services.SkipClock != nil {
		t.reading = services.SkipClock(t.reading, ticksPerMicro(t.reading))
	}
}

// overtakenBy reports whether the latest write of the keys may have shown the same time as the reading, or a later time. The rows have only
// the stamp of that write, and its script has taken its reading just after that stamp, perhaps on another node.
func (t *scriptTime) overtakenBy(latest object.HLC) bool {
	return t.reading < latest || latest != t.latest && latest.UnixMilli() == t.reading.UnixMilli()
}
