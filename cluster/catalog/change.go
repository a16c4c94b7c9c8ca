package catalog

import (
	"errors"
	"slices"
)

// Change reads the latest records of the cluster, applies the edit that plan returns, and sends it to all reachable members. If another
// change comes first, plan is called a second time. An error of plan is returned unchanged. The other errors are *QuorumError, ErrFull
// and those of Options.Save.
func (c *Catalog) Change(kind Kind, plan func(*Snapshot) (Edit, error)) error {
	_, err := c.change(func(seen *Snapshot) (Edits, error) {
		edit, err := plan(seen)
		return Edits{kind: edit}, err
	})
	return err
}

// ChangeEverywhere is Change for records of several kinds. It also returns a *QuorumError if a member has answered that it cannot store
// the records. If plan returns no records, nothing is written.
func (c *Catalog) ChangeEverywhere(plan func(*Snapshot) (Edits, error)) error {
	last, err := c.change(plan)
	if err == nil && last.failed > 0 {
		return &QuorumError{Have: last.stored, Need: last.stored + last.failed, Of: last.stored + last.failed, Stored: true}
	}
	return err
}

// Revoke is ChangeEverywhere, but without a majority it still changes the reachable members, and returns a *QuorumError with Stored.
// REQUIRES: the new values do not derive from the old values, which may be out of date.
func (c *Catalog) Revoke(plan func(*Snapshot) (Edits, error)) error {
	err := c.ChangeEverywhere(plan)
	short, isShort := errors.AsType[*QuorumError](err)
	if !isShort || short.Stored {
		return err
	}
	c.changing.Lock()
	err = c.write(plan, c.nextStamp(), false)
	c.changing.Unlock()
	if err != nil {
		return err
	}
	c.Refresh()
	return outcome{short: short}.err(true)
}

// change returns the outcome of its last round.
func (c *Catalog) change(plan func(*Snapshot) (Edits, error)) (outcome, error) {
	r := c.replicator.Load()
	if r == nil {
		c.changing.Lock()
		defer c.changing.Unlock()
		return outcome{}, c.write(plan, c.nextStamp(), true)
	}
	before := c.Snapshot()
	last := r.round()
	if last.short != nil {
		return last, last.err(false)
	}
	// A command that fails or changes nothing needs no turn.
	seen := c.Snapshot()
	edits, err := plan(seen)
	if err != nil {
		return last, err
	}
	if edits.empty() {
		if seen != before { // the first round has brought records that other nodes may lack
			last = r.round()
		}
		return last, last.err(true)
	}
	return c.changeInTurn(r, func(now *Snapshot) (Edits, error) {
		if now == seen {
			return edits, nil
		}
		return plan(now)
	})
}

func (c *Catalog) changeInTurn(r *Replicator, plan func(*Snapshot) (Edits, error)) (outcome, error) {
	c.changing.Lock()
	defer c.changing.Unlock()
	t, err := r.takeTurn()
	if err != nil {
		return outcome{}, err
	}
	err = c.write(plan, t.ticket.stamp, t.grantedByAll())
	if err != nil {
		t.abandon()
		return outcome{}, err
	}
	last := t.commit()
	return last, last.err(true)
}

// write stores a change at this node, together with the purges that are due if all members take part.
// REQUIRES: c.changing is held.
func (c *Catalog) write(plan func(*Snapshot) (Edits, error), at Stamp, withAll bool) error {
	seen := c.Snapshot()
	edits, err := plan(seen)
	if err != nil {
		return err
	}
	var records []record
	for kind, edit := range edits {
		records = append(records, edit.records(kind, at)...)
		if c.replicator.Load() != nil {
			records = append(records, edit.confirmed(seen, kind, at)...)
		}
	}
	next := seen.merge(records)
	for kind := range edits {
		if purge, due := c.deletions.purge(next, kind); due && withAll {
			records = slices.DeleteFunc(records, func(r record) bool { return r.kind == kind })
			// The change's own tombstones stay, for Snapshot.Deleted.
			purge.Delete = slices.DeleteFunc(slices.Clone(edits[kind].Delete), func(name string) bool { return !next.Deleted(kind, name) })
			records = append(records, purge.records(kind, at)...)
			next = seen.merge(records)
		}
	}
	if size := next.size(); size > MaxBytes && size > seen.size() {
		return ErrFull
	}
	return c.store(records)
}

// nextStamp returns a stamp above those of all records.
func (c *Catalog) nextStamp() Stamp {
	return max(Stamp(c.opt.Now().UnixNano()), c.Snapshot().latestOfAll()+1)
}
