package redirect

import (
	"slices"
	"time"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/server/routing/topology"
)

// Verdict says whether a command is redirected, and why.
type Verdict uint8

// The verdicts. All except Serve are answered with MOVED, which for Refuse names no node.
const (
	Serve     Verdict = iota
	NoReplica         // this node does not have the slot
	Nudge             // the client should reload its map
	NoMap             // no slot map has given the slot to this node, so the client follows none
	Follow            // an earlier command on the slot was redirected
	Refuse            // another node may have run a later command of the same pipeline, so the client must not resend this command
)

// Batch is the commands that arrived together. The router calls OneSlot and Attempt only while a MOVED is due.
type Batch interface {
	// Len returns the number of commands.
	Len() int
	// OneSlot reports whether all keys of the batch are in one slot. It is false if more input follows the batch.
	OneSlot() bool
	// OrderMatters reports whether two commands outside a transaction have the same key, and one of them may write.
	OrderMatters() bool
	// Attempt describes the batch's first command on a slot.
	Attempt(slot object.Slot) Attempt
}

// Attempt is the evidence by which the router recognizes a resent command.
type Attempt struct {
	Checksum uint32 // of the arguments
	MapsSent uint64 // how many slot maps the node has sent to any client
}

// Command is a command on one slot.
type Command struct {
	Slot       object.Slot
	Now        time.Duration
	Batch      Batch
	MayNudge   bool
	AnyReplica bool // the client may be using this node on purpose for the slots of other primaries
}

// Router redirects the commands of one connection. Its zero value is ready.
type Router struct {
	fences  []*fence
	began   time.Duration // of the last batch
	partial bool          // the last batch was only a part of what the client has sent
	nudger  nudger
	screen  screen
	loops   loopBreaker
	roster  roster
	named   bool // the client has named its library
	ordered bool // the order has mattered in some batch of a refusable library
	scanned bool // the present batch was checked for that
}

// Open records the map under which the connection was opened.
func (r *Router) Open(h *History) { r.nudger.known, r.roster = h.Map.Version, h.roster }

// Assume records that the client has asked for the map on this connection, and got this version.
func (r *Router) Assume(version uint64) {
	r.nudger.known, r.nudger.stray, r.roster = version, change{}, nil
}

// SetLibrary records the name from CLIENT SETINFO LIB-NAME.
func (r *Router) SetLibrary(name string) {
	r.nudger.library, r.roster, r.named = libraryNamed(name), nil, true
}

// AskedForNodes records CLUSTER NODES, and reports whether the client routes its commands by another map, which may be older.
func (r *Router) AskedForNodes() bool {
	if r.nudger.library.jedis {
		r.nudger.library = springOnJedis
	}
	return r.nudger.library.jedis
}

// nudgeable reports whether the library is known to follow a MOVED.
func (r *Router) nudgeable() bool { return r.nudger.library.resends != noBatch }

// KeepsOldMap reports whether the client is a library that no nudge can make reload its map.
func (r *Router) KeepsOldMap() bool { return r.named && !r.nudgeable() }

// SplitsTransactions reports whether no command from WATCH or MULTI up to EXEC may get MOVED.
func (r *Router) SplitsTransactions() bool { return r.nudger.library.splitsTransactions }

// Fenced reports whether a command on a slot could overtake a redirected command.
func (r *Router) Fenced(slot object.Slot) bool { return r.fenceOf(slot) != nil }

// Begin starts a batch that was read at now. partial says that more input follows it.
func (r *Router) Begin(h *History, now time.Duration, partial bool) {
	if !r.partial {
		if now-r.began > idleAfter {
			r.nudger.busy.count = 0
		}
		r.fences = slices.DeleteFunc(r.fences, func(f *fence) bool { return f.expired(h, now) })
	}
	r.began, r.partial = now, partial
	r.scanned = false
}

// HasFences reports whether any command was redirected recently. If not, End and RouteSeveral can be skipped.
func (r *Router) HasFences() bool { return len(r.fences) > 0 }

// End records that the replies of the batch were sent.
func (r *Router) End(now time.Duration) {
	for _, f := range r.fences {
		if f.used {
			f.answered, f.used = now, r.partial
		}
	}
}

// Route returns the verdict on a command, and the index of the member that its MOVED names, or -1.
func (r *Router) Route(h *History, c Command) (Verdict, int32) {
	if r.roster != nil && c.Batch.Len() > 1 {
		r.roster = nil
	}
	r.scanOrder(c)
	if r.refuses(h, c) {
		return Refuse, -1
	}
	verdict, target := r.decide(h, c)
	r.nudger.busy.add(c.Slot)
	redirected := verdict != Serve && r.roster.allows(h, target) && r.loops.allows(c, h.Map.Members[target].ID)
	if !redirected {
		r.loops.reset()
		return Serve, -1
	}
	return verdict, target
}

// scanOrder records whether the client relies on the order of its pipelines.
func (r *Router) scanOrder(c Command) {
	if r.nudger.library.refusable && !r.ordered && !r.scanned {
		r.ordered = c.Batch.OrderMatters()
		r.scanned = true
	}
}

// refuses reports whether a command may be a part of a scattered pipeline, whose other parts run at another node.
// Running or redirecting the command could then undo a later write. A scattered part can look like a single command, so the evidence
// is the connection's past: a client whose order has never mattered gets no errors.
func (r *Router) refuses(h *History, c Command) bool {
	if !r.ordered || !c.MayNudge || h.Map.Place(c.Slot).Primary == h.Map.SelfIndex {
		return false
	}
	server := r.nudger.library.soleServer(h, c.Slot, c.Now)
	return server >= 0 && server != h.Map.SelfIndex
}

// decide applies the rules for a client that can reach all nodes.
func (r *Router) decide(h *History, c Command) (Verdict, int32) {
	if primary := h.PrimaryIfNoReplica(c.Slot); primary >= 0 {
		return NoReplica, r.raise(h, c, primary)
	}
	r.liftIfBounced(c)
	if target := r.follow(h, c); target >= 0 {
		return Follow, target
	}
	p := h.Map.Place(c.Slot)
	own := p.Primary == h.Map.SelfIndex
	switch {
	case r.screen.catches(h, c, r.nudger.library):
		return NoMap, r.raise(h, c, p.Primary)
	case !c.MayNudge || !p.Local || !r.nudgeable():
	case own && r.nudger.asPrimary(h, c, p.Other):
		r.raise(h, c, p.Other)
		r.fenceOf(c.Slot).attempt = c.Batch.Attempt(c.Slot)
		return Nudge, p.Other
	case !own && r.nudger.asReplica(h, c, p.Primary):
		return Nudge, r.raise(h, c, p.Primary)
	}
	return Serve, -1
}

// RouteSeveral is Route for a command on several slots, which any node can serve. It returns the slot and the member for a MOVED, or
// the member -1. The command follows only a MOVED of its own pipeline, because two nodes can have fences for different slots of it.
func (r *Router) RouteSeveral(h *History, slots []object.Slot, now time.Duration) (object.Slot, int32) {
	for _, slot := range slots {
		if f := r.fenceOf(slot); f == nil || !f.used {
			continue
		}
		target := r.follow(h, Command{Slot: slot, Now: now})
		if target < 0 || !r.roster.allows(h, target) {
			continue
		}
		for _, other := range slots {
			if r.fenceOf(other) == nil {
				r.fence(fenceKey{h.Map.Members[target].ID, h.Map.Version, forPipeline}).add(other, now)
			}
		}
		return slot, target
	}
	return 0, -1
}

// liftIfBounced ends the fence of a primary's nudge when the client brings the nudged command back.
func (r *Router) liftIfBounced(c Command) {
	f := r.fenceOf(c.Slot)
	if f == nil || f.kind != toReplica || f.used || !c.MayNudge {
		return
	}
	bounced := f.bounced(c.Batch.Attempt(c.Slot))
	if bounced {
		r.fences = slices.DeleteFunc(r.fences, func(other *fence) bool { return other == f })
	}
}

// follow returns the member to which an earlier command on the slot was redirected, or -1.
func (r *Router) follow(h *History, c Command) int32 {
	f := r.fenceOf(c.Slot)
	if f == nil {
		return -1
	}
	f.used = true
	target := h.index(f.target)
	if target < 0 || h.Map.Members[target].Failed {
		return elsewhere(h, c.Slot)
	}
	if r.nudgeable() && target == h.Map.Place(c.Slot).Primary && !h.expectsNudged(c.Slot, c.Now) {
		r.raise(h, c, target) // the MOVED is true, so the fence need not weaken
	}
	return target
}

// fenceOf returns the latest fence of a slot, or nil.
func (r *Router) fenceOf(slot object.Slot) *fence {
	for _, f := range slices.Backward(r.fences) {
		if f.has(slot) {
			return f
		}
	}
	return nil
}

// raise records that a command is redirected to target, and returns target.
func (r *Router) raise(h *History, c Command, target int32) int32 {
	key := fenceKey{h.Map.Members[target].ID, h.Map.Version, toReplica}
	if target == h.Map.Place(c.Slot).Primary {
		key.kind = toPrimary
	}
	r.fence(key).add(c.Slot, c.Now)
	return target
}

// fence returns the fence with a key, and creates it if needed.
func (r *Router) fence(key fenceKey) *fence {
	i := slices.IndexFunc(r.fences, func(f *fence) bool { return f.fenceKey == key })
	if i < 0 {
		i, r.fences = len(r.fences), append(r.fences, &fence{fenceKey: key})
	}
	return r.fences[i]
}

// elsewhere returns another member that serves a slot, or -1.
func elsewhere(h *History, slot object.Slot) int32 {
	p := h.Map.Place(slot)
	if p.Primary == h.Map.SelfIndex {
		return p.Other
	}
	return p.Primary
}

// roster is the ids of the only members that a connection's MOVED may name. The nil roster allows all members.
//
// phpredis crashes at a MOVED to a node that is not in its map, unless the map lists a replica for the slot. It never names itself, has no
// pipelines, and fetches the map on a connection that it then closes. Until a connection does otherwise, its roster is the primaries of
// the time when it was opened.
type roster []string

func (r roster) allows(h *History, member int32) bool {
	return r == nil || member >= 0 && slices.Contains(r, h.Map.Members[member].ID)
}

// rosterOf returns the primaries of a map and of its datacenter's map.
func rosterOf(t *topology.Topology) roster {
	if t == nil {
		return nil
	}
	r := rosterOf(t.Datacenter())
	for _, m := range t.Primaries() {
		r = append(r, m.ID)
	}
	return r
}

const (
	// A client loops if it has sent nothing but one redirected command, so many times and for so long.
	loopCount = 32
	loopTime  = 200 * time.Millisecond
	// avoidFor is how long the target of a loop is not named again.
	avoidFor = time.Minute
)

// loopBreaker finds the nodes that a connection's client cannot reach. phpredis never dials a node again that it has found dead.
// It sends that node's commands to another node, and follows each MOVED back there, by default forever.
type loopBreaker struct {
	checksum    uint32
	count       int
	first, last time.Duration
	avoided     map[string]time.Duration // by member id: until when
}

// allows records that a command is due for a MOVED to a member, and reports whether to send the MOVED.
func (l *loopBreaker) allows(c Command, member string) bool {
	if c.Now < l.avoided[member] {
		return false
	}
	if c.Batch.Len() != 1 {
		l.reset()
		return true
	}
	checksum := c.Batch.Attempt(c.Slot).Checksum
	if l.count == 0 || checksum != l.checksum || c.Now-l.last > idleAfter {
		l.checksum, l.count, l.first = checksum, 0, c.Now
	}
	l.count, l.last = l.count+1, c.Now
	if l.count < loopCount || c.Now-l.first < loopTime {
		return true
	}
	if l.avoided == nil {
		l.avoided = map[string]time.Duration{}
	}
	l.avoided[member] = c.Now + avoidFor
	return false
}

// reset records that the client is not in a loop.
func (l *loopBreaker) reset() { l.count = 0 }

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
