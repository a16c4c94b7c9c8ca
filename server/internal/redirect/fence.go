package redirect

import (
	"time"

	"github.com/rondokv/rondo/engine/object"
)

const (
	// fenceQuiet is how long a client must leave the slots of a fence alone before the fence ends.
	fenceQuiet = 2 * time.Second
	// fenceHalfLife halves that time while the client goes on using the slots, because its map may rightly name this node.
	fenceHalfLife = 500 * time.Millisecond
	// fenceAfterLoss is how long a fence outlasts a later loss. The target may now nudge the same slots back to this node.
	fenceAfterLoss = 100 * time.Millisecond
)

// fence is a set of slots that a connection was redirected for. Later commands on these slots follow to the same node, because the
// client may have sent them before it read the MOVED.
type fence struct {
	fenceKey
	slots    [object.SlotCount / 64]uint64
	raised   time.Duration // when a slot was last added
	answered time.Duration // when the last MOVED was sent
	used     bool          // the present pipeline has a MOVED
	attempt  Attempt       // for toReplica: the nudged command, or the first one after the latest map
}

// fenceKey is what the slots of one fence have in common.
type fenceKey struct {
	target  string // the member's id
	version uint64 // of the slot map
	kind    fenceKind
}

type fenceKind uint8

const (
	toPrimary   fenceKind = iota
	toReplica             // the primary has nudged its own slot
	forPipeline           // the other slots of a redirected command on several slots
)

func (f *fence) add(slot object.Slot, now time.Duration) {
	f.slots[slot/64] |= 1 << (slot % 64)
	f.raised, f.used = now, true
}

func (f *fence) has(slot object.Slot) bool { return f.slots[slot/64]&(1<<(slot%64)) != 0 }

// bounced records the first command of a pipeline on a nudged slot, and reports whether it is the redirected command again.
// node-redis ignores the address in a MOVED. It fetches the map on another connection, and resends the command to the primary.
func (f *fence) bounced(a Attempt) bool {
	last := f.attempt
	if a.MapsSent == last.MapsSent {
		return false
	}
	f.attempt = a
	return a.Checksum == last.Checksum
}

// expired reports whether the client has had enough time to resend its redirected commands.
func (f *fence) expired(h *History, now time.Duration) bool {
	quiet := fenceQuiet >> max((f.answered-f.raised)/fenceHalfLife, 0)
	outdated := f.version < h.lastLoss.version && !h.lastLoss.within(fenceAfterLoss, now)
	return f.kind == forPipeline || outdated || now-f.answered > quiet
}
