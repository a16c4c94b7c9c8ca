package dynamo

import (
	"bytes"
	"slices"

	"github.com/rondokv/rondo/cluster/register"
	"github.com/rondokv/rondo/engine/object"
)

// needsSync returns wire.Commit.Sync for the entries of a request that was evaluated.
//
// In a power cut each node loses its own unsynced batches. Rows cannot be taken back, and they spread one by one: by reads, by hints, and
// inside later writes. So a transaction of several rows is split for good if one row survives while a majority forgets the entry:
//
//	a, b, c  store T, which changes the keys x and y
//	a, b     lose T in a power cut
//	a        reads x with c, and repairs it
//	a        reads y with b, and writes a new value above that of T
func (r *call) needsSync(o *Options) bool {
	if !changesSeveralRows(r.exec.mutation.Changes) || o.SyncTransactions == nil || !o.SyncTransactions() {
		return false
	}
	for member := range r.each {
		if c := NeedsOf(member.Op).Compound; c != nil && c.IsCompound() {
			return true
		}
	}
	return false
}

func changesSeveralRows(changes []object.Change) bool {
	return slices.ContainsFunc(changes, func(c object.Change) bool { return c.Key != changes[0].Key || !bytes.Equal(c.Sub, changes[0].Sub) })
}

// voteTime returns how long the votes of the latest round are awaited. A vote may wait for two syncs, and a repeated Accept would only add load.
func voteTime(p *register.Proposer) Time {
	if slices.ContainsFunc(p.Proposals(), func(e *register.Proposal) bool { return e.Sync && !e.Linear && e.State == register.Proposed }) {
		return 4 * voteAgainAfter
	}
	return voteAgainAfter
}

// NeedsSync returns wire.Commit.Sync for all entries of the last evaluation.
func (a *Assembly) NeedsSync() bool { return a.r.needsSync(a.opts) }
