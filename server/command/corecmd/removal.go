package corecmd

import (
	"slices"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
)

// A large removal replaces the key with the elements that stay, if that is cheaper than deleting each element. See "Large removals" in
// docs/design/collections.md.

// manyRemoved is from how many short elements on a removal may replace the key with the elements that stay.
const manyRemoved = object.BulkElements

// Amounts of memory, in bytes.
const (
	removalCost  = 1500                      // of an element that is removed or rewritten, beside its bytes
	largeRemoval = manyRemoved * removalCost // a cheaper removal never replaces its key
	elementSize  = 48                        // of a command.Element
	valueSize    = 56                        // of a resp.Value
)

// How often the bytes of an element are in memory.
const removedCopies, rewrittenCopies = 2, 4

// weight is the size of some elements of a key.
type weight struct {
	elements int
	bytes    int // of their names and values
}

// weightOf returns the weight of all elements of a key.
func weightOf(k *object.KeyState) weight {
	s, _ := k.Counted(command.ElementKind(k.Type()))
	return weight{memberCount(k), int(max(s.Bytes, 0))}
}

func weigh(elements []command.Element) weight {
	w := weight{elements: len(elements)}
	for _, e := range elements {
		w.bytes += len(e.Name) + len(e.Value)
	}
	return w
}

// scaled returns the weight of n elements that are like those of w.
func (w weight) scaled(n int) weight { return weight{n, w.bytes / max(w.elements, 1) * n} }

func (w weight) without(part weight) weight {
	return weight{max(w.elements-part.elements, 0), max(w.bytes-part.bytes, 0)}
}

// toRemove returns the memory for deleting each of the elements.
func (w weight) toRemove() int { return w.elements*removalCost + removedCopies*w.bytes }

// toRewrite returns the memory for replacing a key with the elements.
func (w weight) toRewrite() int { return w.elements*removalCost + rewrittenCopies*w.bytes }

// mayRewrite reports whether a removal may replace its key. That clears all earlier elements, so the operation must have seen them.
func mayRewrite(in *object.Input) bool { return in.Alone || in.Ordered }

// rewrites reports whether a removal replaces its key.
func rewrites(in *object.Input, gone, kept weight) bool {
	return gone.toRemove() >= max(largeRemoval, kept.toRewrite()) && mayRewrite(in)
}

// rewritesShort is rewrites for the removal of some of n elements, if all elements are short.
func rewritesShort(in *object.Input, removed, n int) bool {
	return rewrites(in, weight{elements: removed}, weight{elements: n - removed})
}

// firstProbe is how many of the elements that stay are read first, to learn their size.
const firstProbe = 16

// nextProbe returns how many of the elements that stay may be read next. gone and kept are the elements that were read so far. A key with
// far more bytes than gone suggests has long elements at an unknown place, so the reads grow slowly.
func nextProbe(all, gone, kept weight) int {
	if kept.elements > 0 && all.bytes <= 2*gone.scaled(all.elements).bytes {
		return all.elements + 1
	}
	return kept.elements + kept.elements/4 + firstProbe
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
	case k.Type() != o.shows || !rewritesShort(in, o.taken(n), n):
		o.stage = popsEach
	case o.taken(n) < n && weightOf(k).bytes > o.taken(n)*removalCost: // reading all elements may cost more than the ordinary pop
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
	if !rewrites(in, weight{elements: n}, weigh(elements[n:])) { // the reply needs the bytes of the popped elements either way
		o.stage = popsEach
		m.ReadMore()
		return resp.Value{}
	}
	keepElements(m, key, k, elements[n:])
	return o.reply(key, elements[:n])
}
