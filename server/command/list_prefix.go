package command

import (
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/resp"
)

// onPrefix is an operation that searches a list from one end, and stops at a match: LREM, LINSERT and LPOS. It reads the first elements, and
// more only if they do not decide the result. On a ring each further read costs a round trip, so the prefix grows fast.
type onPrefix struct {
	oneKey
	tally
	elements [2]object.ElementRef // the prefix, and the length of the list
	counts   bool                 // the reply depends on the length
	reach    reach                // the prefix
	limit    int64                // how many elements the operation may look at
	eval     evalPrefix
}

const firstPrefix, prefixGrowth = 256, 32

// evalPrefix evaluates an operation over a prefix of a list. Unless the prefix is complete it may return false, without having changed m: it
// is then called again with a longer prefix.
type evalPrefix func(in *object.Input, k *object.KeyState, p prefix, m *object.Mutation) (resp.Value, bool)

// prefix is the first elements from one end of a list.
type prefix struct {
	found    []element
	complete bool // the operation may look at no other element
}

// newOnPrefix returns an operation that looks at the elements within limit at most.
func newOnPrefix(name []byte, db uint8, limit reach, eval evalPrefix) *onPrefix {
	o := &onPrefix{oneKey: onKey(name, db), reach: reach{side: limit.side, n: min(limit.n, firstPrefix)}, limit: limit.n, eval: eval}
	o.elements = [2]object.ElementRef{o.reach.ref(0), {Count: true}}
	return o
}

// readAll is for an operation that no match can stop.
func (o *onPrefix) readAll() {
	o.reach.n = o.limit
	o.elements[0] = o.reach.ref(0)
}

// Reads implements Op.
func (o *onPrefix) Reads() object.ReadSet {
	if o.counts {
		return object.ReadSet{Keys: o.keys[:], Elements: o.elements[:]}
	}
	return object.ReadSet{Keys: o.keys[:], Elements: o.elements[:1]}
}

// Eval implements Op.
func (o *onPrefix) Eval(in *object.Input, v *object.View, m *object.Mutation) resp.Value {
	k := &v.Keys[0]
	o.lookUp(k)
	if err := mismatch(k, object.TypeList); err != "" {
		return err.Value()
	}
	for {
		found, ok := o.reach.of(k, &o.elements[0], m)
		if !ok {
			return resp.Value{}
		}
		complete := int64(len(found)) < o.reach.n || o.reach.n == o.limit
		if reply, done := o.eval(in, k, prefix{found, complete}, m); done {
			return reply
		}
		if o.reach.n = min(o.reach.n*prefixGrowth, o.limit); o.reach.n > maxRun {
			o.reach.n = o.limit
		}
	}
}
