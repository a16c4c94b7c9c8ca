package sim

import (
	"fmt"
	"io"

	"github.com/rondokv/rondo/cluster/clock/timing"
)

// Time is virtual time in nanoseconds since the start of the run.
type Time = timing.Time

// Units of Time.
const (
	microsecond Time = 1e3
	millisecond      = timing.Millisecond
	second           = 1000 * millisecond
)

// Profile says which faults a run may have.
type Profile uint8

// The profiles. ProfileDrawn lets the seed choose.
const (
	ProfileDrawn Profile = iota
	ProfileChaos
	ProfileStable
	ProfileCalm
)

// String returns the profile's name.
func (p Profile) String() string { return [...]string{"drawn", "chaos", "stable", "calm"}[p] }

// Config changes what a seed draws: the zero Config runs the seed as it is. A limit can only lower what was drawn, so that
// a failure can be made smaller step by step. A flag forces its feature on, and takes no other feature away. Recovery, Power, Disks, Tier and Clocks
// need the profile chaos: they turn it on, unless Profile names another.
type Config struct {
	Profile Profile
	Ops     int      // at most so many operations; 0: as drawn
	Clients int      // at most so many clients
	Without FaultSet // faults that do not happen
	// Spans makes the keys of each group lie in several slots.
	Spans bool
	// Mixed makes transactions over several slots meet flushes, expiry, pages and weak writes.
	Mixed bool
	Trace io.Writer
	// Recovery makes primaries fail during writes.
	Recovery bool
	// Power makes all nodes lose power during transfers.
	Power bool
	// Disks fills several disks at once, and damages registers.
	Disks bool
	// Tier makes reads fail for a while, as in an outage of a storage tier.
	Tier bool
	// Clocks makes wall clocks wrong by seconds to days, and lets the nodes agree on the time.
	Clocks bool
	// Late lets nodes judge their peers late, at random.
	Late bool
	// Hiccups pauses nodes between two steps, for 30 to 400 ms.
	Hiccups bool
	// Feed turns the change feed on.
	Feed bool
	// Deferred lets overwrites leave their former rows unread.
	Deferred bool
}

// String is the config as the command's flags.
func (c Config) String() string {
	text := ""
	if c.Profile != ProfileDrawn {
		text += fmt.Sprintf(" -profile %v", c.Profile)
	}
	if c.Ops > 0 {
		text += fmt.Sprintf(" -ops %d", c.Ops)
	}
	if c.Clients > 0 {
		text += fmt.Sprintf(" -clients %d", c.Clients)
	}
	if c.Spans {
		text += " -spans"
	}
	if c.Mixed {
		text += " -mixed"
	}
	if c.Recovery {
		text += " -recovery"
	}
	if c.Disks {
		text += " -disks"
	}
	if c.Tier {
		text += " -tier"
	}
	if c.Clocks {
		text += " -clocks"
	}
	if c.Late {
		text += " -late"
	}
	if c.Hiccups {
		text += " -hiccups"
	}
	if c.Feed {
		text += " -feed"
	}
	if c.Deferred {
		text += " -deferred"
	}
	if c.Power {
		text += " -power"
	}
	if c.Without != 0 {
		text += fmt.Sprintf(" -without %v", c.Without)
	}
	return text
}

// Violation is the broken invariant that a run found.
type Violation struct {
	Invariant string // as in the package comment, or "panic"
	Detail    string
	History   []string // of the key, a line an operation
}

func (v *Violation) Error() string { return v.Invariant + ": " + v.Detail }

// Result is the outcome of a run.
type Result struct {
	Seed      uint64
	Violation *Violation // nil: all held
	Totals    Totals
	Trace     uint64 // hash of the trace
	Plan      string
}

// ParseProfile reads a profile's name.
func ParseProfile(name string) (Profile, error) {
	for p := ProfileDrawn; p <= ProfileCalm; p++ {
		if p.String() == name {
			return p, nil
		}
	}
	return 0, fmt.Errorf("no profile is called %q: drawn, chaos, stable, calm", name)
}
