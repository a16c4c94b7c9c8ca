package txn

import (
	"slices"

	"github.com/rondokv/rondo/cluster/dynamo/locks"
	"github.com/rondokv/rondo/cluster/dynamo/register"
	"github.com/rondokv/rondo/internal/invariants"
)

// assertLocks checks that the lock queue, the holds and the register agree. p is nil without a ballot. REQUIRES: a pass has just begun.
func (hs *holds) assertLocks(p *register.Proposer) {
	if p == nil {
		invariants.Assert(len(hs.all) == 0, "txn: a hold has outlived its ballot")
		return
	}
	granted, held := make(map[uint64]*locks.Ticket, len(hs.queue.Tickets)), 0
	for _, t := range hs.queue.Tickets {
		if t.Granted {
			granted[t.Op] = t
		}
		if t.Held {
			held++
		}
	}
	invariants.Assert(held == len(hs.all), "txn: the queue and the holds disagree")
	for i, h := range hs.all {
		invariants.Assert(h.ticket.Held && granted[h.ticket.Op] == &h.ticket, "txn: the queue and the holds disagree")
		invariants.Assert(i == 0 || hs.all[i-1].ticket.Op < h.ticket.Op, "txn: the holds are out of order")
		if h.entry != nil && h.entry.Adopted { // it may be finished already, and share a key with a later entry
			continue
		}
		invariants.Assert(!slices.ContainsFunc(h.ticket.Keys, func(k locks.KeyID) bool { return hs.owner(k) != h }), "txn: a hold does not own its key")
		invariants.Assert(h.entry == nil || h.entry.State != register.Applied && slices.Contains(p.Proposals(), h.entry),
			"txn: a transaction that has ended holds keys")
	}
	for _, h := range hs.owners { //lint:sorted it only checks each hold
		invariants.Assert(h.ticket.Held, "txn: a transaction that has ended holds keys")
	}
	for _, e := range p.Proposals() {
		own := e.Op != 0 && e.Span == nil && e.State != register.Applied
		invariants.Assert(!own || granted[e.Op] != nil, "txn: an entry has lost its locks before its rows are stored")
	}
}
