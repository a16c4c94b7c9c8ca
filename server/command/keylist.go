package command

import (
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
)

// OneKey is the read set of an operation on one key. The array saves an allocation.
type OneKey struct {
	Defaults
	Keys [1]object.KeyRef
}

// OnKey returns the read set of one key.
func OnKey(name []byte, db uint8) OneKey {
	return OneKey{Keys: [1]object.KeyRef{{DB: db, Name: name}}}
}

// Reads implements Op.
func (o *OneKey) Reads() object.ReadSet { return object.ReadSet{Keys: o.Keys[:]} }

// EvalKey evaluates an operation on one key, which has index 0.
type EvalKey func(in *object.Input, k *object.KeyState, m *object.Mutation) resp.Value

// KeyOp is an operation on one key that reads no element. Its arguments are bound in eval, which costs an allocation. So the most frequent
// commands have types of their own.
type KeyOp struct {
	OneKey
	Tally
	shows object.Type // eval is not called for a key of another type; TypeNone for any
	Heads bool        // see object.ReadSet.Heads
	eval  EvalKey
}

// NewKeyOp returns an operation on a key of type t, or of any type if t is TypeNone.
func NewKeyOp(t object.Type, name []byte, db uint8, eval EvalKey) *KeyOp {
	return &KeyOp{OneKey: OnKey(name, db), shows: t, eval: eval}
}

// Reads implements Op.
func (o *KeyOp) Reads() object.ReadSet {
	return object.ReadSet{Keys: o.Keys[:], Strings: o.shows == object.TypeString, Heads: o.Heads}
}

// Eval implements Op.
func (o *KeyOp) Eval(in *object.Input, v *object.View, m *object.Mutation) resp.Value {
	k := &v.Keys[0]
	if err := o.Look(k); err != "" {
		return err.Value()
	}
	return o.eval(in, k, m)
}

// Look notes the key, and returns WRONGTYPE if it shows another type than the operation is for.
func (o *KeyOp) Look(k *object.KeyState) resp.Error {
	o.LookUp(k)
	return Mismatch(k, o.shows)
}

// KeyList is the read set of an operation on several keys, no two equal however often an argument names one.
type KeyList struct {
	Defaults
	Keys []object.KeyRef
	// place[i] is the index in keys of the i-th argument that names a key; nil when they are in step.
	place []int32
	one   [1]object.KeyRef
}

// At returns the index in keys of the i-th argument that names a key.
func (l *KeyList) At(i int) int {
	if l.place == nil {
		return i
	}
	return int(l.place[i])
}

// Named returns how many arguments name a key.
func (l *KeyList) Named() int {
	if l.place == nil {
		return len(l.Keys)
	}
	return len(l.place)
}

// fewKeys is up to how many keys comparing each with each beats a map.
const fewKeys = 16

// Fill takes every step-th argument for a key. It is called once, when l is where it will stay.
func (l *KeyList) Fill(args [][]byte, step int, db uint8) {
	n := (len(args) + step - 1) / step
	if n == 1 {
		l.one[0] = object.KeyRef{DB: db, Name: args[0]}
		l.Keys = l.one[:]
		return
	}
	u := Union{Keys: make([]object.KeyRef, 0, n)}
	if n > fewKeys {
		u.seen = make(map[unionKey]int32, n)
	}
	for i := range n {
		p := u.Add(object.KeyRef{DB: db, Name: args[i*step]})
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
	l.Keys = u.Keys
}

// Reads implements Op.
func (l *KeyList) Reads() object.ReadSet { return object.ReadSet{Keys: l.Keys} }
