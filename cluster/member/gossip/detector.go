package gossip

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/rondokv/rondo/cluster/sickness"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/internal/backoff"
)

const (
	// maxMembers bounds the table, the dead included. Rings are of hundreds of nodes.
	maxMembers = 1024
	// forgetAfter is how long a dead or departed member stays in the view and is looked for.
	forgetAfter = 72 * time.Hour
	// maxMisses is how many unanswered packets in a row make a member Silent.
	maxMisses = 3
	// burst is the span in which the failure of most other members is taken for a fault of this node.
	burst = 10 * time.Second
	// stale is how long after a member's return the lists of other nodes may still name it: they travel once a second.
	stale = 3 * time.Second
	// objectFor is how long a member with a working link has to object to memberlist's verdict of death. joinLoop asks it several times meanwhile.
	objectFor = 10 * time.Second
)

type linkState uint8

const (
	linkUnknown linkState = iota
	linkUp
	linkDown
)

// entry is one member other than this node.
type entry struct {
	id   object.NodeID
	told announcement
	meta string // the bytes of told
	addr string // of its gossip, ip:port

	swim    bool      // memberlist has it up
	spared  bool      // memberlist has found it dead, but swim stays set: see table.spares
	accused time.Time // when spared was set
	since   time.Time // of swim's last change
	proven  bool      // it has answered since it came up
	misses  int       // packets in a row that it did not answer
	heard   time.Time
	rtt     time.Duration
	link    linkState
	met     object.Incarnation // the latest life that the link has met
	linked  bool               // the link to its present life has been up
	nextAsk time.Time          // it is not pinged before this time

	up     bool      // State would be Alive without hold-down
	upped  time.Time // when up was last set
	falls  []time.Time
	held   time.Time
	state  State
	doubt  Doubt
	ups    uint32
	asking bool // a ping is under way

	shown *Member // as the last view has it; nil if told or addr has changed since
}

// table is what this node knows of the other members. It has no lock, clock or I/O: every method is given the time. Results do
// not depend on map order.
type table struct {
	self     object.NodeID
	lineage  uint64 // this node's
	dc       string // likewise
	hold     HoldDown
	busy     func(object.NodeID) bool // see Gossip.SpareBusy; may be nil
	entries  map[object.NodeID]*entry
	sorted   []*entry               // the same entries, by id
	cutOff   map[object.NodeID]bool // see Member.CutOff. The map is replaced, never changed
	owners   []object.NodeID        // ascending; see Gossip.SetOwners
	needsAll bool                   // a majority needs every replica of a partition, so no member is held down
	changed  bool                   // since the last judge, in more than load and times
}

func newTable(self object.NodeID, hold HoldDown) *table {
	return &table{self: self, hold: hold, entries: map[object.NodeID]*entry{}}
}

func (t *table) add(e *entry) {
	t.entries[e.id], t.sorted = e, slices.Insert(t.sorted, t.position(e.id), e)
}

// position returns the index in sorted at which an id is, or would be.
func (t *table) position(id object.NodeID) int {
	i, _ := slices.BinarySearchFunc(t.sorted, id, func(e *entry, id object.NodeID) int { return cmp.Compare(e.id, id) })
	return i
}

// admits reports whether memberlist may take what it heard about a member. While the member is up, an older incarnation is a late
// message or a second holder of the id, and is refused. Once it is dead, an older incarnation may be the rightful holder. So may the
// life that has the link.
func (t *table) admits(id object.NodeID, a *announcement) bool {
	if e := t.entries[id]; e != nil {
		return !e.swim || a.incarnation >= e.told.incarnation || a.incarnation == e.met
	}
	return len(t.entries) < maxMembers || t.oldestGone() != nil
}

// rose records that memberlist has a member up, or heard something new of one that was. Like the methods below, it reports
// whether judge has anything to do.
func (t *table) rose(now time.Time, id object.NodeID, a announcement, addr string) bool {
	e := t.entries[id]
	if e == nil {
		if len(t.entries) >= maxMembers {
			gone := t.oldestGone()
			if gone == nil {
				return false
			}
			t.forget(gone.id)
		}
		e = &entry{id: id, since: now}
		t.add(e)
	}
	restarted := a.incarnation != e.told.incarnation
	a.leaving = a.leaving || !restarted && e.told.leaving // a late message does not undo a goodbye
	// The link may have met the new life long before memberlist reports it. That restart is over, and must not count twice.
	known := e.link == linkUp && e.met == a.incarnation
	if restarted && !known || !e.swim {
		if e.up {
			t.fell(now, e)
		}
		e.proven, e.misses, e.nextAsk, e.since = false, 0, time.Time{}, now
		e.linked = known || e.linked && !restarted
		if restarted || e.link == linkUp {
			e.link = linkUnknown // a link that is down stays so within a life until it is reported up
		}
	}
	t.changed = t.changed || !e.told.sameButLoad(&a) || e.addr != addr
	e.swim, e.spared, e.told, e.addr, e.shown = true, false, a, addr, nil
	return true
}

// parting records the goodbye of one life of a member.
func (t *table) parting(id object.NodeID, inc object.Incarnation) bool {
	e := t.entries[id]
	if e == nil || e.told.incarnation != inc || e.told.leaving {
		return false
	}
	e.told.leaving, t.changed = true, true
	return true
}

// sank records that memberlist found a member dead, or heard it leave.
func (t *table) sank(now time.Time, id object.NodeID) bool {
	e := t.entries[id]
	if e == nil || !e.swim {
		return false
	}
	e.swim, e.spared, e.since = false, false, now
	return true
}

// unanswered records that memberlist has found a member dead, or heard it leave.
func (t *table) unanswered(now time.Time, id object.NodeID) bool {
	e := t.entries[id]
	if e == nil || !e.swim {
		return false
	}
	e.spared, e.accused, t.changed = true, now, true // the change wakes joinLoop
	return true
}

// spares reports whether the verdict of death is put off, because the member's link works. memberlist takes that verdict from any node, and
// a node behind a bad link has not heard the member object. Its probes also have fixed timeouts, which a busy node misses.
func (t *table) spares(now time.Time, e *entry) bool {
	return e.link == linkUp && !e.told.leaving && (now.Sub(e.accused) < objectFor || t.busy != nil && t.busy(e.id))
}

// answered records that this life of a member answered a packet of this node.
func (t *table) answered(now time.Time, id object.NodeID, inc object.Incarnation, rtt time.Duration) bool {
	e := t.entries[id]
	if e == nil || !e.swim || e.told.incarnation != inc {
		return false
	}
	news := !e.proven || e.misses > 0
	e.proven, e.misses, e.heard, e.rtt = true, 0, now, rtt
	return news
}

// missed records that it did not answer one.
func (t *table) missed(id object.NodeID, inc object.Incarnation) bool {
	e := t.entries[id]
	if e == nil || e.told.incarnation != inc {
		return false
	}
	e.misses = min(e.misses+1, maxMisses)
	return true
}

// reported records what the link to a member says. A link that is up counts as an answer.
func (t *table) reported(now time.Time, id object.NodeID, up bool) bool {
	e := t.entries[id]
	if e == nil {
		return false
	}
	if !up {
		news := e.link != linkDown
		e.link = linkDown
		return news
	}
	news := e.link != linkUp || e.misses > 0
	e.link, e.proven, e.misses, e.heard = linkUp, true, 0, now
	e.noteLink()
	return news
}

// linkMet records the life at the other end of the link to a member.
func (t *table) linkMet(id object.NodeID, inc object.Incarnation) {
	if e := t.entries[id]; e != nil {
		e.met = inc
		e.noteLink()
	}
}

// noteLink sets linked. The link to an earlier life can seem up until it times out, and does not count.
func (e *entry) noteLink() {
	e.linked = e.linked || e.link == linkUp && (e.met == 0 || e.met >= e.told.incarnation)
}

// judge decides the state of every member, and reports whether anything has changed since its last call, load and times aside.
// REQUIRES: a call after every other method that changes the table.
func (t *table) judge(now time.Time) bool {
	for _, e := range t.sorted {
		if e.spared && !t.spares(now, e) {
			t.sank(now, e.id)
		}
	}
	unheard, cutOff := t.count()
	t.cutOff, t.changed = cutOff, t.changed || !maps.Equal(cutOff, t.cutOff)
	failed := false
	for _, e := range t.sorted {
		state, doubt := e.verdict(t.foreign(e), unheard[e.id])
		switch {
		case !e.up && state == Alive:
			e.upped = now
		case e.up && doubt == Unheard && now.Sub(e.upped) < stale:
			// Others tell late of the failure that it has returned from.
		case doubt == LinkDown && !e.linked:
			// A starting node answers gossip before it accepts links. It has not been used yet, so it has not failed.
		case e.up && state != Alive && state != Left:
			t.fell(now, e)
		}
		e.up, e.held = state == Alive, time.Time{}
		failed = failed || len(e.falls) > 0
	}
	if failed {
		t.blameSelf(now, 1, func(*entry) bool { return true })
		t.blameSelf(now, 2, t.neighbour) // an only neighbour may well be at fault itself
		t.holdDown()
	}
	for _, e := range t.sorted {
		state, doubt := e.verdict(t.foreign(e), unheard[e.id])
		if failed && state == Alive && now.Before(e.held) {
			state, doubt = Suspect, Flapping
		}
		if state == Alive && e.state != Alive {
			e.ups++
		}
		t.changed = t.changed || state != e.state || doubt != e.doubt
		e.state, e.doubt = state, doubt
	}
	changed := t.changed
	t.changed = false
	return changed
}

// holdDown sets until when members are not used. Two members that are not used can be the majority of a partition. So only the member with the
// longest hold-down is held, and only while all other owners are up and linked. Gossip hears of a restarted member before it can be used.
func (t *table) holdDown() {
	var worst *entry
	var until time.Time
	var away []*entry
	for _, e := range t.sorted {
		if e.told.Sickness == sickness.CatchingUp {
			e.falls = nil // its sickness explains them, and has its own wait against flapping
		}
		if !t.owns(e) {
			continue
		}
		if !e.up || e.link != linkUp || e.told.Sickness.Impaired() { // also after a goodbye, since a stopped node still owns its partitions
			away = append(away, e)
		}
		if u := t.hold.Until(e.falls); u.After(until) || !u.IsZero() && u.Equal(until) && e.id < worst.id {
			worst, until = e, u
		}
	}
	if worst != nil && !t.needsAll && (len(away) == 0 || len(away) == 1 && away[0] == worst) {
		worst.held = until
	}
}

// owns reports whether a member is in the ring. A node that has left, was removed or waits for admission is not.
func (t *table) owns(e *entry) bool {
	_, found := slices.BinarySearch(t.owners, e.id)
	return found || t.owners == nil
}

// foreign says whether a member is of another lineage.
func (t *table) foreign(e *entry) bool {
	return t.lineage != 0 && e.told.Lineage != 0 && e.told.Lineage != t.lineage
}

// verdict is a member's state before hold-down.
func (e *entry) verdict(foreign, unheard bool) (State, Doubt) {
	switch {
	case e.told.leaving:
		return Left, NoDoubt
	case !e.swim:
		return Dead, NoDoubt
	case foreign:
		return Suspect, Foreign
	case e.link == linkDown:
		return Suspect, LinkDown
	case !e.proven:
		return Suspect, Unproven
	case e.misses >= maxMisses && e.link != linkUp:
		return Suspect, Silent
	case unheard:
		return Suspect, Unheard
	}
	return Alive, NoDoubt
}

// fell records the failure of a member that was up. If it comes up again within the same life, listeners see a new Up.
func (t *table) fell(now time.Time, e *entry) {
	t.changed = true
	e.up, e.state, e.doubt = false, Suspect, Unproven
	if len(e.falls) == maxFalls {
		e.falls = e.falls[1:]
	}
	e.falls = append(slices.Clip(e.falls), now)
}

// blameSelf removes the failures of a moment in which more than half of a group of the others failed: this node was paused or cut off, and
// holding the others down would make it worse. It needs at least so many failures.
func (t *table) blameSelf(now time.Time, least int, in func(*entry) bool) {
	recent := func(at time.Time) bool { return now.Sub(at) < burst }
	up, fell := 0, 0
	for _, e := range t.sorted {
		switch {
		case !t.owns(e), !in(e):
		case !e.up && len(e.falls) > 0 && recent(e.falls[len(e.falls)-1]):
			fell++
		case e.up:
			up++
		}
	}
	if fell <= up || fell < least {
		return
	}
	for _, e := range t.sorted {
		if in(e) {
			e.falls = slices.DeleteFunc(slices.Clone(e.falls), recent)
		}
	}
}

// view is what the table says, with this node itself as me.
func (t *table) view(now time.Time, me Member) View {
	members := make([]*Member, len(t.sorted), len(t.sorted)+1)
	for i, e := range t.sorted {
		members[i] = t.show(now, e)
	}
	return View{members: slices.Insert(members, t.position(me.ID), &me)}
}

// show returns an entry as a member of a view. Views share a member until it changes.
func (t *table) show(now time.Time, e *entry) *Member {
	flaps, held, cutOff := 0, time.Time{}, t.cutOff[e.id]
	if n := len(e.falls); n > 0 && now.Sub(e.falls[n-1]) < t.hold.Window {
		flaps = t.hold.Count(e.falls)
	}
	if now.Before(e.held) {
		held = e.held
	}
	m := e.shown
	if m == nil || m.State != e.state || m.Doubt != e.doubt || m.Ups != e.ups || m.CutOff != cutOff ||
		!m.LastHeard.Equal(e.heard) || m.RTT != e.rtt || m.Flaps != flaps || !m.HeldUntil.Equal(held) {
		e.shown = &Member{
			ID: e.id, Incarnation: e.told.incarnation, State: e.state, Doubt: e.doubt, Meta: e.told.Meta, Gossip: e.addr,
			LastHeard: e.heard, RTT: e.rtt, Ups: e.ups, CutOff: cutOff, Flaps: flaps, HeldUntil: held,
		}
	}
	return e.shown
}

// oldestGone is the member that has been dead or departed for the longest, the lowest id of several.
func (t *table) oldestGone() *entry {
	var found *entry
	for _, e := range t.sorted {
		if e.swim {
			continue
		}
		if found == nil || e.since.Before(found.since) || e.since.Equal(found.since) && e.id < found.id {
			found = e
		}
	}
	return found
}

// tidy forgets members that have been away for too long.
func (t *table) tidy(now time.Time) {
	for i := len(t.sorted) - 1; i >= 0; i-- {
		if e := t.sorted[i]; !e.swim && now.Sub(e.since) >= forgetAfter {
			t.forget(e.id)
		}
	}
}

func (t *table) forget(id object.NodeID) {
	if e := t.entries[id]; e != nil && !e.swim {
		i := t.position(id)
		delete(t.entries, id)
		t.sorted, t.changed = slices.Delete(t.sorted, i, i+1), true
	}
}

// others is the number of members that memberlist has up and that stay.
func (t *table) others() int {
	n := 0
	for _, e := range t.sorted {
		if e.swim && !e.told.leaving {
			n++
		}
	}
	return n
}

// vote is the list of members that one node cannot talk to, of those that memberlist has up.
type vote struct {
	by      object.NodeID
	unheard []object.NodeID
}

// unheardBy returns the members that a majority of the others cannot talk to; one vote never suffices. A node that lists more
// than half of the others is itself broken, and its list is not counted.
//
// This makes nodes agree on liveness when links are broken. Suppose one node of five hears x and three do not. Without the vote
// the one would go on taking x for the primary of its partitions, and writes that it forwards to x would wait for acks in vain.
func unheardBy(votes []vote) map[object.NodeID]bool {
	count := map[object.NodeID]int{}
	for _, v := range votes {
		if 2*len(v.unheard) > len(votes)-1 {
			continue
		}
		for _, id := range v.unheard {
			if id != v.by {
				count[id]++
			}
		}
	}
	found := map[object.NodeID]bool{}
	for id, n := range count {
		voters := len(votes)
		if 2*n < voters {
			continue // which spares the search below
		}
		if slices.ContainsFunc(votes, func(v vote) bool { return v.by == id }) {
			voters-- // no node votes about itself
		}
		if n >= 2 && 2*n > voters {
			found[id] = true
		}
	}
	return found
}

// complaints is this node's own vote. It is bounded: if there are more members, its neighbours and then the lowest ids.
func (t *table) complaints() []object.NodeID {
	var near, far []object.NodeID
	for _, e := range t.sorted {
		switch {
		case !t.votes(e), e.link != linkDown && (e.misses < maxMisses || e.link == linkUp):
		case t.neighbour(e):
			near = append(near, e.id)
		default:
			far = append(far, e.id)
		}
	}
	ids := slices.Concat(near, far)
	ids = ids[:min(len(ids), maxUnheard)]
	slices.Sort(ids) // as the meta bytes require
	return ids
}

// votes reports whether a member takes part in votes. Foreign nodes have no vote here.
func (t *table) votes(e *entry) bool { return e.swim && !e.told.leaving && !t.foreign(e) }

// near reports whether a node is this node or a neighbour: a member of the same datacenter.
func (t *table) near(id object.NodeID) bool {
	e := t.entries[id]
	return id == t.self || e != nil && t.neighbour(e)
}

func (t *table) neighbour(e *entry) bool { return e.told.DC == t.dc }

// count returns the results of the votes. Only the votes of this datacenter can make a neighbour unheard. A neighbour that loses the vote
// of the whole cluster is only cut off, since the local levels can still use it.
func (t *table) count() (unheard, cutOff map[object.NodeID]bool) {
	if !slices.ContainsFunc(t.sorted, func(e *entry) bool { return len(e.told.unheard) > 0 && t.votes(e) }) {
		return nil, nil // this node's own vote never suffices
	}
	all := append(make([]vote, 0, len(t.entries)+1), vote{t.self, t.complaints()})
	for _, e := range t.sorted {
		if t.votes(e) {
			all = append(all, vote{e.id, e.told.unheard})
		}
	}
	far := func(id object.NodeID) bool { return !t.near(id) }
	local := make([]vote, 0, len(all))
	for _, v := range all {
		if t.near(v.by) {
			local = append(local, vote{v.by, slices.DeleteFunc(slices.Clone(v.unheard), far)})
		}
	}
	unheard, cutOff = unheardBy(local), unheardBy(all)
	for id := range cutOff {
		if unheard[id] || far(id) {
			unheard[id] = true
			delete(cutOff, id)
		}
	}
	return unheard, cutOff
}

// HoldDown says when and for how long a member that keeps failing is not used although it is up. Every failure and return moves
// primaries and makes clients fetch their maps again. So a member that comes and goes does more harm than one that is away.
type HoldDown struct {
	Falls  int           // this many failures within Window begin the hold-down; 0 switches it off
	Window time.Duration // counted back from the latest failure
	First  time.Duration // the first span, doubled by every further failure within Window
	Max    time.Duration // the longest
}

// DefaultHoldDown holds a member down from the third failure within 5 minutes on: for 10 s from that failure, then 20, 40, 80 and
// at most 120 s.
func DefaultHoldDown() HoldDown {
	return HoldDown{Falls: 3, Window: 5 * time.Minute, First: 10 * time.Second, Max: 2 * time.Minute}
}

// maxFalls bounds how many failures of a member are remembered. More would not lengthen its hold-down with any sensible setting.
const maxFalls = 16

// Count returns the number of failures within the window that ends with the latest. Falls ascend.
func (h HoldDown) Count(falls []time.Time) int {
	n := 0
	for i := len(falls) - 1; i >= 0 && falls[len(falls)-1].Sub(falls[i]) < h.Window; i-- {
		n++
	}
	return n
}

// Until returns when a member with these failures may be used again, the zero time if it is not held down. The span begins with
// the latest failure, so a member that stays away for as long is used at once when it returns.
func (h HoldDown) Until(falls []time.Time) time.Time {
	n := h.Count(falls)
	if h.Falls <= 0 || n < h.Falls {
		return time.Time{}
	}
	span := backoff.Doubling[time.Duration]{First: h.First, Longest: h.Max}.Doubled(n - h.Falls)
	return falls[len(falls)-1].Add(span)
}
