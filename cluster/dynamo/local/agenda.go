package local

import (
	"slices"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/datatype/object"
)

// Agenda is what a partition has to do later: in further steps for the same input, and at the next tick.
type Agenda struct {
	Timer    timing.Time // when Tick is due, or earlier; 0: never
	Works    []Work      // what the last input brought for several operations
	workDone int32       // how many of works are done
	Stale    bool        // the reason for timer has probably gone
}

// A step stores one batch, and the rows of that batch are not in the Host's store until the driver has put them there. So no
// two operations may read and write rows in one step: the second would not see what the first put. What one input brings
// for several operations is done one after the other, each in a step of its own.

// WorkKind says what is to be done.
type WorkKind uint8

// The kinds of work, by their cause.
const (
	WorkOwnRows      WorkKind = iota + 1 // own rows have become durable: they count
	WorkDead                             // a node was found dead
	WorkOverdue                          // the answers of a node are overdue
	WorkTick                             // the time has come for something
	WorkReplay                           // hints may be delivered
	WorkSwitch                           // there is another ring
	WorkPermission                       // it is known who runs writes
	WorkUnasked                          // a node could not be asked for the permission
	WorkTransactions                     // transactions may go on
	WorkAudit                            // the range of an audit may go on
	WorkSettle                           // the register has no leader any more
	WorkDecide                           // a decisive vote has more entries
	WorkSyncs                            // the syncs of keys may go on
)

// maxIdleWork is for how much work an idle partition keeps room.
const maxIdleWork = 256

// Work is something to do for one operation.
type Work struct {
	Kind WorkKind
	Op   uint64
	Node object.NodeID
	// of own rows: what they count for
	Stored bool
}

// Add adds work behind all other work.
func (ag *Agenda) Add(w Work) { ag.Works = append(ag.Works, w) }

// First adds work that comes before all other work.
func (ag *Agenda) First(w Work) { ag.Works = slices.Insert(ag.Works, int(ag.workDone), w) }

// HasNext reports whether some work is not done yet.
func (ag *Agenda) HasNext() bool { return int(ag.workDone) < len(ag.Works) }

// Next takes the next work. REQUIRES: HasNext.
func (ag *Agenda) Next() Work {
	ag.workDone++
	return ag.Works[ag.workDone-1]
}

// Tidy empties the list if all its work is done.
func (ag *Agenda) Tidy() {
	if ag.HasNext() {
		return
	}
	ag.Works, ag.workDone = ag.Works[:0], 0
	if cap(ag.Works) > maxIdleWork {
		ag.Works = nil
	}
}

// Wake lets the next tick be at t at the latest. Invariant: timer is not later than anything that is due.
func (ag *Agenda) Wake(t timing.Time) {
	t = max(t, 1)
	if ag.Timer == 0 || t < ag.Timer {
		ag.Timer = t
	}
}
