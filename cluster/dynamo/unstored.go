package dynamo

import (
	"slices"

	"github.com/rondokv/rondo/cluster/register"
	"github.com/rondokv/rondo/engine/object"
)

// unstored is a committed entry that the leader could not merge into its own rows, because these were unreadable. The leader sends the
// entry's rows all the same. But its own rows may be readable again before a majority has the entry's:
//
//	a commits INCR, and cannot store the result. Neither can b
//	the storage tier returns
//	a gathers the old value from itself and b, and commits the same result again
//
// So no transaction reads the entry's keys until a majority has the rows. Other keys do not wait.
type unstored struct {
	entry *register.Proposal
	err   error
}

func (u unstored) hasAny(keys []object.KeyRef) bool {
	var index refIndex
	return slices.ContainsFunc(keys, func(k object.KeyRef) bool { return index.find(u.entry.Keys, k) >= 0 })
}

// notStored records an entry that this node could not merge. Operations that are reading its keys begin again.
func (tx *transactions) notStored(e *register.Proposal, err error) {
	tx.out.event(localEvent{Kind: EventCorrupt, Ref: e.Keys[0], Err: err})
	u := unstored{e, err}
	tx.unstored = append(tx.unstored, u)
	tx.disowned = tx.host.Now() // the entry may have the next number of a total or an actor
	tx.ops.forEach(work{kind: workSwitch}, func(op *operation) bool { return op.phase == gathering && u.hasAny(op.reads.Keys) })
}

// unreadable returns why a transaction must not gather its keys yet; nil if it may, and for a plain operation.
func (tx *transactions) unreadable(op *operation) error {
	if op.txn.ticket == nil || len(tx.unstored) == 0 {
		return nil
	}
	tx.unstored = slices.DeleteFunc(tx.unstored, func(u unstored) bool { return u.entry.Spread })
	for _, u := range tx.unstored {
		if u.hasAny(op.reads.Keys) {
			return u.err
		}
	}
	return nil
}
