package quota

import (
	"slices"
	"time"
)

// restFactor is how many times as long as a futile measurement the pool waits before the next one.
const restFactor = 4

// measurer decides which waiting client may find out the real size of its reply. A measurement takes memory that is not reserved, so
// only one runs at a time. It is guarded by Pool.mu.
type measurer struct {
	account *Account  // that measures now; may be nil
	next    time.Time // the earliest start of another measurement
}

// ReserveForecast is Reserve for the part Replies, if its size is only a guess. During a wait it may call measure once, which returns
// the real size. If that is much smaller, the client waits only for that size, and corrected is true.
func (a *Account) ReserveForecast(bytes int64, measure func() int64) (corrected, ok bool) {
	granted, turn := make(chan struct{}), make(chan struct{})
	if a.TryReserve(Replies, bytes) || a.pool.reserve(waiter{account: a, part: Replies, bytes: whole(bytes), granted: granted, turn: turn}) {
		return false, true
	}
	defer a.pool.endTurn(a, 0)
	for {
		select {
		case <-granted:
			return false, true
		case <-a.done:
			a.pool.cancel(a)
			return false, false
		case <-turn:
		}
		began := time.Now()
		size := measure()
		if size < max(bytes/2, Unit) {
			a.pool.cancel(a)
			a.pool.endTurn(a, 0)
			return true, a.Reserve(Replies, size)
		}
		a.pool.endTurn(a, min(max(restFactor*time.Since(began), sweepEvery), probeEvery))
		turn = nil
	}
}

// endTurn ends a client's turn to measure, if it has the turn.
func (p *Pool) endTurn(a *Account, rest time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.measurer.account == a {
		p.measurer = measurer{next: time.Now().Add(rest)}
		p.offerTurnLocked()
	}
}

// offerTurnLocked lets the youngest waiter measure, because it has the longest wait ahead.
func (p *Pool) offerTurnLocked() {
	if p.measurer.account != nil || time.Now().Before(p.measurer.next) {
		return
	}
	for i, w := range slices.Backward(p.waiters) {
		if w.turn != nil {
			close(w.turn)
			p.measurer.account, p.waiters[i].turn = w.account, nil
			return
		}
	}
}
