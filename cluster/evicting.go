package cluster

import (
	"cmp"
	"math"
	"math/rand/v2"
	"slices"

	"github.com/rondokv/rondo/cluster/evict"
	"github.com/rondokv/rondo/engine/object"
)

// evictBatch bounds how many keys are let go at once.
const evictBatch = 64

// letGo deletes a few keys, the least used of those that it looks at, and returns their bytes; 0 when there were none to delete.
func (n *Node) letGo(policy evict.Policy, samples int, over int64) (freed int64, err error) {
	own := &n.evictor.own
	if own.keys() == 0 {
		return 0, nil
	}
	want := int(min(evictBatch, 1+over/max(1, own.bytes/own.keys())))
	keys, err := n.candidates(policy, max(runKeys, want*max(1, samples)))
	if err != nil || len(keys) == 0 {
		return 0, err
	}
	n.order(keys, policy)
	// Where few were found all of them would go otherwise.
	want = min(want, max(1, len(keys)/max(1, samples)))
	keys = slices.DeleteFunc(keys[:want], func(k candidate) bool { return !n.isPrimary(k.rk.Slot) }) // the ring may have changed
	var calls []*Call
	for i := range keys {
		k := &keys[i]
		c := new(Call)
		c.Op, c.Slot, c.Write, c.aside = &evictOp{keys: [1]object.KeyRef{k.rk.Ref}, slot: k.rk.Slot, node: n}, k.rk.Slot, true, true
		n.Start(c)
		calls = append(calls, c)
		if freed += k.bytes; freed >= over {
			break
		}
	}
	n.Finish(calls)
	for i, c := range calls {
		if c.Err != nil {
			freed -= keys[i].bytes // it is found again
			err = c.Err
		}
	}
	if freed > 0 {
		return freed, nil
	}
	return 0, err
}

// candidates draws keys that the policy lets go.
func (n *Node) candidates(policy evict.Policy, want int) (found []candidate, err error) {
	seen := map[string]bool{}
	// Where few keys have an expiry many are looked at in vain.
	for tries := 4 + 4*want/runKeys; tries > 0 && len(found) < want; tries-- {
		keys, err := n.draw(&n.evictor.own, runKeys)
		if err != nil {
			return nil, err
		}
		for _, k := range keys {
			if policy.Volatile() && k.expires == 0 && !k.expired || seen[string(k.key)] {
				continue
			}
			seen[string(k.key)] = true
			found = append(found, k)
		}
	}
	return found, nil
}

// order sorts keys, those first that go first: the expired, then by the policy.
func (n *Node) order(keys []candidate, policy evict.Policy) {
	uses, now := n.evictor.uses.Load(), ticksOf(n.clock.Read())
	for i := range keys {
		k := &keys[i]
		switch {
		case k.expired:
			k.rank = math.MaxInt64
		case policy == evict.VolatileTTL:
			k.rank = -k.expires
		case uses != nil:
			k.rank = uses.Idle(useHash(k.key), now)
		default:
			k.rank = rand.Int64()
		}
	}
	slices.SortFunc(keys, func(a, b candidate) int { return cmp.Compare(b.rank, a.rank) })
}

// evictOp deletes a key as DEL does.
type evictOp struct {
	keys [1]object.KeyRef
	slot object.Slot
	node *Node

	existed, expired bool // when it was evaluated. If neither, only expired fields were left
}

func (o *evictOp) Reads() object.ReadSet { return object.ReadSet{Keys: o.keys[:]} }

func (o *evictOp) Eval(_ *object.Input, v *object.View, m *object.Mutation) {
	k := &v.Keys[0]
	if o.existed, o.expired = k.Exists(), k.HidesExpired(); o.existed || o.expired || k.Row.HasElements {
		m.Delete(0)
	}
}

// Stored implements dynamo.Storer.
func (o *evictOp) Stored() {
	n, key := o.node, o.keys[0]
	switch {
	case o.expired:
		n.keyExpired(key)
	case !o.existed:
		n.fieldsRemoved(n.partitionOf(o.slot), key)
	default:
		n.evictor.evicted.Add(1)
		if tell := n.evictor.tell.Load(); tell != nil {
			(*tell)(key)
		}
	}
}
