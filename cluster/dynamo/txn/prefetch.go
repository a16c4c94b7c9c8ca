package txn

import "github.com/rondokv/rondo/internal/prefetch"

// PrefetchLevels is how deep the pointers go that a multi-step follows from a Voter or from Transactions.
const PrefetchLevels = 4

// PrefetchLevel prefetches the memory that is so many pointers below the voter's own pointers.
func (v *Voter) PrefetchLevel(level int) {
	switch {
	case v.acceptor == nil:
	case level == 0:
		prefetch.Of(v.acceptor)
		prefetch.Of(v.reminder)
		prefetch.Of(v.early)
	default:
		v.acceptor.PrefetchLevel(level - 1)
	}
}

// PrefetchLevel is Voter.PrefetchLevel for the leader. tx may be nil.
func (tx *Transactions) PrefetchLevel(level int) {
	if tx == nil {
		return
	}
	switch level {
	case 0:
		prefetch.Of(tx)
	case 1:
		prefetch.Of(tx.leader.proposer)
		prefetch.Front(tx.lender.all)
		prefetch.Front(tx.lender.unsent)
		prefetch.Front(tx.Agenda.Works)
		prefetch.Front(tx.Place.IDs)
		tx.queue.Prefetch()
	case 2:
		prefetch.Each(tx.lender.all)
	}
	if level > 1 && tx.leader.proposer != nil {
		tx.leader.proposer.PrefetchLevel(level - 2)
	}
}
