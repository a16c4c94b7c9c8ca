package eval

import (
	"bytes"
	"slices"

	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/datatype/object"
)

// NeedsSync returns wire.Commit.Sync for the entries of a request that was evaluated.
//
// In a power cut each node loses its own unsynced batches. Rows cannot be taken back, and they spread one by one: by reads, by hints, and
// inside later writes. So a transaction of several rows is split for good if one row survives while a majority forgets the entry:
//
//	a, b, c  store T, which changes the keys x and y
//	a, b     lose T in a power cut
//	a        reads x with c, and repairs it
//	a        reads y with b, and writes a new value above that of T
func NeedsSync(r *request.Call, o *local.Options) bool {
	if !changesSeveralRows(r.Exec.Mutation.Changes) || !o.SyncTransactions() {
		return false
	}
	for member := range r.Each {
		if c := member.Op.Needs().Compound; c != nil && c.IsCompound() {
			return true
		}
	}
	return false
}

func changesSeveralRows(changes []object.Change) bool {
	return slices.ContainsFunc(changes, func(c object.Change) bool { return c.Key != changes[0].Key || !bytes.Equal(c.Sub, changes[0].Sub) })
}
