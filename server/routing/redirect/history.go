package redirect

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/server/routing/topology"
)

// change is when this node saw a new slot map. The zero value stands for the time before the first map.
type change struct {
	version uint64
	at      time.Duration
}

// within reports whether the change is younger than d.
func (c change) within(d, now time.Duration) bool { return c.version != 0 && now-c.at < d }

// loss is a primary that lost its last slot, because it died, stopped, fell sick or left.
type loss struct {
	id string
	change
}

// History is a slot map with the times of its changes. It is immutable, except for the record that offered points to.
type History struct {
	Map *topology.Topology
	// Datacenter is the history of Map.Datacenter, or nil.
	Datacenter *History

	promoted []change   // by member: when it got its first slot
	moved    []change   // by partition: when it got its primary
	former   [][]string // by partition: the ids of up to maxFormer earlier primaries, latest first
	missing  []loss     // the lost primaries that have not returned, oldest first
	lastLoss change     // also after that primary has returned
	started  change     // the first map
	lacking  bool       // some member has no slots
	roster   roster     // shared by the connections that open under this map
	strict   bool       // see isStrict
	offered  *offers    // shared by all histories of the node
}

// next returns the history that ends with t. h is nil for the first map.
func (h *History) next(t *topology.Topology, now time.Duration, offered *offers) *History {
	if t == nil {
		return nil
	}
	n := &History{Map: t, promoted: make([]change, len(t.Members)), moved: make([]change, t.Partitions())}
	n.former = make([][]string, t.Partitions())
	n.lacking, n.roster = len(t.Primaries()) < len(t.Members), rosterOf(t)
	n.strict, n.offered = isStrict(t), offered
	if len(t.Primaries()) > 1 { // another node may hand out the same map
		n.HandOut(t)
	}
	present := change{t.Version, now}
	if h == nil {
		n.Datacenter, n.started = h.next(t.Datacenter(), now, offered), present
		return n
	}
	n.Datacenter = h.Datacenter.next(t.Datacenter(), now, offered)
	n.lastLoss, n.started = h.lastLoss, h.started
	for i, m := range t.Members {
		n.promoted[i] = present
		if h.isPrimary(m.ID) {
			n.promoted[i] = h.promoted[h.index(m.ID)]
		}
	}
	for p := range n.moved {
		slot := object.Slot(p * object.SlotCount / len(n.moved))
		n.moved[p], n.former[p] = h.movedAt(slot), h.formerOf(slot)
		if old := h.primaryOf(slot); old != n.primaryOf(slot) {
			n.moved[p], n.former[p] = present, withLatest(old, n.former[p])
		}
	}
	n.missing = slices.DeleteFunc(slices.Clone(h.missing), func(l loss) bool { return n.isPrimary(l.id) || !l.within(lossWindow, now) })
	for _, m := range h.Map.Primaries() {
		if !n.isPrimary(m.ID) {
			n.missing, n.lastLoss = append(n.missing, loss{m.ID, present}), present
		}
	}
	return n
}

// maxFormer is how many earlier primaries of a partition a client's map may still name.
const maxFormer = 4

// withLatest returns a new list of former primaries that starts with id.
func withLatest(id string, former []string) []string {
	older := slices.DeleteFunc(slices.Clone(former), func(other string) bool { return other == id })
	return slices.Insert(older[:min(len(older), maxFormer-1)], 0, id)
}

// For returns the history of the map that a client sees. local says that the client stays in this datacenter.
func (h *History) For(local bool) *History {
	if local && h.Datacenter != nil {
		return h.Datacenter
	}
	return h
}

// PrimaryIfNoReplica returns the index of a slot's primary if this node does not have the slot, and otherwise -1.
func (h *History) PrimaryIfNoReplica(slot object.Slot) int32 {
	if p := h.Map.Place(slot); !p.Local && p.Primary != h.Map.SelfIndex {
		return p.Primary
	}
	return -1
}

// PromotedWithin reports whether a primary got its first slot less than d ago.
func (h *History) PromotedWithin(member int, d, now time.Duration) bool {
	return h.promoted[member].within(d, now)
}

// PrimarySince reports whether a member has had slots in all maps from a version on.
func (h *History) PrimarySince(member int, version uint64) bool {
	return len(h.Map.Members[member].Slots) > 0 && h.promoted[member].version <= version
}

// index returns the index of a member, or -1.
func (h *History) index(id string) int32 {
	return int32(slices.IndexFunc(h.Map.Members, func(m topology.Member) bool { return m.ID == id }))
}

func (h *History) isPrimary(id string) bool {
	m := h.Map.Member(id)
	return m != nil && len(m.Slots) > 0
}

func (h *History) primaryOf(slot object.Slot) string {
	return h.Map.Members[h.Map.Place(slot).Primary].ID
}

func (h *History) movedAt(slot object.Slot) change {
	return h.moved[int(slot)*len(h.moved)/object.SlotCount]
}

func (h *History) formerOf(slot object.Slot) []string {
	return h.former[int(slot)*len(h.former)/object.SlotCount]
}

// latestMissing returns when the map last lost a primary that is still missing.
func (h *History) latestMissing() change {
	if len(h.missing) == 0 {
		return change{}
	}
	return h.missing[len(h.missing)-1].change
}

// expectsNudged reports whether the slot's primary may be sending nudged commands to its replicas.
func (h *History) expectsNudged(slot object.Slot, now time.Duration) bool {
	if h.lastLoss.version == 0 { // a primary may have been lost before this node started
		return h.lacking && h.started.within(lossWindow+lossMargin, now)
	}
	return h.lastLoss.within(lossWindow+lossMargin, now) && h.movedAt(slot).version < h.lastLoss.version
}

// Recorder keeps the history of a node's slot map. Its zero value is ready, and any goroutine may use it.
type Recorder struct {
	mu      sync.Mutex // held while latest is replaced
	latest  atomic.Pointer[History]
	offered offers
}

// Observe records t unless a later map is known, and returns the latest history.
func (r *Recorder) Observe(t *topology.Topology, now time.Duration) *History {
	if h := r.latest.Load(); h != nil && h.Map == t {
		return h
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	h := r.latest.Load()
	if h == nil || h.Map != t && h.Map.Version <= t.Version {
		h = h.next(t, now, &r.offered)
		r.latest.Store(h)
	}
	return h
}
