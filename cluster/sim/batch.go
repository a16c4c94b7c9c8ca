package sim

import (
	"slices"

	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/engine/object"
)

// batchOp runs operations on the same keys one after the other, each on the changes of those before it.
type batchOp []*op

// batchOf is dynamo.Options.Batch.
func batchOf(ops []dynamo.Op) (dynamo.Op, int) {
	var all batchOp
	for _, each := range ops {
		o := each.(*op)
		if o.rec.script || slices.ContainsFunc(o.rec.commands, func(c command) bool { return o.w.plan.keys[c.key].class > classQueue }) {
			break // these find out as they run what they read
		}
		all = append(all, o)
	}
	return all, len(all)
}

// Reads implements dynamo.Op. It asks for all elements of each key of which a member needs any.
func (b batchOp) Reads() (rs object.ReadSet) {
	for _, o := range b {
		own := o.Reads()
		rs.Keys, rs.Ticks = own.Keys, rs.Ticks+max(own.Ticks, 1)
		for _, e := range own.Elements {
			if !slices.ContainsFunc(rs.Elements, func(have object.ElementRef) bool { return have.Key == e.Key }) {
				rs.Elements = append(rs.Elements, object.ElementRef{Key: e.Key})
			}
		}
	}
	slices.SortFunc(rs.Elements, func(a, b object.ElementRef) int { return a.Key - b.Key })
	return rs
}

// Eval implements dynamo.Op.
func (b batchOp) Eval(in *object.Input, v *object.View, m *object.Mutation) {
	m.Applied = true
	ticks := 0
	for _, o := range b {
		own, changes := *in, object.Mutation{}
		own.Stamp = in.Stamp.Tick(ticks)
		for i := range v.Keys {
			v.Keys[i].Look(own.Stamp.HLC)
		}
		o.batched = true
		o.Eval(&own, v, &changes)
		o.batched = false
		for _, c := range changes.Changes {
			c.Tick += ticks
			at := in.Stamp.Tick(c.Tick)
			v.Keys[c.Key].Look(at.HLC)
			v.Keys[c.Key].Apply(&c, at)
			m.Changes = append(m.Changes, c)
		}
		ticks += max(o.Reads().Ticks, 1)
	}
}
