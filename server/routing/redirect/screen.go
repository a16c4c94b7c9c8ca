package redirect

import (
	"sync/atomic"
	"time"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/server/routing/topology"
)

const (
	// screenedKeys is how many keys in a row show that a connection follows a slot map. On three nodes, a third of a plain client's
	// keys are in spare slots, so about one such connection in 10^11 passes.
	screenedKeys = 64
	// listedFor is how long a client may take to use a listed key at the node that has listed it.
	listedFor = time.Minute
)

// screen finds out whether a connection is of a plain client, which belongs on the forwarding port. The evidence is a slot that no map
// gives to this node. A cluster client sends such a slot too when it cannot reach the primary, so only the first keys count.
type screen struct {
	since  uint64      // the version of the map at the first key; 0 before that key
	last   object.Slot // a run of commands on one slot counts as one key
	passed uint8       // keys that were served, up to screenedKeys
	caught bool        // the connection stays screened
}

// catches records a command that this node could serve, and reports whether to redirect it to its primary.
func (s *screen) catches(h *History, c Command, l library) bool {
	if s.passed == screenedKeys {
		return false
	}
	if s.since == 0 {
		s.since = h.Map.Version
	}
	sawLoss := !s.caught && s.since < h.lastLoss.version // phpredis never returns to a node that it has found dead
	if !h.strict || sawLoss || l.scatters {
		return false
	}
	nudgedHere := l.resends != noBatch && h.expectsNudged(c.Slot, c.Now)
	if h.unoffered(c.Slot, c.Now) && !c.AnyReplica && !nudgedHere {
		s.caught = true
		return true
	}
	if !s.caught && c.Slot != s.last {
		s.last = c.Slot
		s.passed++
	}
	return false
}

// isStrict reports whether the node screens its connections under a map. A node that lacks an eighth of the slots need not, because it
// redirects a plain client soon enough for lack of a replica.
func isStrict(t *topology.Topology) bool {
	lacking, spare := 0, false
	for p := range t.Partitions() {
		place := t.Place(object.Slot(p * object.SlotCount / t.Partitions()))
		spare = spare || place.Spare
		if !place.Local {
			lacking++
		}
	}
	return spare && lacking*8 < t.Partitions() && t.Healthy()
}

// offers records which slots clients may have been told to send to this node, since its process started. Any goroutine may use it.
type offers struct {
	slots       [object.SlotCount / 64]atomic.Uint64 // the node's slots in all maps that a client may have
	listedUntil atomic.Int64                         // a time.Duration; until then, all slots count as offered
}

// HandOut records that a client may have got a map.
func (h *History) HandOut(t *topology.Topology) {
	for _, run := range t.Members[t.SelfIndex].Slots {
		for first := run.First; first <= run.Last; first = (first | 63) + 1 {
			last := min(run.Last, first|63)
			h.offered.slots[first/64].Or(^uint64(0) >> (63 - (last - first)) << (first % 64))
		}
	}
}

// List records that this node has returned a key of a slot in a listing. Applications use such a key at the same node, on any connection.
func (h *History) List(slot object.Slot, now time.Duration) {
	if h.Map.Place(slot).Spare {
		h.offered.listedUntil.Store(int64(now + listedFor))
	}
}

// unoffered reports whether no map and no listing has sent a client to this node with a slot.
func (h *History) unoffered(slot object.Slot, now time.Duration) bool {
	if !h.Map.Place(slot).Spare || int64(now) < h.offered.listedUntil.Load() {
		return false
	}
	return h.offered.slots[slot/64].Load()&(1<<(slot%64)) == 0
}
