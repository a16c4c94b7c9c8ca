package span

import (
	"slices"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/dynamo/txn"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// Home ties a transaction to a dynamo.HomeBatch. The decision is stored in the slot of the batch, even if no key is there.
type Home struct {
	Slot  object.Slot
	Batch uint64
	// After Until, only a conflict leads to another attempt, since other batches wait. Zero is no limit.
	Until timing.Time
	// Replies returns the replies for the receipts of the decision. An error aborts the transaction.
	Replies func(*Unfinished) ([][]byte, error)
}

// Unfinished describes a committed transaction whose decision alone does not meet the write level. It is nil for any other transaction.
type Unfinished struct {
	ID    object.Stamp
	Slots []object.Slot // with entries
}

// Finish waits until the rows meet a level, for a node that has learned of the commit from a receipt.
func (u *Unfinished) Finish(h Host, level quorum.Choice) error {
	f := finisher{id: u.ID, level: level}
	for _, slot := range u.Slots {
		f.left = append(f.left, preparedSlot{slot: slot})
	}
	if !f.complete(h, f.send(h)) {
		return timeout(request.Unknown)
	}
	return nil
}

// overdue reports whether a batch must not be tried again after a failure. h may be nil.
func (h *Home) overdue(now timing.Time) bool { return h != nil && h.Until != 0 && now > h.Until }

func (t *Transaction) noteRival(slot object.Slot, rival wire.Home) {
	if rival == 0 {
		return
	}
	if t.Rivals == nil {
		t.Rivals = make(map[object.Slot]wire.Home)
	}
	t.Rivals[slot] = t.Rivals[slot].Min(rival)
}

// askHome adds the first lock of the home slot, perhaps without keys: only a transaction with a hold there can be committed.
func (ls *loans) askHome(calls []*Call) []*Call {
	p, calls := ls.partOf(calls, ls.t.Home.Slot)
	p.call.Step.Batch = ls.t.Home.Batch
	return calls
}

// chooseHome moves the slot of the decision to the front of the writers. It returns the slots that stay untouched.
func (c *committer) chooseHome(untouched []*part) []*part {
	var home *part
	switch local := slices.IndexFunc(c.writers, func(p *part) bool { return p.lender == c.Options.ID }); {
	case c.Home != nil && len(c.writers) > 0:
		home = c.bySlot[c.Home.Slot]
	case c.Validation != nil && len(c.writers) > 0:
		home = c.bySlot[c.Validation.HomeSlot]
	case local > 0: // a decision at this node needs no forward
		home = c.writers[local]
	default:
		return untouched
	}
	isHome := func(p *part) bool { return p == home }
	c.readers, c.writers = slices.DeleteFunc(c.readers, isHome), slices.Insert(slices.DeleteFunc(c.writers, isHome), 0, home)
	return slices.DeleteFunc(untouched, isHome)
}

// addReplies completes the Commit of a batch. REQUIRES: prepare has succeeded.
func (c *committer) addReplies() (err error) {
	if c.Home == nil || len(c.writers) == 0 {
		return nil
	}
	var unfinished *Unfinished
	if !c.finisher().enough() || !txn.MajorityMeets(c.WriteLevel.Level) {
		unfinished = &Unfinished{ID: c.id, Slots: slotsOf(c.writers)}
	}
	s := &c.steps[0].Step
	s.Batch = c.Home.Batch
	s.Replies, err = c.Home.Replies(unfinished)
	return err
}

func slotsOf(parts []*part) []object.Slot {
	slots := make([]object.Slot, len(parts))
	for i, p := range parts {
		slots[i] = p.slot
	}
	return slots
}
