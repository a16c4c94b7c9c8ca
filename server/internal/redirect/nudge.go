package redirect

import (
	"slices"
	"time"

	"github.com/rondokv/rondo/engine/object"
)

const (
	// lossWindow is how long primaries nudge after a loss. By then, go-redis has reloaded its map by itself.
	lossWindow = time.Minute
	// lossMargin covers the fence of the last such nudge, and nodes that see a loss at different times.
	lossMargin = 15 * time.Second
	// discovery is how long clients get to find a new primary by themselves. Redisson looks every 5 seconds.
	discovery = 6 * time.Second
	// strayEvery is the time between two nudges of a replica. Some clients reload their map only at the tenth MOVED.
	strayEvery = 2 * time.Second
	// mixedDelay is how long a nudge waits for a batch with only one slot.
	mixedDelay = 5 * time.Second
	// idleAfter is the gap between two batches after which no slot counts as busy.
	idleAfter = 100 * time.Millisecond
)

// nudger chooses the commands of one connection that get MOVED although this node could serve them.
type nudger struct {
	// tolerant: the library dials any address, resends any part of a pipeline, and has one pipeline at a time on a connection.
	tolerant bool
	// scatters: a MOVED in a pipeline corrects only one slot of the library's map. While a slot names an unreachable node, the library
	// sends each command on it to a random node, which reorders them.
	scatters bool
	known    uint64 // the version of the map that the client is assumed to have
	unaware  change // the first command after the latest loss
	stray    change // the first command for another primary's slot, or the last nudge of such a command
	busy     recentSlots
}

// asPrimary reports whether to nudge a command on one of this node's own slots to the replica target.
func (n *nudger) asPrimary(h *History, c Command, target int32, r roster) bool {
	lost := h.latestMissing()
	if lost.version <= n.known || !lost.within(lossWindow, c.Now) {
		return false
	}
	moved := h.movedAt(c.Slot)
	if moved.version >= lost.version { // only a newer map sends this slot here
		n.known = moved.version
		return false
	}
	if n.unaware.version != lost.version {
		n.unaware = change{lost.version, c.Now}
	}
	if target < 0 || len(h.Map.Members[target].Slots) == 0 || !r.allows(h, target) {
		return false
	}
	harmless := n.tolerant || !n.busy.has(c.Slot) && n.knows(moved, c.Now) && n.knows(h.promoted[target], c.Now) && c.suits(n.unaware)
	if harmless {
		n.known = h.Map.Version
	}
	return harmless
}

// asReplica reports whether to nudge a command to its primary.
func (n *nudger) asReplica(h *History, c Command, primary int32) bool {
	if h.expectsNudged(c.Slot, c.Now) {
		return false
	}
	if lost := h.latestMissing(); n.scatters && lost.version != 0 && h.movedAt(c.Slot).version == lost.version {
		return true
	}
	if n.stray.version != h.Map.Version {
		n.stray = change{h.Map.Version, c.Now}
	}
	if n.stray.within(strayEvery, c.Now) {
		return false
	}
	if n.scatters { // it fails a command whose target it has not reconnected to
		return !h.promoted[primary].within(discovery, c.Now)
	}
	harmless := n.tolerant || !h.promoted[primary].within(discovery, c.Now) && c.suits(n.stray)
	if harmless {
		n.stray.at = c.Now
	}
	return harmless
}

// knows reports whether the client's map can be assumed to show a change.
func (n *nudger) knows(c change, now time.Duration) bool {
	return c.version <= n.known || !c.within(discovery, now)
}

// suits reports whether a nudge that has been due since a time may take this command. ioredis resends only whole pipelines.
func (c Command) suits(due change) bool { return !due.within(mixedDelay, c.Now) || c.Batch.OneSlot() }

// recentSlots are the slots of a connection's last commands.
type recentSlots struct {
	slots [32]object.Slot
	count uint64
}

func (r *recentSlots) add(slot object.Slot) {
	r.slots[r.count%uint64(len(r.slots))] = slot
	r.count++
}

func (r *recentSlots) has(slot object.Slot) bool {
	return slices.Contains(r.slots[:min(r.count, uint64(len(r.slots)))], slot)
}
