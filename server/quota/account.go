package quota

import "sync/atomic"

// Unit is the step in which an account counts. Less than that is free.
const Unit = 16 << 10

// Part is a use of memory.
type Part uint8

// The parts of an account. Only the connection's goroutine changes the first five.
const (
	Request     Part = iota // commands that were received in part, or are running
	Transaction             // commands queued in MULTI
	State                   // watched keys, subscriptions, and the keys of a blocked command; see Keep
	Replies                 // replies that are expected, or not yet encoded
	Output                  // the buffer of the write under way
	Pushes                  // the client's share of its queued messages
	// The remaining parts delay nobody, and count only against a stalled client.
	SharedPushes // other clients hold these bytes too
	Monitor      // likewise
	Backlog      // encoded replies for a client that is still sending; see GrowBacklog
	parts
)

func (p Part) shared() bool { return p >= SharedPushes }

// Client is the owner of an account. Any goroutine calls its methods, without a lock. They must not wait.
type Client interface {
	// Progress returns a count of the bytes that the client has sent and received, and whether the server waits for the client.
	Progress() (bytes int64, awaited bool)
	// Evict closes the connection.
	Evict()
}

// Account is the memory of one client. The methods of a nil Account count nothing and never wait.
type Account struct {
	held   [parts]atomic.Int64 // changed under Pool.mu
	active bool                // it has a ticket; only the connection's goroutine uses this field
	exempt atomic.Bool

	pool   *Pool
	client Client
	done   <-chan struct{}

	// Guarded by Pool.mu.
	own, shared int64  // the sums of held
	ticket      uint64 // the age of the present commands; 0: they have reserved nothing
	closed      bool
	evicted     bool
	watch       stallWatch
	// awaitsBacklog says that the backlog cannot grow until Pool.longBacklog is free.
	awaitsBacklog bool
}

// Open prepares a zero account. The end of done ends its waits.
func (a *Account) Open(p *Pool, c Client, done <-chan struct{}) {
	a.pool, a.client, a.done = p, c, done
}

func whole(bytes int64) int64 { return bytes &^ (Unit - 1) }

// Held returns the bytes of a part. Any goroutine may call it.
func (a *Account) Held(part Part) int64 {
	if a == nil {
		return 0
	}
	return a.held[part].Load()
}

// SetExempt is CLIENT NO-EVICT: an exempt client is counted, but neither delayed nor evicted.
func (a *Account) SetExempt(on bool) { a.exempt.Store(on) }

// Exempt returns the value of the last SetExempt.
func (a *Account) Exempt() bool { return a.exempt.Load() }

// Set changes a part, whether the bytes fit or not. Calls for one part must not overlap.
func (a *Account) Set(part Part, bytes int64) {
	if a != nil && a.held[part].Load() != whole(bytes) {
		a.pool.set(a, part, whole(bytes))
	}
}

// TryReserve is like Reserve, but returns false in place of waiting.
func (a *Account) TryReserve(part Part, bytes int64) bool {
	return a == nil || whole(bytes) <= a.Held(part) || a.pool.reserve(waiter{account: a, part: part, bytes: whole(bytes)})
}

// Reserve raises a part to at least so many bytes, and waits until they fit. It returns false if the connection ends first. Only the
// connection's goroutine calls it, and calls EndBatch later.
func (a *Account) Reserve(part Part, bytes int64) bool {
	if a.TryReserve(part, bytes) {
		return true
	}
	granted := make(chan struct{})
	if a.pool.reserve(waiter{account: a, part: part, bytes: whole(bytes), granted: granted}) {
		return true
	}
	select {
	case <-granted:
		return true
	case <-a.done:
		a.pool.cancel(a)
		return false
	}
}

// EndBatch says that the commands for which the client has reserved memory are answered. Its next Reserve waits behind all others.
func (a *Account) EndBatch() {
	if a.active {
		a.active = false
		a.pool.endBatch(a)
	}
}

// Allows reports whether the client's unfinished command, or its transaction, may have this size.
func (a *Account) Allows(bytes int64) bool {
	if a == nil || bytes < Unit || a.Exempt() {
		return true
	}
	l := a.pool.limits.Load()
	return l.Total == 0 || bytes <= l.Ceiling
}

// Overrun reports whether all clients together hold more than twice the limit. It takes no lock.
func (a *Account) Overrun() bool { return a.pool.overrun.Load() }

// Close releases all parts. Later changes are ignored.
func (a *Account) Close() { a.pool.close(a) }

// GrowBacklog raises the part Backlog if the bytes fit, and never waits. Calls must not overlap with other changes of that part.
//
// A client frees its backlog only after it has sent its whole pipeline, so clients that shared the memory evenly might all fail. Therefore
// backlogs share only half of the limit, and one client at a time may go on until all clients together reach the ceiling.
func (a *Account) GrowBacklog(bytes int64) bool {
	return a == nil || whole(bytes) <= a.Held(Backlog) || a.pool.growBacklog(a, whole(bytes))
}

func (p *Pool) growBacklog(a *Account, bytes int64) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	l, all := p.limits.Load(), p.backlogs+bytes-a.Held(Backlog)
	shared := all
	if p.longBacklog != nil {
		shared -= p.longBacklog.Held(Backlog)
	}
	a.awaitsBacklog = false
	switch {
	case l.Total == 0 || a.Exempt() || a.closed:
	case a != p.longBacklog && shared <= l.Total/2:
	case a != p.longBacklog && p.longBacklog != nil:
		a.awaitsBacklog = true
		return false
	case p.used+all > l.Ceiling:
		return false
	default:
		p.longBacklog = a
	}
	p.setLocked(a, Backlog, bytes)
	p.settleLocked()
	return true
}
