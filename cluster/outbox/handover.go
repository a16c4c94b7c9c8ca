package outbox

import (
	"slices"

	"github.com/rondokv/rondo/datatype/object"
)

// Each owner delivers its own queue in order. When a partition changes its primary, the order of a key depends on two queues:
//
//	a  stores x=1 and its record, and pauses
//	b  takes over, stores x=2, and delivers that record
//	a  resumes, and delivers the record of x=1
//
// So b puts a barrier into its queue, before its record of x=2. A barrier awaits only earlier stamps, so owners cannot wait in a circle.
// See docs/design/feed.md#a-change-of-the-primary.

// maxBarriers limits Section.barriers. Further barriers are left out.
const maxBarriers = 1 << 14

// barrier holds up the own records from a stamp on, until another owner has delivered a record.
type barrier struct {
	from    object.HLC
	owner   object.NodeID
	awaited ID
	// blind says that this node may lack the owner's records. awaited is then no record, and stands for all records up to its stamp.
	blind bool
	// heard says that the owner has answered for a blind barrier. Its first answer can precede the writes that it completes when it resumes.
	heard bool
}

// Handover is the memory of one partition about the records of other owners. The partition's mutex guards it. Its zero value is ready.
type Handover struct {
	latest []barrier // for each other owner, the latest record that no barrier awaits yet; from is not set
}

// Stored notes that the partition has stored a record of another owner.
func (h *Handover) Stored(owner object.NodeID, id ID) {
	switch i := slices.IndexFunc(h.latest, func(b barrier) bool { return b.owner == owner }); {
	case i < 0:
		h.latest = append(h.latest, barrier{owner: owner, awaited: id})
	case h.latest[i].awaited.HLC < id.HLC:
		h.latest[i].awaited = id
	}
}

// Follow makes an own record of the partition wait for the earlier records of other owners. Call it before the record is stored.
func (h *Handover) Follow(feed *Section, own object.HLC) {
	earlier := func(b barrier) bool { return b.awaited.HLC < own }
	for _, b := range h.latest {
		if earlier(b) {
			b.from = own
			feed.addBarrier(b)
		}
	}
	h.latest = slices.DeleteFunc(h.latest, earlier)
}

// FollowSilent makes an own record wait for all earlier records of an owner that does not answer. That owner may have paused after it has
// sent a write to a third node only. Call it before the record is stored.
func (s *Section) FollowSilent(owner object.NodeID, own object.HLC) {
	s.addBarrier(barrier{from: own, owner: owner, awaited: ID{HLC: own - 1}, blind: true})
}

func (s *Section) addBarrier(b barrier) {
	s.mu.Lock()
	defer s.mu.Unlock()
	covers := func(earlier *barrier) bool { return earlier.blind && !earlier.heard && earlier.owner == b.owner }
	if len(s.barriers) < maxBarriers && !(b.blind && slices.ContainsFunc(s.barriers, covers)) {
		s.barriers = append(s.barriers, &b)
	}
}

// barriersUpTo returns the barriers that hold up a stamp. It drops the barriers that are too old, or whose spare record is gone.
func (s *Section) barriersUpTo(last object.HLC, tooOld func(from object.HLC) bool) (found []*barrier) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.barriers = slices.DeleteFunc(s.barriers, func(b *barrier) bool {
		return tooOld(b.from) || !b.blind && b.awaited.HLC < s.queueLocked(b.owner).all().first
	})
	for _, b := range s.barriers {
		if b.from <= last {
			found = append(found, b)
		}
	}
	return found
}

// lift drops the barriers that their owner has passed, and returns the first stamp that the other barriers hold up. states has the owner's
// answer for each barrier. It is nil if the owner is down, which lifts them all.
func (s *Section) lift(barriers []*barrier, states []byte) (held object.HLC) {
	s.mu.Lock()
	defer s.mu.Unlock()
	held = never
	lifted := make(map[*barrier]bool)
	for i, b := range barriers {
		if states == nil || states[i] == stateDelivered || b.heard && states[i] != statePending {
			lifted[b] = true
			continue
		}
		b.heard = b.blind
		held = min(held, b.from)
	}
	s.barriers = slices.DeleteFunc(s.barriers, func(b *barrier) bool { return lifted[b] })
	return held
}

// heldFrom returns the first stamp in a page of own records that must wait for another owner; never if there is none. A barrier ends after
// the relay's patience, so that an owner whose queue is stuck does not stall this queue too.
func (r *Relay) heldFrom(p *page) object.HLC {
	held := never
	if len(p.records) == 0 {
		return held
	}
	now := r.Host.Now()
	tooOld := func(from object.HLC) bool { return now.Sub(from) >= r.Limits.PatienceMillis }
	barriers := r.Section.barriersUpTo(p.records[len(p.records)-1].HLC, tooOld)
	for len(barriers) > 0 {
		owner := barriers[0].owner
		var asked []*barrier
		var ids []ID
		for _, b := range barriers {
			if b.owner == owner {
				asked = append(asked, b)
				ids = append(ids, b.awaited)
			}
		}
		states, _ := r.ask(owner, ids)
		held = min(held, r.Section.lift(asked, states))
		barriers = slices.DeleteFunc(barriers, func(b *barrier) bool { return b.owner == owner })
	}
	return held
}
