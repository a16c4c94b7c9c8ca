package executor

import (
	"slices"

	"github.com/rondokv/rondo/cluster/operation/recovery"
	"github.com/rondokv/rondo/cluster/route"
	"github.com/rondokv/rondo/cluster/route/order"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
)

// fewSlots is up to how many slots run faster one after the other than in a two-phase commit.
const fewSlots = 3

// runBySlot runs the units of a transaction. Like the commands of a pipeline, they take effect in their order unless pipeline-order is off.
// One transaction keeps that order with far fewer round trips, so it is tried first.
func (tx *Transaction) runBySlot(units []*unit, options command.Options) (abort resp.Value, ok bool) {
	if tx.x.sequencer().mode() == order.Off {
		return tx.runEach(units, options, true)
	}
	if all, begun := tx.joinUnits(units), tx.begun; all != nil {
		tx.start(all, options)
		tx.x.Settle()
		if err := all.step.call.Err; err == nil || !recovery.Transient(err) && tx.x.shared.ResultOf(err).Outcome == Unknown {
			return tx.distribute(all, false)
		}
		tx.begun = begun // nothing was stored, and a slot must not fail because of another slot
	}
	return tx.runEach(units, options, false)
}

// joinUnits returns one unit with the operations of all units. It returns nil if two-phase commit would cost more, or need a higher level.
func (tx *Transaction) joinUnits(units []*unit) *unit {
	x := tx.x
	if len(units) <= fewSlots || x.Tracking != nil {
		return nil
	}
	all, levels := new(unit), x.Levels.forOp(x.Topology, units[0].ops[0], tx.at.Slot)
	apart := func(op command.Op) bool {
		return !(&runnable{op: op}).shareable(x, order.OneSlot) || x.Levels.forOp(x.Topology, op, tx.at.Slot) != levels
	}
	for _, u := range units {
		if slices.ContainsFunc(u.ops, apart) {
			return nil
		}
		all.ops, all.body.commands = append(all.ops, u.ops...), append(all.body.commands, u.body.commands...)
		all.results, all.step.write = append(all.results, u.results...), all.step.write || u.step.write
	}
	transaction := route.Operation{Write: true, Level: levelOf(levels, all.step.write), Compound: true}
	if x.choose(&transaction, tx.at.Slot).Path != route.Register {
		return nil
	}
	return all
}

// runEach runs units one after the other, or all at once. Units that need no other node share one wait for the disk.
func (tx *Transaction) runEach(units []*unit, options command.Options, atOnce bool) (abort resp.Value, ok bool) {
	done := 0
	for i, u := range units {
		overlaps := atOnce && (tx.begun || !u.step.write) // maxmemory may refuse the first write, and with it the transaction
		tx.start(u, options)
		if pending := u.step.call.Pending(); i < len(units)-1 && (pending && overlaps || !pending && !u.step.Reply.IsError()) {
			continue
		}
		tx.x.Settle()
		for ; done <= i; done++ {
			abort, ok = tx.distribute(units[done], false)
			if !ok {
				return abort, false
			}
		}
	}
	return abort, true
}
