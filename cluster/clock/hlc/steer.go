package hlc

import (
	"sync"
	"sync/atomic"

	"github.com/rondokv/rondo/datatype/object"
)

const (
	// maxTolerance is by how many ms two clocks may differ and still agree.
	maxTolerance = 250
	// leastSkew is the least result of MaxSkew.
	leastSkew = 5000
	// FirstSparingEra is the era from which small steps back are slewed. Earlier steps use an era, which keeps TTLs exact.
	FirstSparingEra object.Era = 8
	// maxLead is by how many ms the present may go back within such an era. The readings lose that lead within slewTime ms.
	maxLead  = 5000
	slewTime = 10_000
	// MaxOwnLead is by how many ms a node's lead may exceed the lead of its peers, who would refuse readings that are much further ahead.
	MaxOwnLead = 2 * maxTolerance
	// narrowLead is by how many ms the readings of a narrow era may be ahead. By default no peer takes them further.
	narrowLead = 1000
	// maxCarry is by how many ms a node's own readings may carry the time of a narrow era ahead. Keys expire that much early.
	maxCarry = 100
)

// Steering lets a clock's time be corrected. The functions must not block or use the clock. See docs/design/clock.md.
type Steering struct {
	// Alone reports whether the node has no peers. The clock then follows its wall clock by itself, and otherwise waits for Steer.
	Alone func() bool
}

// steering is the state of a clock's corrections.
type steering struct {
	*Steering       // nil: there are none
	tolerance int64 // ms
	course    atomic.Pointer[course]
	refusals  atomic.Uint64
	taken     atomic.Int64 // see carry

	mu sync.Mutex // held while course is replaced
}

// course is the result of the latest correction. It is never changed in place.
type course struct {
	shift     int64 // of the present's position against Clock.steady
	lead      int64 // of the readings against the present, in ms
	since     int64 // Clock.steady when they had that lead
	slew      int64 // how many ms of the lead they lose in slewTime
	confirmed bool
}

// leadAt returns what is left of the lead.
func (k *course) leadAt(steady int64) int64 {
	if k.lead == 0 {
		return 0
	}
	return max(k.lead-(steady-k.since)*k.slew/slewTime, 0)
}

// Times are a clock's times at one instant, in ms since the Unix epoch.
type Times struct {
	Wall    int64
	Present int64 // runs with the monotonic clock
	Read    int64 // the time of Clock.Read
	Lead    int64 // by how many ms Clock.Physical is still ahead of Present after a small step back
	Shift   int64 // the sum of all corrections of Present
	EraID   object.EraID
	// Confirmed says that Present is the time of a majority of the members.
	Confirmed bool
}

// WallAhead returns by how many ms the wall clock is ahead of the cluster's time.
func (t Times) WallAhead() int64 { return t.Wall - t.Present }

// WallSkew is WallAhead, but 0 for a difference of less than a second.
func (t Times) WallSkew() int64 {
	if ms := t.WallAhead(); max(ms, -ms) >= 1000 {
		return ms
	}
	return 0
}

// Times returns the clock's times. Unlike Physical, it never corrects the present.
func (c *Clock) Times() Times {
	wall, steady := c.readTime()
	k := c.steering.course.Load()
	present := readingAt(steady + k.shift)
	read := max(c.physical(k, wall, steady), c.Latest())
	return Times{
		Wall: wall, Present: present.UnixMilli(), Read: read.UnixMilli(), Lead: k.leadAt(steady), EraID: read.EraID(), Confirmed: k.confirmed,
		Shift: present.UnixMilli() - timeAt(steady),
	}
}

// physical is Physical on a course. It takes the wall clock if that is a little ahead.
func (c *Clock) physical(k *course, wall, steady int64) object.HLC {
	present, lead := steady+k.shift, k.leadAt(steady)
	if ahead := wall - timeAt(present); ahead <= c.steering.tolerance || c.steering.Steering == nil {
		lead = max(lead, ahead)
	}
	return readingAt(present + lead)
}

// Confirmed is Times().Confirmed.
func (c *Clock) Confirmed() bool { return c.steering.course.Load().confirmed }

// Agree reports whether two times in ms are close enough to need no correction.
func (c *Clock) Agree(a, b int64) bool { return max(a-b, b-a) <= c.steering.tolerance }

// AgreeFirmly is Agree with a margin for rounding. Two running clocks are rounded separately, so their difference varies by 1 ms.
// A present that was left at the tolerance would follow the wall clock for only a part of each millisecond.
func (c *Clock) AgreeFirmly(a, b int64) bool {
	return c.Agree(a, b) && max(a-b, b-a) <= max(c.steering.tolerance-1, 1)
}

// MaxSkew returns by how many ms two clocks may differ and still confirm each other's time. It is at least MaxDrift.
func (c *Clock) MaxSkew() int64 { return max(c.maxDrift, leastSkew) }

// Refusals returns how many readings the clock has refused.
func (c *Clock) Refusals() uint64 { return c.steering.refusals.Load() }

// Target is where Steer takes the present.
type Target struct {
	Time      int64        // in ms since the Unix epoch
	Era       object.EraID // the least era
	Confirmed bool         // a majority of the members has that time
	Lead      int64        // by how many ms the readings of all members are ahead of Time
}

// Steer moves the present to the target that to returns. to must not block. Steer returns false if to does, or if no era can hold the
// target. REQUIRES: Options.Steering.
func (c *Clock) Steer(to func(Times) (Target, bool)) bool {
	s := &c.steering
	s.mu.Lock()
	defer s.mu.Unlock()
	t := c.Times()
	target, ok := to(t)
	if !ok {
		return false
	}
	lead := int64(MaxOwnLead)
	if t.EraID >= FirstSparingEra.ID() {
		lead = min(target.Lead+MaxOwnLead, maxLead)
	}
	if c.Agree(target.Time, t.Wall) {
		target.Time = t.Wall
	}
	target.Era = max(target.Era, t.EraID)
	if target.Era == t.EraID && t.Present+t.Lead-target.Time > lead {
		if target.Era, ok = t.EraID.Next(true); !ok {
			return false
		}
	}
	switch {
	case target.Time > object.LastEraTime, target.Era > 0 && target.Time < object.FirstEraTime:
		return false
	case target.Era > t.EraID, target.Confirmed != t.Confirmed, !c.AgreeFirmly(target.Time, t.Present):
		c.moveLocked(t, target)
	}
	return true
}

// fitsNarrow reports whether a narrow era has room for the readings from first to before end. If not, MakeRoom is needed.
// A clock that needs more than narrowLead or maxCarry goes on in the wide era above.
func (c *Clock) fitsNarrow(present, first, end object.HLC) bool {
	outgrown := end.Sub(present) > narrowLead && end.Sub(c.Physical()) > narrowLead && positionOf(end) > c.least
	fits := uint64(end) < c.ceiling.Load()
	if fits && !outgrown {
		outgrown = c.carry(first, end) > maxCarry
	}
	if outgrown && c.steering.Steering != nil {
		c.steering.taken.Store(0)
		c.Steer(func(t Times) (Target, bool) {
			return Target{Time: t.Present, Era: first.EraID().Wide(), Confirmed: t.Confirmed}, true
		})
		return false
	}
	if !fits {
		c.ceiling.Store(0) // so many readings may need more than Margin
	}
	return fits
}

// carry returns by how many ms the readings from first to before end would take the clock ahead, if no peer had ever raised it.
func (c *Clock) carry(first, end object.HLC) int64 {
	perMilli := int64(first.PerMilli())
	return (max(c.steering.taken.Load()-c.elapsed().Milliseconds()*perMilli, 0) + int64(end-first)) / perMilli
}

// count adds issued readings of a narrow era to the carry.
func (c *Clock) count(first, end object.HLC) {
	now, taken := c.elapsed().Milliseconds()*int64(first.PerMilli()), &c.steering.taken
	for swapped := false; !swapped; {
		before := taken.Load()
		swapped = taken.CompareAndSwap(before, max(before, now)+int64(end-first))
	}
}

// moveLocked moves the present from the times t to a target.
func (c *Clock) moveLocked(t Times, to Target) {
	old := c.steering.course.Load()
	k := &course{shift: old.shift + position(to.Era, to.Time) - position(t.EraID, t.Present), confirmed: to.Confirmed}
	if to.Era == t.EraID {
		k.lead, k.since = max(t.Present+t.Lead-to.Time, 0), c.steady()
		if k.slew = max(k.lead, MaxOwnLead); t.Lead > 0 {
			k.slew = max(k.slew, old.slew) // the peers keep that pace too
		}
	}
	c.raiseLatest(t.EraID.At(t.Read)) // Read must not go back
	c.steering.course.Store(k)
	c.ceiling.Store(0)                // the moving ceiling must follow
	c.raiseLatest(to.Era.At(to.Time)) // callers may hold a present from before
}

// follows reports whether the clock may follow a peer's reading that is far above its present. With move, it then moves its present.
func (c *Clock) follows(remote object.HLC, move bool) bool {
	s := &c.steering
	if s.Steering == nil {
		return false
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	t, era := c.Times(), remote.EraID()
	near := func(ms int64) bool {
		return remote.UnixMilli()-ms <= c.maxDrift && ms-remote.UnixMilli() <= s.tolerance
	}
	target := Target{Time: t.Present, Era: era, Confirmed: t.Confirmed}
	switch {
	case era < t.EraID, era == t.EraID && remote.UnixMilli()-t.Present <= c.maxDrift:
		return true // the present has moved since the caller read it
	case near(t.Present):
	case near(t.Wall) && !t.Confirmed:
		target.Time = t.Wall // a starting node need not refuse its peers until its first poll
	default:
		s.refusals.Add(1)
		return false
	}
	if move {
		c.moveLocked(t, target)
	}
	return true
}
