package admission

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rondokv/rondo/datatype/object"
)

// MaxWait is how long a command waits before it is refused.
const MaxWait = time.Minute

// LongWait is the wait after which the owner of a ticket is called.
const LongWait = 250 * time.Millisecond

// Owner is the connection of a ticket.
type Owner interface {
	// WaitsLong is called by Enter, once it has waited for LongWait. It must not block.
	WaitsLong()
}

const (
	// placeBytes is how many bytes of arguments cost about as much as a further operation.
	placeBytes = 16 << 10
	// manyPlaces divides the queues few and many.
	manyPlaces = 16
	// bulkBytes is the size from which work waits for the write stalls of its replicas.
	bulkBytes = 64 << 10
	// parkFor is how long tickets stay parked at least, so that other work does not pay for checking them.
	parkFor = 10 * time.Millisecond
	// lookAfter is how soon waiting tickets notice a late peer, if no operation begins or ends.
	lookAfter = 10 * time.Millisecond
	// generations is in how many steps a ticket ages. A step lasts a quarter of the operation timeout.
	generations = 3
	// activeFor is how long a user stays active at least, after its last work has begun.
	activeFor = time.Second
	// maxCredit is the most time that a user can catch up on, after it has used less than other users.
	maxCredit = 50 * time.Millisecond
)

// Cost is the size of some operations.
type Cost struct {
	Places int
	Bytes  int64
}

// CostOf returns the cost of an operation with so many keys or commands, and so many bytes of arguments.
func CostOf(parts, bytes int) Cost { return Cost{max(parts, 1) + bytes/placeBytes, int64(bytes)} }

// Bulk reports whether the work waits for write stalls.
func (c Cost) Bulk() bool { return c.Bytes >= bulkBytes }

// Plus returns the sum of two costs.
func (c Cost) Plus(o Cost) Cost { return Cost{c.Places + o.Places, c.Bytes + o.Bytes} }

// Ticket is the part of one connection in a Gate. The zero Ticket holds nothing. Only one goroutine may use it at a time.
type Ticket struct {
	// User names the user whose share the next work takes.
	User string
	// Slots must be set to the slots of Bulk work before Enter.
	Slots []object.Slot

	cost       Cost
	user       *user         // of queue
	queue      *queue        // nil: the ticket neither waits nor runs
	since      time.Duration // when it began to wait, or to run
	clockAt    float64       // placeClock.each when it began to run
	generation int64
	lateness   uint64 // Gate.lateness when it began to run
	wasStuck   bool
	next       *Ticket   // in its queue
	turn       chan bool // gets the result of a wait
	long       *time.Timer
}

// Held reports whether the ticket was admitted, and has not left.
func (t *Ticket) Held() bool { return t.queue != nil }

// end makes the ticket one that neither waits nor runs.
func (t *Ticket) end() {
	t.user.tickets--
	t.user, t.queue = nil, nil
}

// Gate admits the work of one node. Any goroutine may use it.
type Gate struct {
	now      func() time.Duration
	stalled  func(object.Slot) bool
	verdicts func() uint64
	maxBytes int64
	bytes    *atomic.Int64 // of the running operations; shared with Options.Beside
	step     time.Duration // of a generation

	mu         sync.Mutex
	users      []*user // the active users
	byName     map[string]*user
	taken      taken     // the sum over the users
	large      []*Ticket // that run
	spent      float64   // the highest user.spent
	clock      placeClock
	limit      limit
	generation int64
	lateness   uint64 // Options.Lateness, as last seen
	lastLeft   time.Duration
	swept      time.Duration // when the idle users were last removed
	anyParked  bool
	unparked   time.Duration // when the parked tickets last returned to their queue
	timer      *time.Timer   // runs while tickets wait, because stuck operations do not call Leave
	ticking    bool
	stats      Stats
}

// Stats describes a Gate.
type Stats struct {
	Limit, Running int           // in places
	Bytes          int64         // of the running operations
	Delay          time.Duration // that running operations have met lately
	Waiting        int           // connections
	Wait           time.Duration // of the connection that has waited for longest

	Waits  int64 // that have ended since the start
	Waited time.Duration
}

// Plus adds the figures of a gate beside this one. Its limit counts only as far as it is used.
func (s Stats) Plus(o Stats) Stats {
	return Stats{
		Limit: s.Limit + min(o.Limit, o.Running), Running: s.Running + o.Running, Bytes: s.Bytes, Delay: max(s.Delay, o.Delay),
		Waiting: s.Waiting + o.Waiting, Wait: max(s.Wait, o.Wait), Waits: s.Waits + o.Waits, Waited: s.Waited + o.Waited,
	}
}

// Options are the parameters of New. The functions must not block.
type Options struct {
	Timeout  time.Duration // of an operation
	MaxBytes int64         // of the arguments of all running operations
	// Beside is a gate whose bytes count toward MaxBytes too. It may be nil.
	Beside *Gate
	// Now reads a monotonic clock.
	Now func() time.Duration
	// Stalled reports whether a replica of a slot takes no writes for a moment; nil: never. The delay does not show that, since a quorum
	// does not wait for the slowest replica.
	Stalled func(object.Slot) bool
	// Lateness grows when a peer has become late; nil: never. The running operations may all wait for that peer, so they give up their places.
	Lateness func() uint64
	// RoundTrip returns the round trip to the most distant member, without any load; nil: 0.
	RoundTrip func() time.Duration
}

// New returns an idle gate.
func New(o Options) *Gate {
	if o.Stalled == nil {
		o.Stalled = func(object.Slot) bool { return false }
	}
	if o.RoundTrip == nil {
		o.RoundTrip = func() time.Duration { return 0 }
	}
	if o.Lateness == nil {
		o.Lateness = func() uint64 { return 0 }
	}
	bytes := new(atomic.Int64)
	if o.Beside != nil {
		bytes = o.Beside.bytes
	}
	return &Gate{
		bytes: bytes, now: o.Now, stalled: o.Stalled, verdicts: o.Lateness, maxBytes: o.MaxBytes, step: o.Timeout / 4,
		byName: map[string]*user{}, limit: newLimit(o.Timeout, o.RoundTrip),
	}
}

// Enter waits until work of some cost may begin, and returns how long it has waited. It returns false after MaxWait. Work is admitted while
// any place is free, so its cost may exceed the limit. owner may be nil.
//
// REQUIRES: the ticket is not held, and no admitted work waits for the caller.
func (g *Gate) Enter(t *Ticket, c Cost, owner Owner) (waited time.Duration, ok bool) {
	now := g.now()
	g.mu.Lock()
	g.beginLocked(now, t, c)
	q := t.queue
	if q.first == nil && g.hasRoomLocked(t) && !g.parksLocked(now, t) {
		g.takeLocked(now, t)
		g.mu.Unlock()
		return 0, true
	}
	if t.turn == nil {
		t.turn = make(chan bool, 1)
	}
	q.push(t)
	t.user.waiting++
	g.stats.Waiting++
	g.armLocked()
	g.mu.Unlock()
	ok = t.await(owner)
	return t.since - now, ok
}

func (t *Ticket) await(owner Owner) bool {
	if owner == nil {
		return <-t.turn
	}
	if t.long == nil {
		t.long = time.NewTimer(LongWait)
	} else {
		t.long.Reset(LongWait)
	}
	select {
	case ok := <-t.turn:
		t.long.Stop()
		return ok
	case <-t.long.C:
		owner.WaitsLong()
		return <-t.turn
	}
}

// Hold sets the cost of a ticket without waiting. It corrects the estimate of Enter, or lets admitted work go on after Leave.
func (g *Gate) Hold(t *Ticket, c Cost) {
	if t.Held() && t.cost == g.capped(c) {
		return
	}
	now := g.now()
	g.mu.Lock()
	defer g.mu.Unlock()
	if !t.Held() {
		g.beginLocked(now, t, c)
		g.takeLocked(now, t)
		return
	}
	g.clock.advance(now, g.runningLocked())
	g.countLocked(t, -1)
	t.cost = g.capped(c)
	g.countLocked(t, 1)
	g.admitLocked(now)
}

// Leave ends the work of a ticket, and says whether any of it has failed. REQUIRES: the ticket is held.
func (g *Gate) Leave(t *Ticket, failed bool) {
	now := g.now()
	g.mu.Lock()
	defer g.mu.Unlock()
	g.limit.use(g.runningLocked())
	g.clock.advance(now, g.runningLocked())
	if t.lateness == g.lateness {
		g.limit.observe(now, now-t.since, t.cost.Places, failed)
	}
	g.countLocked(t, -1)
	t.user.spent += float64(t.cost.Places) * (g.clock.each - t.clockAt)
	g.spent = max(g.spent, t.user.spent)
	t.end()
	t.wasStuck, g.lastLeft = now-t.since >= g.patience(t.cost.Places), now
	if g.anyParked && t.cost.large() { // they come before the next command of this client
		g.unparkLocked(now)
	}
	g.admitLocked(now)
}

// Stats returns the present state.
func (g *Gate) Stats() Stats {
	g.mu.Lock()
	defer g.mu.Unlock()
	s, now := g.stats, g.now()
	s.Limit, s.Running, s.Bytes = int(g.limit.places), g.runningLocked(), g.bytes.Load()
	if s.Running > 0 || now-g.lastLeft < g.step {
		s.Delay = time.Duration(g.limit.delay)
	}
	for _, u := range g.users {
		for i := range u.queues {
			if t := u.queues[i].first; t != nil {
				s.Wait = max(s.Wait, now-t.since)
			}
		}
	}
	return s
}

// capped counts at most half of the bytes for one ticket, so that one large command cannot shut out all others.
func (g *Gate) capped(c Cost) Cost { return Cost{c.Places, min(c.Bytes, g.maxBytes/2)} }

func (g *Gate) beginLocked(now time.Duration, t *Ticket, c Cost) {
	if now-g.lastLeft > g.step && g.runningLocked() == 0 {
		g.limit.restart(now)
	}
	g.admitLocked(now)
	t.cost, t.since = g.capped(c), now
	t.user = g.userLocked(now, t.User)
	t.user.tickets++
	t.queue = t.user.queueFor(c, t.wasStuck)
}

// userLocked returns a user, and makes it active. It also removes the users that have become idle.
func (g *Gate) userLocked(now time.Duration, name string) *user {
	if now-g.swept >= activeFor {
		g.swept = now
		g.users = slices.DeleteFunc(g.users, func(u *user) bool { return u.tickets == 0 && now-u.served >= activeFor })
		clear(g.byName)
		for _, u := range g.users {
			g.byName[u.name] = u
		}
	}
	u := g.byName[name]
	if u == nil {
		u = &user{name: name}
		g.byName[name] = u
		g.users = append(g.users, u)
	}
	g.limit.shared = len(g.users) > 1
	return u
}

func (g *Gate) runningLocked() int { return g.taken.places() }

// hasRoomLocked reports whether a ticket may start, once it is the first in its queue. Two rules admit work beyond the limit:
//
//   - Each queue can use a quarter of its user's share of the limit, whatever the other queues have taken. Among several users the ticket
//     must fit into that quarter, or a user with deep pipelines would never wait.
//   - Each user can have half of an equal share of the running places, which one pipeline may have taken far beyond the limit.
//     All users together can at most double the running places in this way.
func (g *Gate) hasRoomLocked(t *Ticket) bool {
	if t.queue != &t.user.queues[single] && g.bytes.Load() >= g.maxBytes {
		return false
	}
	places, running, users := int(g.limit.places), g.runningLocked(), len(g.users)
	if users == 1 {
		return running < places || t.queue.taken.places() < places/4
	}
	return running < places || t.queue.taken.places()+t.cost.Places <= places/(4*users) || t.user.taken.places()+t.cost.Places <= running/(2*users)
}

// parksLocked reports whether a ticket that has room must wait all the same, and lets other tickets overtake it.
func (g *Gate) parksLocked(now time.Duration, t *Ticket) bool {
	meetsStall := t.queue == &t.user.queues[bulk] && g.Stalled(t.Slots)
	return meetsStall || t.cost.large() && g.awaitsSlowLocked(now, t)
}

// Stalled reports whether Bulk work on some slots has to wait for a write stall.
func (g *Gate) Stalled(slots []object.Slot) bool { return slices.ContainsFunc(slots, g.stalled) }

func (g *Gate) takeLocked(now time.Duration, t *Ticket) {
	t.since, t.generation, t.lateness = now, g.generation, g.lateness
	t.user.served = now
	t.user.spent = max(t.user.spent, g.spent-float64(maxCredit))
	t.clockAt = g.clock.each
	g.countLocked(t, 1)
}

// countLocked adds the cost of a running ticket, or with sign -1 takes it away.
func (g *Gate) countLocked(t *Ticket, sign int) {
	g.bytes.Add(int64(sign) * t.cost.Bytes)
	if t.cost.large() {
		g.countLargeLocked(t, sign)
	}
	if g.generation-t.generation < generations && t.lateness == g.lateness {
		at, places := t.generation%generations, sign*t.cost.Places
		t.queue.taken[at] += places
		t.user.taken[at] += places
		g.taken[at] += places
	}
}

// admitLocked frees the places of stuck operations, and starts waiting tickets.
func (g *Gate) admitLocked(now time.Duration) {
	g.clock.advance(now, g.runningLocked())
	present := int64(now / g.step)
	for g.generation = max(g.generation, present-generations); g.generation < present; {
		g.generation++
		g.freeLocked(g.generation)
	}
	if lateness := g.verdicts(); lateness != g.lateness {
		g.lateness = lateness
		for generation := range int64(generations) {
			g.freeLocked(generation)
		}
	}
	if g.anyParked && now-g.unparked >= parkFor {
		g.unparkLocked(now)
	}
	for g.stats.Waiting > 0 {
		t := g.nextLocked()
		if t == nil {
			return
		}
		if g.parksLocked(now, t) {
			t.user.queues[parked].push(t.queue.pop())
			g.anyParked = true
			continue
		}
		g.popLocked(now, t.queue)
		g.takeLocked(now, t)
		t.turn <- true
	}
}

// freeLocked gives up the places of one generation.
func (g *Gate) freeLocked(generation int64) {
	g.taken[generation%generations] = 0
	for _, u := range g.users {
		u.free(generation)
	}
}

func (g *Gate) unparkLocked(now time.Duration) {
	g.anyParked, g.unparked = false, now
	for _, u := range g.users {
		u.unpark()
	}
}

// nextLocked returns the waiting ticket that starts next, or nil. The user with the least usage goes first, and of that user's queues the
// one with the fewest places.
func (g *Gate) nextLocked() (next *Ticket) {
	perPlace := g.limit.usualDelay() / float64(max(g.runningLocked(), 1))
	for _, u := range g.users {
		if u.waiting == 0 || next != nil && u.usage(perPlace) >= next.user.usage(perPlace) {
			continue
		}
		for i := range parked {
			q := &u.queues[i]
			if q.first != nil && g.hasRoomLocked(q.first) && (next == nil || next.user != u || q.taken.places() < next.queue.taken.places()) {
				next = q.first
			}
		}
	}
	return next
}

func (g *Gate) popLocked(now time.Duration, q *queue) *Ticket {
	t := q.pop()
	t.user.waiting--
	g.stats.Waiting--
	g.stats.Waits++
	g.stats.Waited += now - t.since
	return t
}

func (g *Gate) armLocked() {
	switch {
	case g.ticking:
	case g.timer == nil:
		g.timer = time.AfterFunc(min(g.step/2, lookAfter), g.tick)
	default:
		g.timer.Reset(min(g.step/2, lookAfter))
	}
	g.ticking = true
}

// tick admits tickets in place of stuck operations, and refuses the tickets that have waited for MaxWait.
func (g *Gate) tick() {
	g.mu.Lock()
	defer g.mu.Unlock()
	now := g.now()
	g.admitLocked(now)
	for _, u := range g.users {
		for i := range u.queues {
			for q := &u.queues[i]; q.first != nil && now-q.first.since >= MaxWait; {
				t := g.popLocked(now, q)
				t.end()
				t.since = now
				t.turn <- false
			}
		}
	}
	g.ticking = false
	if g.stats.Waiting > 0 {
		g.armLocked()
	}
}
