package dynamo

import (
	"slices"

	"github.com/rondokv/rondo/cluster/rows"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
)

// repairLate compares what a replica replied after the client was answered. If its rows differ from this node's, both take over
// what they lack. states are the rows in the reply, nil when they are the same as this node's were.
func (co *coordinator) repairLate(op *operation, i int, states []object.KeyState) {
	if op.phase != lingering || op.replicate.sent != nil {
		return // all replicas are being sent the rows
	}
	defer co.ops.finishLingering(op)
	g := &op.gather
	keys := len(g.read.Keys)
	answered, its := g.digests[op.self*keys:][:keys], g.digests[i*keys:][:keys]
	if len(g.final) > 0 {
		answered = g.final
	}
	if slices.Equal(its, answered) || i >= op.replicas || op.from == fromHints {
		return // hints are delivered by themselves
	}
	rows := co.mergeLate(op, i, its, states)
	if len(rows) == 0 {
		return
	}
	co.stats.Repairs++
	co.out.send(op.ids[i], &wire.Write{
		Header: co.out.header(op.id, 0), Slot: op.slot, Reason: wire.ReasonRepair, Rows: rows,
	})
}

// mergeLate merges the rows that replica i replied with into this node's, and returns the rows that the replica lacks. its are
// the digests of the replica's rows.
func (co *coordinator) mergeLate(op *operation, i int, its []uint64, states []object.KeyState) (lacks []wire.Row) {
	reads := readSetOf(op.gather.read)
	x := &co.local
	defer x.Release()
	if err := co.loadView(x, &co.bufs, op.slot, &reads, fromData); err != nil {
		co.out.event(localEvent{Kind: EventCorrupt, Ref: reads.Keys[0], Err: err})
		return nil
	}
	for j, ref := range reads.Keys {
		k := &x.View.Keys[j]
		if k.Digest(co.opts.Secret) == its[j] {
			continue
		}
		if states != nil {
			if err := co.store.Key(k, op.slot, ref).LoadForMerge(&co.bufs, &op.gather.read.Keys[j], &states[j]); err != nil {
				co.out.event(localEvent{Kind: EventCorrupt, Ref: ref, Err: err})
				continue
			}
			lost, err := k.Merge(&states[j])
			if err != nil {
				co.out.event(localEvent{Kind: EventCorrupt, Peer: op.ids[i], Ref: ref, Err: err})
				continue
			}
			co.conflict(lost, ref)
		}
		if object.Paged(k) && !op.gather.read.Keys[j].Count {
			continue // some pages must not spread without the others: see raiseForPages
		}
		co.putDatabase(ref.DB, k.Database)
		co.store.Key(k, op.slot, ref).Put(rows.Write{Scratch: &co.bufs, Index: j}, nil)
		if k.Digest(co.opts.Secret) == its[j] {
			continue // the replica was ahead
		}
		lacks = appendKeyRows(lacks, ref, k, nil)
		lacks = appendDatabaseRow(lacks, ref.DB, k.Database)
	}
	return lacks
}
