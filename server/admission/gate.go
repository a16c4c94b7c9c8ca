package admission

import (
	"cmp"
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
	// Slots must be set to the slots of Bulk work before Enter.
	Slots []object.Slot

	cost       Cost
	queue      *queue        // nil: the ticket neither waits nor runs
	since      time.Duration // when it began to wait, or to run
	generation int64
	lateness   uint64 // Gate.lateness when it began to run
	wasStuck   bool
	next       *Ticket   // in its queue
	turn       chan bool // gets the result of a wait
	long       *time.Timer
}

// Held reports whether the ticket was admitted, and has not left.
func (t *Ticket) Held() bool { return t.queue != nil }

// The queues. They get equal parts of the places, so no kind of client waits behind all clients of another kind.
const (
	single  = iota // a command on one key that has arrived alone
	few            // under manyPlaces, as in the requests of an application
	many           // bulk loads, and commands on many keys
	bulk           // arguments of bulkBytes or more
	delayed        // the connections whose last work was stuck
	parked         // tickets from the front of bulk that have met a write stall. They return there, and never start from here
	queueCount
)

// queue holds waiting tickets, and counts the places of the tickets that have passed it.
type queue struct {
	first, last *Ticket
	taken       [generations]int // by generation
}

func (q *queue) push(t *Ticket) {
	if q.first == nil {
		q.first = t
	} else {
		q.last.next = t
	}
	q.last = t
}

func (q *queue) pop() *Ticket {
	t := q.first
	q.first, t.next = t.next, nil
	if q.first == nil {
		q.last = nil
	}
	return t
}

// prepend moves the tickets of another queue to the front. REQUIRES: it has some.
func (q *queue) prepend(from *queue) {
	from.last.next = q.first
	q.first, q.last = from.first, cmp.Or(q.last, from.last)
	from.first, from.last = nil, nil
}

func (q *queue) places() (n int) {
	for _, taken := range q.taken {
		n += taken
	}
	return n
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
	queues     [queueCount]queue
	limit      limit
	generation int64
	lateness   uint64 // Options.Lateness, as last seen
	lastLeft   time.Duration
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
	return &Gate{bytes: bytes, now: o.Now, stalled: o.Stalled, verdicts: o.Lateness, maxBytes: o.MaxBytes, step: o.Timeout / 4, limit: newLimit(o.Timeout, o.RoundTrip)}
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
	if q.first == nil && g.hasRoomLocked(q) && !g.meetsStall(t) {
		g.takeLocked(now, t)
		g.mu.Unlock()
		return 0, true
	}
	if t.turn == nil {
		t.turn = make(chan bool, 1)
	}
	q.push(t)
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
	if t.lateness == g.lateness {
		g.limit.observe(now, now-t.since, t.cost.Places, failed)
	}
	g.countLocked(t, -1)
	t.queue, t.wasStuck, g.lastLeft = nil, now-t.since >= g.limit.stuckAfter, now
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
	for i := range g.queues {
		if t := g.queues[i].first; t != nil {
			s.Wait = max(s.Wait, now-t.since)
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
	switch {
	case c.Bulk():
		t.queue = &g.queues[bulk]
	case t.wasStuck:
		t.queue = &g.queues[delayed]
	case c.Places >= manyPlaces:
		t.queue = &g.queues[many]
	case c.Places > 1:
		t.queue = &g.queues[few]
	default:
		t.queue = &g.queues[single]
	}
}

func (g *Gate) runningLocked() (n int) {
	for i := range g.queues {
		n += g.queues[i].places()
	}
	return n
}

// hasRoomLocked reports whether a queue may start its next ticket. Each queue can use a quarter of the limit, whatever the other queues have taken.
func (g *Gate) hasRoomLocked(q *queue) bool {
	if q != &g.queues[single] && g.bytes.Load() >= g.maxBytes || q == &g.queues[parked] {
		return false
	}
	places := int(g.limit.places)
	return g.runningLocked() < places || q.places() < places/4
}

func (g *Gate) meetsStall(t *Ticket) bool {
	return t.queue == &g.queues[bulk] && g.Stalled(t.Slots)
}

// Stalled reports whether Bulk work on some slots has to wait for a write stall.
func (g *Gate) Stalled(slots []object.Slot) bool { return slices.ContainsFunc(slots, g.stalled) }

func (g *Gate) takeLocked(now time.Duration, t *Ticket) {
	t.since, t.generation, t.lateness = now, g.generation, g.lateness
	g.countLocked(t, 1)
}

// countLocked adds the cost of a running ticket, or with sign -1 takes it away.
func (g *Gate) countLocked(t *Ticket, sign int) {
	g.bytes.Add(int64(sign) * t.cost.Bytes)
	if g.generation-t.generation < generations && t.lateness == g.lateness {
		t.queue.taken[t.generation%generations] += sign * t.cost.Places
	}
}

// admitLocked frees the places of stuck operations, and starts waiting tickets. The queue with the fewest places goes first.
func (g *Gate) admitLocked(now time.Duration) {
	present := int64(now / g.step)
	for g.generation = max(g.generation, present-generations); g.generation < present; {
		g.generation++
		for i := range g.queues {
			g.queues[i].taken[g.generation%generations] = 0
		}
	}
	if lateness := g.verdicts(); lateness != g.lateness {
		g.lateness = lateness
		for i := range g.queues {
			clear(g.queues[i].taken[:])
		}
	}
	if g.queues[parked].first != nil && now-g.unparked >= parkFor {
		g.queues[bulk].prepend(&g.queues[parked])
		g.unparked = now
	}
	for g.stats.Waiting > 0 {
		var next *queue
		for i := range g.queues {
			if q := &g.queues[i]; q.first != nil && g.hasRoomLocked(q) && (next == nil || q.places() < next.places()) {
				next = q
			}
		}
		if next == nil {
			return
		}
		if g.meetsStall(next.first) {
			g.queues[parked].push(next.pop())
			continue
		}
		t := g.popLocked(now, next)
		g.takeLocked(now, t)
		t.turn <- true
	}
}

func (g *Gate) popLocked(now time.Duration, q *queue) *Ticket {
	t := q.pop()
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
	for i := range g.queues {
		for q := &g.queues[i]; q.first != nil && now-q.first.since >= MaxWait; {
			t := g.popLocked(now, q)
			t.queue, t.since = nil, now
			t.turn <- false
		}
	}
	g.ticking = false
	if g.stats.Waiting > 0 {
		g.armLocked()
	}
}
