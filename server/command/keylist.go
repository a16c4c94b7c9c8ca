package command

import (
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
)

// oneKey is the read set of an operation on one key. The array saves an allocation.
type oneKey struct {
	Defaults
	keys [1]object.KeyRef
}

func onKey(name []byte, db uint8) oneKey {
	return oneKey{keys: [1]object.KeyRef{{DB: db, Name: name}}}
}

// Reads implements Op.
func (o *oneKey) Reads() object.ReadSet { return object.ReadSet{Keys: o.keys[:]} }

// evalKey evaluates an operation on one key, which has index 0.
type evalKey func(in *object.Input, k *object.KeyState, m *object.Mutation) resp.Value

// keyOp is an operation on one key that reads no element. Its arguments are bound in eval, which costs an allocation. So the most frequent
// commands have types of their own.
type keyOp struct {
	oneKey
	tally
	shows object.Type // eval is not called for a key of another type; TypeNone for any
	heads bool        // see object.ReadSet.Heads
	eval  evalKey
}

func newKeyOp(t object.Type, name []byte, db uint8, eval evalKey) *keyOp {
	return &keyOp{oneKey: onKey(name, db), shows: t, eval: eval}
}

// Reads implements Op.
func (o *keyOp) Reads() object.ReadSet {
	return object.ReadSet{Keys: o.keys[:], Strings: o.shows == object.TypeString, Heads: o.heads}
}

// Eval implements Op.
func (o *keyOp) Eval(in *object.Input, v *object.View, m *object.Mutation) resp.Value {
	k := &v.Keys[0]
	if err := o.look(k); err != "" {
		return err.Value()
	}
	return o.eval(in, k, m)
}

// look notes the key, and returns WRONGTYPE if it shows another type than the operation is for.
func (o *keyOp) look(k *object.KeyState) resp.Error {
	o.lookUp(k)
	return mismatch(k, o.shows)
}

// keyList is the read set of an operation on several keys, no two equal however often an argument names one.
type keyList struct {
	Defaults
	keys []object.KeyRef
	// place[i] is the index in keys of the i-th argument that names a key; nil when they are in step.
	place []int32
	one   [1]object.KeyRef
}

// at returns the index in keys of the i-th argument that names a key.
func (l *keyList) at(i int) int {
	if l.place == nil {
		return i
	}
	return int(l.place[i])
}

// named returns how many arguments name a key.
func (l *keyList) named() int {
	if l.place == nil {
		return len(l.keys)
	}
	return len(l.place)
}

// fewKeys is up to how many keys comparing each with each beats a map.
const fewKeys = 8

// fill takes every step-th argument for a key. It is called once, when l is where it will stay.
func (l *keyList) fill(args [][]byte, step int, db uint8) {
	n := (len(args) + step - 1) / step
	if n == 1 {
		l.one[0] = object.KeyRef{DB: db, Name: args[0]}
		l.keys = l.one[:]
		return
	}
	u := union{keys: make([]object.KeyRef, 0, n)}
	if n > fewKeys {
		u.seen = make(map[unionKey]int32, n)
	}
	for i := range n {
		p := u.add(object.KeyRef{DB: db, Name: args[i*step]})
		if int(p) != i && l.place == nil {
			l.place = make([]int32, i, n)
			for j := range l.place {
				l.place[j] = int32(j)
			}
		}
		if l.place != nil {
			l.place = append(l.place, p)
		}
	}
	l.keys = u.keys
}

// Reads implements Op.
func (l *keyList) Reads() object.ReadSet { return object.ReadSet{Keys: l.keys} }
