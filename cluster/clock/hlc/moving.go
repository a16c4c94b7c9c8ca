package hlc

import (
	"encoding/binary"
	"math"
	"time"

	"github.com/rondokv/rondo/datatype/object"
)

// MovingCeiling is a ceiling that rises by itself, with the time for which the machine is up. Being close above the present all the time, it
// tells the next process on the same machine where the clock of one that was killed can have been, to within some milliseconds. It says
// nothing once the machine was started again, or after a build that knows no moving ceiling has raised the fixed one.
type MovingCeiling struct {
	Boot    uint64        // names the run of the machine that Uptime is of; 0: nothing is known
	Uptime  time.Duration // when Present was read
	Present int64         // by the monotonic clock, ms since the Unix epoch, with the era in the upper bits
	Reach   int64         // how far above the present readings may be, ms
	Least   int64         // the ceiling is not below this, in the unit of Present: the life that kept it began there
	Ceiling object.HLC    // the fixed one that goes with it

	Confirmed bool // a majority of several members had confirmed Present
}

// Uptime is for how long the machine is up, and in which of its runs.
type Uptime struct {
	Boot  uint64 // 0: not known
	Since time.Duration
}

const (
	// uptimeStep is how exact an Uptime is at least.
	uptimeStep = 10 * time.Millisecond
	// slack is how far ahead of the present, in ms, peers' clocks may take this one before that has to be kept.
	slack = 30
	// counted is how far, in ms, the counter can take on a clock that began ahead, until the present has caught up.
	counted = 10
	// suspended is the reach while the fixed ceiling has made the last moving ceiling void. The next MakeRoom tries to keep one again.
	suspended = math.MaxInt64 - 1
)

// at returns what the present is at an uptime, and a reading that none is above; false when m says nothing of that. ceiling is the fixed one.
func (m *MovingCeiling) at(up Uptime, ceiling object.HLC) (present int64, last object.HLC, ok bool) {
	if m.Boot == 0 || m.Boot != up.Boot || up.Since < m.Uptime || m.Ceiling < ceiling {
		return 0, 0, false
	}
	passed := m.Present + (up.Since - m.Uptime).Milliseconds()
	return passed - uptimeStep.Milliseconds(), readingAt(max(m.Least, passed+uptimeStep.Milliseconds()+m.Reach)).EndOfMilli(), true
}

// movingLen is the length of the numbers. A byte with Confirmed follows them.
const movingLen = 6 * 8

// Append appends m, for ParseMovingCeiling.
func (m *MovingCeiling) Append(b []byte) []byte {
	for _, v := range [...]uint64{m.Boot, uint64(m.Uptime), uint64(m.Present), uint64(m.Reach), uint64(m.Least), uint64(m.Ceiling)} {
		b = binary.BigEndian.AppendUint64(b, v)
	}
	if m.Confirmed {
		return append(b, 1)
	}
	return append(b, 0)
}

// ParseMovingCeiling reads what Append made; from anything else, one that says nothing.
func ParseMovingCeiling(b []byte) (m MovingCeiling) {
	if len(b) != movingLen && len(b) != movingLen+1 {
		return m
	}
	u := func(i int) uint64 { return binary.BigEndian.Uint64(b[8*i:]) }
	m = MovingCeiling{Boot: u(0), Uptime: time.Duration(u(1)), Present: int64(u(2)), Reach: int64(u(3)), Least: int64(u(4)), Ceiling: object.HLC(u(5))}
	if len(b) == movingLen { // format 13 has values of HLC.Millis
		m.Present, m.Least = positionOf(object.HLCOf(m.Present)), positionOf(object.HLCOf(m.Least))
	} else {
		m.Confirmed = b[movingLen] != 0
	}
	return m
}

// steady returns the position of the present by the monotonic clock alone, without corrections.
func (c *Clock) steady() int64 { return c.startPosition + c.elapsed().Milliseconds() }

// beyond reports whether a reading is above the moving ceiling.
func (c *Clock) beyond(h object.HLC) bool {
	return c.above(positionOf(h), c.steady())
}

// above is beyond for a reading's position, given what steady returns.
func (c *Clock) above(at, steady int64) bool { return at > c.least && at-steady > c.reach.Load() }

// keepMoving keeps a moving ceiling that is above h, to go with a fixed one, and returns its reach. REQUIRES: c.raising is held.
func (c *Clock) keepMoving(h, ceiling object.HLC) (reach int64, err error) {
	reach = c.reach.Load()
	up := c.uptime() // first: a pause in between takes the ceiling up, not down
	k := c.steering.course.Load()
	shift := k.shift
	present := c.steady() + shift
	if reach != suspended {
		reach -= shift // c.reach counts from steady, and the kept reach from the present
	}
	ahead := int64(0)
	if at := positionOf(h); at > c.least {
		ahead = max(0, at-present)
	}
	if h.EraID().Narrow() {
		ahead = max(ahead, max(k.lead, maxTolerance)+narrowLead) // see fitsNarrow
	}
	if ahead > reach || 2*(ahead+slack) < reach {
		reach = ahead + slack
	}
	c.reach.Store(min(reach+shift, c.reach.Load())) // a lower one holds before it is kept
	m := MovingCeiling{Boot: up.Boot, Uptime: up.Since, Present: present, Reach: reach, Least: c.least, Ceiling: ceiling, Confirmed: k.confirmed}
	if s := c.steering.Steering; s == nil || s.Alone() {
		m.Confirmed = false // the node may join a cluster next
	}
	return reach + shift, c.keep(m)
}
