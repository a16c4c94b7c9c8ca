package redirect

import (
	"slices"
	"time"

	"github.com/rondokv/rondo/datatype/object"
)

const (
	// lossWindow is how long primaries nudge after a loss. By then, go-redis has reloaded its map by itself.
	lossWindow = time.Minute
	// lossMargin covers the fence of the last such nudge, and nodes that see a loss at different times.
	lossMargin = 15 * time.Second
	// strayEvery is the time between two nudges of a replica. Some clients reload their map only at the tenth MOVED.
	strayEvery = 2 * time.Second
	// idleAfter is the gap between two batches after which no slot counts as busy.
	idleAfter = 100 * time.Millisecond
)

// nudger chooses the commands of one connection that get MOVED although this node could serve them.
type nudger struct {
	library library
	known   uint64 // the version of the map that the client is assumed to have
	stray   change // the first command for another primary's slot, or the last nudge of such a command
	busy    recentSlots
}

// asPrimary reports whether to nudge a command on one of this node's own slots to the replica target.
func (n *nudger) asPrimary(h *History, c Command, target int32) bool {
	lost := h.latestMissing()
	if lost.version <= n.known || !lost.within(lossWindow, c.Now) {
		return false
	}
	if moved := h.movedAt(c.Slot); moved.version >= lost.version { // only a newer map sends this slot here
		n.known = moved.version
		return false
	}
	if target < 0 || len(h.Map.Members[target].Slots) == 0 || n.library.shares && n.busy.has(c.Slot) || !n.library.follows(h, c, target) {
		return false
	}
	if n.library.soleServer(h, c.Slot, c.Now) >= 0 { // the target would refuse the command
		return false
	}
	n.known = h.Map.Version
	return true
}

// asReplica reports whether to nudge a command to its primary.
func (n *nudger) asReplica(h *History, c Command, primary int32) bool {
	if h.expectsNudged(c.Slot, c.Now) {
		return false
	}
	if lost := h.latestMissing(); n.library.scatters && lost.version != 0 && h.movedAt(c.Slot).version == lost.version {
		return n.library.follows(h, c, primary)
	}
	if n.stray.version != h.Map.Version {
		n.stray = change{h.Map.Version, c.Now}
	}
	if n.stray.within(strayEvery, c.Now) || !n.library.follows(h, c, primary) {
		return false
	}
	if !n.library.scatters {
		n.stray.at = c.Now
	}
	return true
}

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
