package sim

import (
	"slices"

	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/engine/object"
)

// scheduleSweeps lets a node look for expired fields in its own rows now and then, and have them removed. A sweep is no write to the checks of
// tallies, so whatever it changes of what clients see is a failure.
func (w *world) scheduleSweeps() {
	expires := func(k keyPlan) bool { return k.class == classTally && k.expire }
	if !slices.ContainsFunc(w.plan.keys, expires) {
		return
	}
	r := w.plan.rng("field sweeps")
	var next func()
	next = func() {
		if w.phase != chaos {
			return
		}
		n := w.nodes[r.IntN(len(w.nodes))]
		for key := range w.plan.keys {
			if expires(w.plan.keys[key]) && n.up && n.pausedUntil <= w.now && len(n.parts) > 0 {
				n.sweep(key, r)
			}
		}
		w.after(r.around(100*millisecond), nil, next)
	}
	w.after(r.around(100*millisecond), nil, next)
}

func (n *node) sweep(key int, r rng) {
	k := n.keyState(key)
	k.Look(n.clock.Read())
	for i := range k.Elements {
		if sub := k.Elements[i].Sub; k.ElementExpiryPassed(sub) {
			n.w.callWith(n, r, [2]quorum.Choice{atQuorum, atQuorum}, nil, func(*client) command {
				return command{verb: verbHSweep, key: key, field: sub[1]}
			})
		}
	}
}

// runSweep evaluates the operation that real nodes run. REQUIRES: the command is the only one of its operation.
func runSweep(c *command, res *result, k *object.KeyState, m *object.Mutation) {
	sub := subOf(c)
	if i, ok := k.FindElement(sub); ok {
		tombstone, _ := k.Elements[i].Row.ExpiryTombstone(k.Clear, res.stamp.HLC)
		res.swept = tombstone.Stamp
	}
	op := dynamo.ExpiryOp{Fields: [][]byte{sub}}
	op.Eval(nil, &object.View{Keys: []object.KeyState{*k}}, m)
}
