package sim

import (
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/datatype/object"
)

// What a node lets go must be elsewhere. writes are about to be stored by n.
func (w *world) delivered(n *node, writes []object.Write) {
	drops := w.plan.rings.changes || w.plan.hintBytes > 0 || w.plan.limits.HintWindow > 0 // hints that nobody has taken
	for i := range writes {
		if writes[i].Row != nil {
			continue
		}
		if target, ok := object.ParseHintPrefix(writes[i].Key); !ok {
			w.handedOver(n, writes[i].Key)
		} else if !drops {
			w.hintTaken(n, w.nodeOf(target), writes[i].Key)
		}
	}
}

// hintTaken is the other half of I17: a hint goes only once its replica holds all that it says.
func (w *world) hintTaken(n, target *node, at []byte) {
	rk, row := n.stored(at, at[object.HintPrefixLen:])
	// A lazy disk acknowledges a hint before its sync, so a crash of the replica may lose the rows, as under "durability everysec".
	if row == nil || w.plan.has(featureLazy) && (!target.up || target.life > 1) {
		return
	}
	key := w.keyNamed(rk.Ref.Name)
	w.totals.Checks[checkHome]++
	if !target.holds(key, &rk, row) {
		w.fail("I17 home", key, "node %d drops a hint that node %d has not taken: %s\n%s", n.index, target.index, describeRow(len(rk.Sub) > 0, row), w.replicas(key))
	}
}

// handedOver is the other half of I20: a node that is no owner deletes a row only once an owner holds all that it says.
func (w *world) handedOver(n *node, at []byte) {
	rk, row := n.stored(at, at)
	if row == nil || object.IsLocalRow(at) {
		return
	}
	w.handedOverRow(n, &rk, row)
	_, err := object.EachPacked(at, row, func(at, row []byte) bool {
		rk, err := object.ParseRowKey(at)
		if err != nil {
			panic(err)
		}
		w.handedOverRow(n, &rk, row)
		return true
	})
	if err != nil {
		panic(err)
	}
}

func (w *world) handedOverRow(n *node, rk *object.RowKey, row []byte) {
	key := w.keyNamed(rk.Ref.Name)
	if n.isReplica(key) {
		return
	}
	w.totals.Checks[checkCleared]++
	owned := false
	for _, owner := range w.nodes {
		if owner != n && (owner.isReplica(key) || n.hasForOwner(key, owner)) {
			if owned = true; owner.holds(key, rk, row) {
				return
			}
		}
	}
	if owned && !w.keys[key].purged(rk, row) {
		w.fail("I20 cleared", key, "node %d is no owner and deletes what no owner has: %s\n%s", n.index, describeRow(len(rk.Sub) > 0, row), w.replicas(key))
	}
}

// purged reports whether an owner has had all of a key row, and has purged it. The present owners' watermarks may not show that:
// cache keys are purged by the clock, and an owner that has skipped its load has no watermark until its first round.
func (k *keyHistory) purged(rk *object.RowKey, row []byte) bool {
	var r object.KeyRow
	if len(rk.Sub) > 0 || r.DecodeRow(row) != nil {
		return false
	}
	r.StripLocal()
	k.without(&r)
	return r.IsZero()
}

// hasForOwner reports whether another node is an owner in the ring that n works by. In a later one it may be none any more: then it hands
// over what it has, as n did.
func (n *node) hasForOwner(key int, owner *node) bool {
	p := n.w.partitionOf(n.w.plan.keys[key].slot)
	return len(n.works) > p && n.w.rings[n.works[p]].Holds(ring.Partition(p), ring.NodeID(owner.id))
}

// stored returns the row under a key of n's store, nil for none and for that of a database. name is the row's key without a hint's prefix.
func (n *node) stored(at, name []byte) (object.RowKey, []byte) {
	row, err := n.store.Get(nil, at)
	if err != nil {
		panic(err)
	}
	rk, err := object.ParseRowKey(name)
	if err != nil || rk.Database {
		return rk, nil
	}
	return rk, row
}

// holds reports whether a row would change nothing where n stores a key.
func (n *node) holds(key int, rk *object.RowKey, row []byte) bool {
	k := n.keyState(key)
	k.Look(0)
	before := k.Digest(n.w.secret)
	var in object.KeyState
	var err error
	if len(rk.Sub) == 0 {
		if err = in.Row.DecodeRow(row); err == nil {
			in.Row.StripLocal()
		}
	} else {
		in.Elements = []object.ElementState{{Sub: rk.Sub}}
		err = in.Elements[0].Row.DecodeRow(row)
	}
	if err == nil {
		_, err = k.Merge(&in)
	}
	return err == nil && k.Digest(n.w.secret) == before
}
