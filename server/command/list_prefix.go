package command

import (
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/resp"
)

// LREM, LINSERT and LPOS search a list from one end, and stop at a match. They read the first elements, and more only if these do not decide
// the result. On a ring each further read costs a round trip, so the prefix grows fast.
const firstPrefix, prefixGrowth = 256, 32

// evalPrefix evaluates an operation over a prefix of a list. Unless the prefix is complete it may return false, without having changed m: it
// is then called again with a longer prefix.
type evalPrefix func(in *object.Input, k *object.KeyState, p prefix, m *object.Mutation) (resp.Value, bool)

// prefix is the first elements from one end of a list.
type prefix struct {
	found    []element
	complete bool // the operation may look at no other element
}

// newOnPrefix returns an operation that looks at the elements within limit at most. An endless search, which no match can stop, reads all of
// them at once.
func newOnPrefix(name []byte, db uint8, limit reach, endless bool, eval evalPrefix) *onList {
	first := limit
	if !endless {
		first.n = min(limit.n, firstPrefix)
	}
	o := newOnList(name, db, first, nil)
	o.eval = func(in *object.Input, k *object.KeyState, found []element, m *object.Mutation) resp.Value {
		complete := int64(len(found)) < o.reach.n || o.reach.n == limit.n
		if reply, done := eval(in, k, prefix{found, complete}, m); done {
			return reply
		}
		if o.reach.n = min(o.reach.n*prefixGrowth, limit.n); o.reach.n > maxRun {
			o.reach.n = limit.n
		}
		return o.evalReach(in, k, m)
	}
	return o
}
