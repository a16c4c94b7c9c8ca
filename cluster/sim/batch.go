package sim

import (
	"slices"

	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/engine/object"
)

// batchOp runs operations one after the other, each on the changes of those before it.
type batchOp []*op

// batchOf is dynamo.Options.Batch.
func batchOf(ops []dynamo.Op) (dynamo.Op, int) {
	var all batchOp
	for _, each := range ops {
		o, ok := each.(*op)
		if !ok || o.rec.script || slices.ContainsFunc(o.rec.commands, func(c command) bool { return o.w.plan.keys[c.key].class > classQueue }) {
			break // these belong to the recovery, or find out as they run what they read
		}
		all = append(all, o)
	}
	return all, len(all)
}

// keys returns the keys of all members, in the order of the view.
func (b batchOp) keys() (keys []int) {
	for _, o := range b {
		for _, c := range o.rec.commands {
			if !slices.Contains(keys, c.key) {
				keys = append(keys, c.key)
			}
		}
	}
	return keys
}

// Reads implements dynamo.Op. It asks for all elements of each key of which a member needs any.
func (b batchOp) Reads() (rs object.ReadSet) {
	keys := b.keys()
	for _, key := range keys {
		rs.Keys = append(rs.Keys, b[0].w.plan.keys[key].ref())
	}
	for _, o := range b {
		own := o.Reads()
		rs.Ticks += max(own.Ticks, 1)
		for _, e := range own.Elements {
			e.Key = slices.Index(keys, o.rec.commands[e.Key].key)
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
	ticks, keys := 0, b.keys()
	for _, o := range b {
		own, changes := *in, object.Mutation{}
		own.Stamp = in.Stamp.Tick(ticks)
		if !o.rec.write {
			own.Stamp = object.Stamp{HLC: own.Stamp.HLC}
		}
		for i := range v.Keys {
			v.Keys[i].Look(own.Stamp.HLC)
		}
		o.batched, o.viewKeys = true, keys
		o.Eval(&own, v, &changes)
		o.batched, o.viewKeys = false, nil
		for _, c := range changes.Changes {
			c.Tick += ticks
			at := in.Stamp.Tick(c.Tick)
			v.Keys[c.Key].Look(at.HLC)
			v.Keys[c.Key].Apply(&c, at)
			m.Changes = append(m.Changes, c)
		}
		if o.rec.write {
			ticks += max(o.Reads().Ticks, 1)
		}
	}
}
