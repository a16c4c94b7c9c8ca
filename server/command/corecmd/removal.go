package corecmd

import (
	"slices"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
)

// A command that removes most of a large collection replaces the key with the elements that stay. See "Large removals" in
// docs/design/collections.md.

// manyRemoved is from how many elements on a removal may replace the key with the elements that stay.
const manyRemoved = object.BulkElements

// Amounts of memory, in bytes.
const (
	removalCost = 1500 // of an element that is removed by itself
	elementSize = 48   // of a command.Element
	valueSize   = 56   // of a resp.Value
)

// mayRewrite reports whether a removal may replace its key. That clears all earlier elements, so the operation must have seen them.
func mayRewrite(in *object.Input) bool { return in.Alone || in.Ordered }

// rewrites reports whether the removal of some of n elements replaces the key.
func rewrites(in *object.Input, removed, n int) bool {
	return removed >= max(manyRemoved, n-removed) && mayRewrite(in)
}

// keepOnly replaces a key with n of its elements.
func keepOnly(m *object.Mutation, key int, k *object.KeyState, n int, element func(i int) (sub, value []byte)) {
	first := len(m.Changes)
	storeResult(m, key, k, n, element)
	for i := range m.Changes[first:] {
		m.Changes[first+i].Kept = true
	}
	if at := k.ExpireAt(); at != 0 && n > 0 {
		m.Expire(key, at)
	}
}

// keepElements is keepOnly for elements with the names of command.LiveElements.
func keepElements(m *object.Mutation, key int, k *object.KeyState, kept []command.Element) {
	kind := []byte{k.Type().Kind()}
	keepOnly(m, key, k, len(kept), func(i int) (sub, value []byte) { return slices.Concat(kind, kept[i].Name), kept[i].Value })
}

// notifyRemoval is the notifier of a command that may use keepOnly. Its events are the same as if it had deleted each element.
func notifyRemoval(name string) command.Notifier {
	return func(o *command.Noting, ts []command.Touch) {
		for i := range ts {
			ts[i].Deleted, ts[i].Expires = false, false
		}
		o.Changed(name, ts)
	}
}

// encodedRef asks for all live elements of a key, in a form that takes little more memory than their bytes. None can be changed by itself.
func encodedRef(key int) object.ElementRef {
	ref := command.LiveRef(key)
	ref.Bulk = true
	return ref
}

// decodeElements is command.LiveElements for a view that encodedRef has asked for. It returns false if the operation is refused.
func decodeElements(k *object.KeyState, m *object.Mutation) ([]command.Element, bool) {
	if object.Encoded(k) == nil {
		return command.LiveElements(k, k.Type()), true
	}
	n := memberCount(k)
	if !m.Budget.Take(n * elementSize) {
		return nil, false
	}
	elements := make([]command.Element, 0, n)
	for sub, value := range object.Contents(k).All() {
		elements = append(elements, command.Element{Name: sub[1:], Value: value})
	}
	return elements, true
}

// drain is a pop that may take most elements of the first key that exists. It counts the elements first. Then it replaces the key, or leaves
// the work to the ordinary pop.
type drain struct {
	command.Op // the ordinary pop
	shows      object.Type
	count      int64
	// arrange moves the elements that the pop takes to the front, in the order of the reply.
	arrange func(all []command.Element, random uint64)
	reply   func(key int, popped []command.Element) resp.Value

	stage drainStage
	key   int // which key readsAll reads
}

type drainStage uint8

const (
	readsCounts drainStage = iota
	readsAll
	popsEach
)

// ordinaryPop returns a pop without its drain.
func ordinaryPop(op command.Op) command.Op {
	if d, ok := op.(*drain); ok {
		return d.Op
	}
	return op
}

// Reads implements Op.
func (o *drain) Reads() object.ReadSet {
	reads := o.Op.Reads()
	if o.stage == popsEach {
		return reads
	}
	reads.Elements = nil
	for key := range reads.Keys {
		reads.Elements = append(reads.Elements, object.ElementRef{Key: key, Count: true})
	}
	if o.stage == readsAll {
		reads.Elements = append(reads.Elements, encodedRef(o.key))
	}
	return reads
}

// Eval implements Op.
func (o *drain) Eval(in *object.Input, v *object.View, m *object.Mutation) resp.Value {
	if o.stage == popsEach {
		return o.Op.Eval(in, v, m)
	}
	key := 0
	for key < len(v.Keys)-1 && !v.Keys[key].Exists() {
		key++
	}
	k := &v.Keys[key]
	switch n := memberCount(k); {
	case k.Type() != o.shows || !rewrites(in, o.taken(n), n):
		o.stage = popsEach
	case o.stage == readsAll && o.key == key:
		return o.rewrite(in, key, k, m)
	default:
		o.stage, o.key = readsAll, key
	}
	m.ReadMore()
	return resp.Value{}
}

// taken returns how many of n elements the pop takes.
func (o *drain) taken(n int) int { return int(min(o.count, int64(n))) }

func (o *drain) rewrite(in *object.Input, key int, k *object.KeyState, m *object.Mutation) resp.Value {
	elements, ok := decodeElements(k, m)
	n, replyEach := o.taken(len(elements)), valueSize
	if o.shows == object.TypeSortedSet { // a pair of a name and a score, and the member
		replyEach = 3*valueSize + elementSize
	}
	if !ok || !m.Budget.Take(n*replyEach) {
		return resp.Value{}
	}
	o.arrange(elements, in.Rand)
	keepElements(m, key, k, elements[n:])
	return o.reply(key, elements[:n])
}
