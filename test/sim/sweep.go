package sim

import (
	"slices"

	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/datatype/object"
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
			if expires(w.plan.keys[key]) && n.up && n.pausedUntil <= w.now && len(n.parts) > 0 && n.clock.Confirmed() {
				n.sweep(key, r)
				if r.chance(0.3) {
					n.addExpiringField(key, r)
				}
			}
		}
		w.after(r.around(100*millisecond), nil, next)
	}
	w.after(r.around(100*millisecond), nil, next)
}

// addExpiringField gives the next sweeps a field to remove, because the clients seldom leave one.
func (n *node) addExpiringField(key int, r rng) {
	field := fieldName(r.IntN(fields))
	call := func(v verb, then func()) {
		n.w.callWith(n, r, [2]quorum.Choice{atQuorum, atQuorum}, then, func(*client) command {
			return command{verb: v, key: key, field: field, n: 5}
		})
	}
	call(verbHIncr, func() { call(verbHExpire, nil) })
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
	op := request.ExpiryOp{Fields: [][]byte{sub}}
	op.Eval(&object.Input{Stamp: res.stamp}, &object.View{Keys: []object.KeyState{*k}}, m)
}
