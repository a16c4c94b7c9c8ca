package quota

import (
	"cmp"
	"slices"
	"sync"
	"sync/atomic"
)

// Limits are the settings of a pool, in bytes.
type Limits struct {
	// Total is the memory of all clients from which they wait. 0: there are no limits.
	Total int64
	// Ceiling limits what waiting cannot limit: one command, one transaction, and the pushes or backlogs of all clients together.
	Ceiling int64
}

// Pool is the accounts of one server. Any goroutine may call its methods.
type Pool struct {
	limits  atomic.Pointer[Limits]
	overrun atomic.Bool   // see Account.Overrun
	tight   chan struct{} // wakes Run

	mu           sync.Mutex
	used, shared int64    // the sums of Account.own and Account.shared
	pushes       int64    // the part Pushes of used
	state        int64    // the part State of used
	backlogs     int64    // the part Backlog of shared
	longBacklog  *Account // see Account.GrowBacklog; may be nil
	holders      map[*Account]struct{}
	waiters      []waiter // ordered by ticket
	overdraft    *Account // may be nil
	measurer     measurer
	bypass       bypass
	tickets      uint64
	watching     bool // Run is awake
	stopped      bool // Run has ended, so nobody may wait
}

// shortShare is the part of the limit up to which a reply is short.
const shortShare = 32

// waiter is a call of Reserve that waits.
type waiter struct {
	account *Account
	part    Part
	bytes   int64
	granted chan<- struct{}
	turn    chan<- struct{} // closed when the client may measure its reply; nil if it cannot, or has done so
}

// NewPool returns a pool without limits.
func NewPool() *Pool {
	p := &Pool{tight: make(chan struct{}, 1), holders: make(map[*Account]struct{})}
	p.limits.Store(new(Limits))
	return p
}

// SetLimits replaces the limits, also for the clients that wait.
func (p *Pool) SetLimits(l Limits) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.limits.Store(&l)
	p.settleLocked()
}

// Usage is the state of a pool at one moment.
type Usage struct {
	Bytes, Limit int64
	Waiting      int // clients
}

// Usage returns the present figures.
func (p *Pool) Usage() Usage {
	p.mu.Lock()
	defer p.mu.Unlock()
	return Usage{Bytes: p.used + p.backlogs, Limit: p.limits.Load().Total, Waiting: len(p.waiters)}
}

func (p *Pool) set(a *Account, part Part, bytes int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.setLocked(a, part, bytes)
	p.settleLocked()
}

func (p *Pool) setLocked(a *Account, part Part, bytes int64) {
	if a.closed {
		return
	}
	before, more := a.weight(), bytes-a.held[part].Swap(bytes)
	if part.shared() {
		a.shared += more
		p.shared += more
	} else {
		a.own += more
		p.used += more
	}
	if part == Pushes {
		p.pushes += more
	}
	if part == State {
		p.state += more
	}
	if part == Backlog {
		p.backlogs += more
		if bytes == 0 && p.longBacklog == a {
			p.longBacklog = nil
		}
	}
	if a.own == 0 && p.overdraft == a {
		p.overdraft = nil
	}
	switch {
	case a.weight() == 0:
		delete(p.holders, a)
		a.watch = stallWatch{}
	case before == 0:
		p.holders[a] = struct{}{}
	}
}

// weight is the most memory that the eviction of a client can free. REQUIRES: Pool.mu is held.
func (a *Account) weight() int64 { return a.own + a.shared }

// reserve reports whether the bytes are granted at once. If not, and w.granted is not nil, it is closed when they are.
func (p *Pool) reserve(w waiter) bool {
	a, part, bytes := w.account, w.part, w.bytes
	p.mu.Lock()
	defer p.mu.Unlock()
	defer p.settleLocked()
	if a.ticket == 0 {
		p.tickets++
		a.ticket, a.active = p.tickets, true
	}
	place, _ := slices.BinarySearchFunc(p.waiters, a.ticket, func(w waiter, ticket uint64) int { return cmp.Compare(w.account.ticket, ticket) })
	// A short reply may use the gap that older waiters leave. They cannot starve, because the overdraft goes to the oldest.
	mayPass := part == Replies && bytes <= p.limits.Load().Total/shortShare || !slices.ContainsFunc(p.waiters[:place], p.canFitLocked)
	if a == p.overdraft || a.Exempt() || mayPass && p.fitsLocked(w) {
		p.setLocked(a, part, bytes)
		return true
	}
	if w.granted != nil {
		p.waiters = slices.Insert(p.waiters, place, w)
	}
	return false
}

func (w waiter) more() int64 { return w.bytes - w.account.held[w.part].Load() }

func (p *Pool) fitsLocked(w waiter) bool {
	limit := p.limits.Load().Total
	return limit == 0 || p.stopped || p.limitedLocked()+w.more() <= limit
}

// limitedLocked returns the bytes that count against the limit.
func (p *Pool) limitedLocked() int64 {
	if p.overdraft != nil {
		return p.used - p.overdraft.own
	}
	return p.used
}

// canFitLocked reports whether an empty pool has room for a waiter. Otherwise it needs the overdraft, and younger waiters may pass it.
func (p *Pool) canFitLocked(w waiter) bool { return w.account.own+w.more() <= p.limits.Load().Total }

// settleLocked follows every change. It serves the waiters that can be served now, and wakes Run if it is needed.
func (p *Pool) settleLocked() {
	for i := 0; i < len(p.waiters); {
		w := p.waiters[i]
		if !p.fitsLocked(w) {
			if p.overdraft != nil && p.canFitLocked(w) {
				break
			}
			if p.overdraft != nil {
				i++
				continue
			}
			heir := i + p.bypass.choose(p.waiters[i:])
			p.overdraft = p.waiters[heir].account
			p.grantLocked(heir)
			continue
		}
		p.grantLocked(i)
	}
	limit := p.limits.Load().Total
	if overrun := limit > 0 && p.limitedLocked() > 2*limit; overrun != p.overrun.Load() {
		p.overrun.Store(overrun)
	}
	if !p.watching && p.tightLocked() {
		p.watching = true
		p.tight <- struct{}{} // Run has taken the previous signal before it cleared watching
	}
}

func (p *Pool) grantLocked(i int) {
	w := p.waiters[i]
	p.setLocked(w.account, w.part, w.bytes)
	close(w.granted)
	p.removeLocked(i)
}

// removeLocked removes a waiter. It moves the older ones, of which there are usually none.
func (p *Pool) removeLocked(i int) {
	copy(p.waiters[1:], p.waiters[:i])
	p.waiters[0] = waiter{}
	p.waiters = p.waiters[1:]
}

// tightLocked reports whether the pool may be full soon. Clients are watched from then on, so that the stalled ones are known in time.
func (p *Pool) tightLocked() bool {
	limit := p.limits.Load().Total
	return limit > 0 && (len(p.waiters) > 0 || p.used+p.shared > limit/2)
}

func (p *Pool) cancel(a *Account) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if i := slices.IndexFunc(p.waiters, func(w waiter) bool { return w.account == a }); i >= 0 {
		p.removeLocked(i)
		p.settleLocked()
	}
}

func (p *Pool) endBatch(a *Account) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.endBatchLocked(a)
}

func (p *Pool) endBatchLocked(a *Account) {
	a.ticket = 0
	if p.overdraft == a {
		p.overdraft = nil
	}
	p.settleLocked()
}

func (p *Pool) close(a *Account) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for part := range parts {
		p.setLocked(a, part, 0)
	}
	a.closed = true
	p.endBatchLocked(a)
}

// bypass decides which waiter gets the overdraft. That is normally the oldest. But clients stall in crowds, and each takes stallTime to
// be found out. So after a stall the waiting replies get the overdraft youngest first, until the next stall. It is guarded by Pool.mu.
type bypass struct {
	last  uint64 // the youngest ticket that may pass. Later commands may not, or the oldest could starve
	taken bool   // the holder of the overdraft was chosen for being young
}

// stalled records that the holder of the overdraft is stalled. newest is the latest ticket.
func (b *bypass) stalled(newest uint64) {
	b.last = newest
	if b.taken {
		b.last = 0
	}
}

// choose returns the index of the next holder among waiters, which are ordered by ticket.
func (b *bypass) choose(waiters []waiter) int {
	b.taken = false
	if waiters[0].account.ticket > b.last {
		return 0
	}
	for i, w := range slices.Backward(waiters) {
		if w.part == Replies && w.account.ticket <= b.last {
			b.taken = true
			return i
		}
	}
	return 0
}
