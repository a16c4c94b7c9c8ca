package quota

import "slices"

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
