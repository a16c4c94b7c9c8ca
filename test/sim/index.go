package sim

import (
	"bytes"

	"github.com/rondokv/rondo/datatype/object"
)

// I25: the index by score has each living member of a sorted set once, where its score is, and nothing else that a clear does not cover.

// checkIndexes looks at the index of each key that a batch has written to.
func (n *node) checkIndexes(writes []object.Write) {
	last := -1
	for i := range writes {
		if writes[i].Row == nil || !object.InIndex(writes[i].Key) {
			continue
		}
		rk, err := object.ParseRowKey(writes[i].Key)
		if err != nil {
			panic(err)
		}
		if key := n.w.keyNamed(rk.Ref.Name); key != last {
			n.checkIndex(key)
			last = key
		}
	}
}

// awaitsReindex reports whether a flush has fallen among the increments of a score. A flush writes no row of the key, so the index keeps the old
// score. Reads notice that and pass over the index, and the next write builds it again.
func (n *node) awaitsReindex(k object.KeyState) bool {
	k.Secret = &n.w.secret
	k.Look(0)
	if k.Clear != k.Database || !k.Uncounted() {
		return false
	}
	k.Recount(func(func([]byte, *object.ElementRow) bool) {})
	return k.Reindex()
}

// checkIndex compares the index rows of a key with its members.
func (n *node) checkIndex(key int) {
	k, plan := n.keyState(key), &n.w.plan.keys[key]
	clear := object.MaxOf(k.Database, k.Row.Tombstone)
	if n.awaitsReindex(k) {
		return
	}
	members := map[string]object.Stamp{}
	for i := range k.Elements {
		if e := &k.Elements[i]; k.Row.Indexed && e.Sub[0] == object.SubZSetMember && e.Row.Alive(clear, 0) {
			score, _ := e.Row.Shown(object.SubZSetMember, clear, 0)
			members[string(object.IndexSub(score, e.Sub))] = e.Row.Stamp
		}
	}
	row := object.AppendRowKey(nil, n.w.secret, plan.slot, plan.ref(), nil)
	lo, hi := append(bytes.Clone(row), object.SubZSetScore), append(bytes.Clone(row), object.SubZSetScore+1)
	err := n.store.Scan(lo, hi, func(at, bytes []byte) bool {
		n.w.totals.Checks[checkIndexed]++
		var e object.ElementRow
		sub := at[len(row):]
		if err := e.DecodeRow(bytes); err != nil {
			n.w.fail("I25 index", key, "node %d holds %x: %v", n.index, bytes, err)
			return false
		}
		if s, ok := members[string(sub)]; clear.Before(e.Stamp) && (!ok || s != e.Stamp) {
			n.w.fail("I25 index", key, "node %d has an index row %q of %v, the member's is of %v:\n%s", n.index, sub, e.Stamp, s, n.w.replicas(key))
			return false
		}
		delete(members, string(sub))
		return true
	})
	if err != nil {
		panic(err)
	}
	for sub := range members { //lint:sorted any will do
		n.w.fail("I25 index", key, "node %d has no index row %q:\n%s", n.index, sub, n.w.replicas(key))
		return
	}
}
