package dynamo

import (
	"slices"

	"github.com/rondokv/rondo/cluster/rows"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
)

// repairLate compares what a replica replied after the client was answered. If its rows differ from this node's, both take over
// what they lack. states are the rows in the reply, nil when they are the same as this node's were.
func (p *Partition) repairLate(op *operation, i int, states []object.KeyState) {
	if op.phase != lingering || op.replicate.sent != nil {
		return // all replicas are being sent the rows
	}
	defer p.finishLingering(op)
	g := &op.gather
	keys := len(g.read.Keys)
	answered, its := g.digests[op.self*keys:][:keys], g.digests[i*keys:][:keys]
	if len(g.final) > 0 {
		answered = g.final
	}
	if slices.Equal(its, answered) || i >= op.replicas || op.from == fromHints {
		return // hints are delivered by themselves
	}
	rows := p.mergeLate(op, i, its, states)
	if len(rows) == 0 {
		return
	}
	p.stats.Repairs++
	p.send(op.ids[i], &wire.Write{
		Header: p.header(op.id, 0), Slot: op.slot, Reason: wire.ReasonRepair, Rows: rows,
	})
}

// mergeLate merges the rows that replica i replied with into this node's, and returns the rows that the replica lacks. its are
// the digests of the replica's rows.
func (p *Partition) mergeLate(op *operation, i int, its []uint64, states []object.KeyState) (lacks []wire.Row) {
	reads := readSetOf(op.gather.read)
	x := &p.local
	defer x.Release()
	if err := p.loadView(x, &p.bufs, op.slot, &reads, fromData); err != nil {
		p.event(Event{Kind: EventCorrupt, Ref: reads.Keys[0], Err: err})
		return nil
	}
	for j, ref := range reads.Keys {
		k := &x.View.Keys[j]
		if k.Digest(p.opts.Secret) == its[j] {
			continue
		}
		if states != nil {
			if err := p.store.Key(k, op.slot, ref).LoadForMerge(&p.bufs, &op.gather.read.Keys[j], &states[j]); err != nil {
				p.event(Event{Kind: EventCorrupt, Ref: ref, Err: err})
				continue
			}
			lost, err := k.Merge(&states[j])
			if err != nil {
				p.event(Event{Kind: EventCorrupt, Peer: op.ids[i], Ref: ref, Err: err})
				continue
			}
			p.conflict(lost, ref)
		}
		p.putDatabase(ref.DB, k.Database)
		p.store.Key(k, op.slot, ref).Put(rows.Write{Scratch: &p.bufs, Index: j}, nil)
		if k.Digest(p.opts.Secret) == its[j] {
			continue // the replica was ahead
		}
		lacks = appendKeyRows(lacks, ref, k, nil)
		lacks = appendDatabaseRow(lacks, ref.DB, k.Database)
	}
	return lacks
}
