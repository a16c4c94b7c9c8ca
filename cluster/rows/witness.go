package rows

import (
	"bytes"
	"slices"

	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// A witness is a live element that replicas compare only to agree that its key exists, and on its type. The search for a witness reads a
// limited number of rows, whatever the size of the collection.

const (
	maxWitnesses    = 64       // of a partition; at the limit, all are forgotten
	maxWitnessName  = 256      // bytes of a sub that is remembered
	recentWitnesses = 4        // how many recently changed elements a search tries
	witnessRows     = 32       // how many rows a search scans
	smallWitness    = 1 << 10  // bytes of a row that ends a search
	witnessBytes    = 64 << 10 // how many bytes a search scans
)

// anyElement is a sub that no element has, because a position in a list is never empty. A question that names it says that the asker has no
// live element. A replica that has live elements then sends its Evidence.
const anyElement = string(rune(object.SubListElement))

// AnyElement returns the sub with which an asker that has no witness asks for the witnesses of a replica.
func AnyElement() []byte { return []byte(anyElement) }

func isAnyElement(sub []byte) bool { return string(sub) == anyElement }

// AsksForAny reports whether a question names AnyElement.
func AsksForAny(ask *wire.KeyRead) bool {
	return !ask.Count && slices.ContainsFunc(ask.Elements, isAnyElement)
}

// Contradicts reports whether a key has live elements, although the asker has none. Their digests cannot show that.
func Contradicts(k *object.KeyState, ask *wire.KeyRead) bool {
	return k.ShowsElements() && AsksForAny(ask)
}

// SumOf returns wire.KeyRead.Sum for a key, which is 0 if no element is alive. It reads no element.
func SumOf(k *object.KeyState) uint64 {
	if !k.ShowsElements() {
		return 0
	}
	return max(k.Sum(), 1)
}

// LikelyWitness returns wire.KeyRead.Witness without reading a row. inView says that an element of the view may be the witness.
func (key Key) LikelyWitness(inView bool) []byte {
	k := key.state
	for i := 0; inView && i < len(k.Elements); i++ {
		if e := &k.Elements[i]; k.Shows(&e.Row) && len(e.Sub) <= maxWitnessName {
			return bytes.Clone(e.Sub) // the message outlives the view
		}
	}
	if key.caches == nil {
		return nil
	}
	sub := key.caches.witnesses[k.KeyHash(&key.opts.Secret, key.ref.Name)]
	if sub == nil || holdsElement(k.Elements, sub) {
		return nil
	}
	return sub
}

// LoadWitness adds a live element to the view that the view lacks, and returns its sub; nil if it finds none. REQUIRES: the key is Ready.
func (key Key) LoadWitness(s *Scratch) (sub []byte, err error) {
	if key.state.Row.Packed != nil {
		var search witnessSearch
		for sub, e := range key.state.Row.Packed.All() {
			if !search.offer(key.state, sub, e) {
				break
			}
		}
		return key.TryWitness(s, search.best)
	}
	c, hash := key.cache(), key.state.KeyHash(&key.opts.Secret, key.ref.Name)
	sub, err = key.TryWitness(s, c.witnesses[hash])
	if sub != nil || err != nil {
		return sub, err
	}
	sub, err = key.recentWitness(s)
	if sub == nil && err == nil {
		sub, err = key.firstWitness(s)
	}
	if sub != nil && len(sub) <= maxWitnessName {
		if c.witnesses == nil || len(c.witnesses) >= maxWitnesses {
			c.witnesses = make(map[uint64][]byte)
		}
		c.witnesses[hash] = sub
	}
	return sub, err
}

// TryWitness adds an element to the view if it can be a witness, and then returns sub.
func (key Key) TryWitness(s *Scratch, sub []byte) ([]byte, error) {
	k := key.state
	at, known := k.FindElement(sub)
	if len(sub) == 0 || known {
		return nil, nil
	}
	e, stored, err := key.readElement(s, sub)
	if !stored || !canWitness(k, sub, &e) {
		return nil, err
	}
	k.InsertElement(at, sub).Row = e
	return sub, nil
}

// HasWitness reports whether a stored element can be a witness. It does not change the view.
func (key Key) HasWitness(s *Scratch, sub []byte) (bool, error) {
	e, stored, err := key.readElement(s, sub)
	return stored && canWitness(key.state, sub, &e), err
}

// canWitness rules out an element with an anchor, because a replica that differs would send it alone.
func canWitness(k *object.KeyState, sub []byte, e *object.ElementRow) bool {
	return k.Shows(e) && anchorOf(sub, e) == nil
}

// recentWitness tries the latest changes. In a queue, these elements stay longest, and tombstones may surround them.
func (key Key) recentWitness(s *Scratch) ([]byte, error) {
	r := key.recentOf(key.rowKey(nil), key.state.Sum())
	if r == nil {
		return nil, nil
	}
	for _, c := range slices.Backward(r.changes[max(0, len(r.changes)-recentWitnesses):]) {
		sub, err := key.TryWitness(s, bytes.Clone(c.Sub))
		if sub != nil || err != nil {
			return sub, err
		}
	}
	return nil, nil
}

// firstWitness scans the first rows of the last kind that has live elements. Anchors are of that kind.
func (key Key) firstWitness(s *Scratch) ([]byte, error) {
	k := key.state
	var kind byte
	for i := range k.Row.Summaries {
		if next := k.Row.Summaries[i].Kind; k.Count(next) > 0 {
			kind = next
		}
	}
	var search witnessSearch
	err := key.scan(key.betweenEdges(kind), func(sub []byte, e *object.ElementRow) bool { return search.offer(k, sub, e) })
	if err != nil {
		return nil, err
	}
	return key.TryWitness(s, search.best)
}

// witnessSearch finds a small element among the first rows, since every write will read it.
type witnessSearch struct {
	best        []byte
	size        int // of the row of best
	rows, bytes int // that it has seen
}

// offer looks at a row, and reports whether the search goes on.
func (w *witnessSearch) offer(k *object.KeyState, sub []byte, e *object.ElementRow) bool {
	if holdsElement(k.Elements, sub) {
		return true
	}
	size := e.EncodedLen()
	if canWitness(k, sub, e) && (w.best == nil || size < w.size) {
		w.best, w.size = bytes.Clone(sub), size
	}
	w.rows, w.bytes = w.rows+1, w.bytes+size
	return (w.best == nil || w.size > smallWitness) && w.rows < witnessRows && w.bytes < witnessBytes
}
