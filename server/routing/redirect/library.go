package redirect

import (
	"strings"
	"time"

	"github.com/rondokv/rondo/datatype/object"
)

// library says which nudges are harmless for a client library. The zero value is for an unknown library, which gets none.
type library struct {
	// resends is the kind of batch in which the library sends a command again after a MOVED.
	resends batchKind
	// shares: all callers use one connection. When its map changes, the library can reorder the commands on a busy slot.
	shares bool
	// redial is how long a node must have been a primary before the library can be sent there.
	redial time.Duration
	// scatters: a MOVED in a pipeline corrects only one slot of the library's map. While a slot names an unreachable node, the library
	// sends each command on it to a random node, which reorders them.
	scatters bool
	// refusable: at a MOVED without an address, the library fails a command of a pipeline. For a single command, it reloads its map
	// and tries again.
	refusable bool
	// splitsTransactions: the library handles a MOVED for each part of a transaction by itself. It would fail the commands of a transaction
	// that it then commits, or watch keys at another node.
	splitsTransactions bool
	// jedis: see springOnJedis.
	jedis bool
}

type batchKind uint8

const (
	noBatch batchKind = iota
	oneCommand
	oneSlot
	anyBatch
)

// springOnJedis is a connection of Jedis that has sent CLUSTER NODES. Jedis itself never does, and is never nudged: a pipeline fails at a
// MOVED, and a pipeline of one command looks like a single command. Spring Data Redis has no cluster pipelines on Jedis.
var springOnJedis = library{resends: oneCommand, jedis: true}

// libraryNamed returns the library with a name from CLIENT SETINFO LIB-NAME.
// Add only libraries that were run through the faults of the suite "failover".
func libraryNamed(name string) library {
	name, _, _ = strings.Cut(name, "(") // a framework's name may follow
	switch {
	case name == "go-redis", name == "redis-py":
		return library{resends: anyBatch}
	case name == "rueidis", name == "node-redis":
		return library{resends: anyBatch, shares: true}
	case name == "ioredis": // it resends only whole pipelines
		return library{resends: oneSlot, shares: true}
	case strings.HasPrefix(name, "Glide"):
		return library{resends: anyBatch, shares: true, redial: 6 * time.Second, scatters: true, refusable: true}
	case strings.HasPrefix(name, "SE.Redis"):
		return library{resends: anyBatch, shares: true, redial: 20 * time.Second, scatters: true, splitsTransactions: true}
	}
	return library{jedis: name == "jedis"}
}

// soleServer returns the member that runs the commands on a slot that the library may be scattering, and otherwise -1.
// The library's map names the slot's primary or a former primary, so it scatters only if it lacks a connection to one of them.
func (l library) soleServer(h *History, slot object.Slot, now time.Duration) int32 {
	if !l.refusable {
		return -1
	}
	primary := h.Map.Place(slot).Primary
	for i, id := range h.formerOf(slot) {
		former := h.index(id)
		if !l.connected(h, former, now) {
			return primary
		}
		if i == 0 && !l.connected(h, primary, now) {
			return former
		}
	}
	return -1
}

// connected reports whether a member has been a primary for so long that the library has dialled it. The member may be -1.
func (l library) connected(h *History, member int32, now time.Duration) bool {
	return member >= 0 && len(h.Map.Members[member].Slots) > 0 && !h.promoted[member].within(l.redial, now)
}

// follows reports whether the library would resend a command after a MOVED to a member.
func (l library) follows(h *History, c Command, member int32) bool {
	if h.promoted[member].within(l.redial, c.Now) {
		return false
	}
	switch l.resends {
	case oneCommand:
		return c.Batch.Len() == 1 && c.Batch.OneSlot()
	case oneSlot:
		return c.Batch.OneSlot()
	default:
		return l.resends == anyBatch
	}
}
