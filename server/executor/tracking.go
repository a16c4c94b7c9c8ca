package executor

import (
	"slices"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
)

// Track returns the operation to run in place of a command's operation. REQUIRES: x.Tracking is set.
func (x *Executor) Track(c *Command, op command.Op) command.Op {
	keys := op.Reads().Keys
	elsewhere := !c.Write && (x.Linear(keys, false) || x.Locate(keys).Several && !(c.Split != command.SplitNone && x.Splits(keys, false)))
	return x.Tracking.Track(c.Facts, op, elsewhere)
}

// InvalidateWrites invalidates the keys that a settled step may have written, for all clients of this node. In a cluster, a write may be
// answered before this node's replica has it, and before another replica has reported it.
func (x *Executor) InvalidateWrites(t *Step) {
	if !t.write || !x.invalidatesWrites() {
		return
	}
	eachOp(t.op, t.scatter, func(op command.Op) { x.invalidate(op, t.Report()) })
	if m := t.call.Multi; m != nil && ProgramOf(t.op) != nil && wrote(t.Report()) {
		x.invalidateKeys(m.Keys) // a home has found them
	}
}

func (x *Executor) invalidatesWrites() bool {
	tracker := x.shared.opt.Tracker
	return tracker != nil && tracker.Clients() > 0 && !x.Topology.Standalone()
}

// invalidate invalidates the keys of a write. report is nil unless a script has run to its end.
func (x *Executor) invalidate(op command.Op, report *command.Report) {
	if !wrote(report) {
		return
	}
	keys := op.Reads().Keys
	if p := ProgramOf(op); p != nil {
		keys = slices.Concat(keys, p.Declared())
	}
	x.invalidateKeys(keys)
}

func (x *Executor) invalidateKeys(keys []object.KeyRef) {
	names := make([][]byte, len(keys))
	for i := range keys {
		names[i] = keys[i].Name
	}
	x.shared.opt.Tracker.Invalidate(names, x.Tracking)
}

// wrote returns false if the report shows that a script has called no write command.
func wrote(report *command.Report) bool {
	return report == nil || slices.ContainsFunc(report.Commands, func(c command.CallCount) bool {
		facts := resp.Lookup(c.Name)
		return facts == nil || facts.Is(resp.Write)
	})
}

// Track registers the operations before an index for CLIENT TRACKING. Call it before a command that may change the tracking.
func (tx *Transaction) Track(end int) {
	client, plans := tx.x.Tracking, tx.Plans[tx.tracked:end]
	tx.tracked = end
	if client == nil {
		return
	}
	elsewhere := tx.linear || tx.at.Several && !tx.bySlot || tx.writes()
	for i := range plans {
		p := &plans[i]
		if p.Op != nil {
			p.Op = client.Track(p.Command.Facts, p.Op, elsewhere)
		}
		for j := 0; p.scatter != nil && j < len(p.scatter.Parts); j++ {
			part := &p.scatter.Parts[j]
			part.op = client.Track(p.Command.Facts, part.op, elsewhere)
		}
	}
}

// invalidateWrites is Executor.InvalidateWrites for a transaction.
func (tx *Transaction) invalidateWrites(plans []Plan) {
	for i := 0; i < len(plans) && tx.x.invalidatesWrites(); i++ {
		if p := &plans[i]; p.OnKeys() && p.Command.Write {
			eachOp(p.Op, p.scatter, func(op command.Op) { tx.x.invalidate(op, p.Report()) })
		}
	}
}
