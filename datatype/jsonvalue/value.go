package jsonvalue

import (
	"math"
	"math/big"
	"slices"
)

// Kind is the type of a value.
type Kind uint8

// The kinds of values.
const (
	Null Kind = iota
	Boolean
	Integer
	Float
	String
	Array
	Object
	// Raw is a value of any kind that is not parsed. It can only be stored, or appended in the compact format.
	Raw
)

// String returns the name that JSON.TYPE gives the kind.
func (k Kind) String() string {
	return [...]string{"null", "boolean", "integer", "number", "string", "array", "object", "raw"}[k]
}

// Value is a JSON value. The zero Value is null. A copy shares its Items and Members with the original; see Clone.
type Value struct {
	Kind     Kind
	unsigned bool   // an Integer above math.MaxInt64
	bits     uint64 // of a Boolean, an Integer or a Float; the depth of a Raw value from Compact

	// Before and After count the items or members that were not loaded, on each side of the loaded ones.
	Before, After int32

	Text    string   // of a String or a Raw value; valid UTF-8
	Items   []Value  // of an Array
	Members []Member // of an Object, in order. Invariant: the names differ.
}

// Member is a named value in an object.
type Member struct {
	Name  string
	Value Value
}

// NewBool returns true or false.
func NewBool(b bool) Value {
	if b {
		return Value{Kind: Boolean, bits: 1}
	}
	return Value{Kind: Boolean}
}

// NewInt returns an Integer.
func NewInt(n int64) Value { return Value{Kind: Integer, bits: uint64(n)} }

// NewFloat returns a Float. REQUIRES: f is finite.
func NewFloat(f float64) Value { return Value{Kind: Float, bits: math.Float64bits(f)} }

// NewString returns a String.
func NewString(s string) Value { return Value{Kind: String, Text: s} }

// Bool reports whether v is true.
func (v *Value) Bool() bool { return v.Kind == Boolean && v.bits != 0 }

// IsNumber reports whether v is an Integer or a Float.
func (v *Value) IsNumber() bool { return v.Kind == Integer || v.Kind == Float }

// BigInt returns the value of any Integer, and nil for another kind.
func (v *Value) BigInt() *big.Int {
	switch {
	case v.Kind != Integer:
		return nil
	case v.unsigned:
		return new(big.Int).SetUint64(v.bits)
	}
	return big.NewInt(int64(v.bits))
}

// Int returns the value of an Integer. It reports false for another kind, and above math.MaxInt64.
func (v *Value) Int() (int64, bool) { return int64(v.bits), v.Kind == Integer && !v.unsigned }

// Float returns the float that is nearest to a number.
func (v *Value) Float() float64 {
	switch {
	case v.Kind == Float:
		return math.Float64frombits(v.bits)
	case v.unsigned:
		return float64(v.bits)
	}
	return float64(int64(v.bits))
}

// Size returns the number of items or members, whether they are loaded or not.
func (v *Value) Size() int { return int(v.Before) + v.Len() + int(v.After) }

// Len returns the number of loaded items or members.
func (v *Value) Len() int { return len(v.Items) + len(v.Members) }

// Child returns item i of an array, or the value of member i of an object.
func (v *Value) Child(i int) *Value {
	if v.Kind == Object {
		return &v.Members[i].Value
	}
	return &v.Items[i]
}

// Find returns the position of a member, or -1. It takes linear time; use an Index for many names.
func (v *Value) Find(name string) int {
	for i := range v.Members {
		if v.Members[i].Name == name {
			return i
		}
	}
	return -1
}

// Depth returns how deeply arrays and objects nest in v: 0 for 7, and 2 for [{}].
func (v *Value) Depth() int {
	if v.Kind == Raw {
		return int(v.bits)
	}
	if v.Kind != Array && v.Kind != Object {
		return 0
	}
	deepest := 0
	for i := range v.Len() {
		deepest = max(deepest, v.Child(i).Depth())
	}
	return deepest + 1
}

// Clone returns a copy that shares no items or members with v.
func (v *Value) Clone() Value {
	c := *v
	c.Items, c.Members = slices.Clone(v.Items), slices.Clone(v.Members)
	for i := range c.Len() {
		if child := c.Child(i); child.Kind == Array || child.Kind == Object {
			*child = child.Clone()
		}
	}
	return c
}

// Equal reports whether two values have the same kind and content. The order of members does not count.
func (v *Value) Equal(w *Value) bool {
	if v.Kind != w.Kind || v.bits != w.bits || v.unsigned != w.unsigned || v.Text != w.Text || v.Len() != w.Len() {
		return false
	}
	index := IndexOf(w)
	for i := range v.Len() {
		j := i
		if v.Kind == Object && v.Members[i].Name != w.Members[i].Name {
			j = index.Find(v.Members[i].Name)
		}
		if j < 0 || !v.Child(i).Equal(w.Child(j)) {
			return false
		}
	}
	return true
}

// Index finds members of one object in constant amortized time. While it is in use, members may only be appended.
type Index struct {
	object    *Value
	positions map[string]int // of the first len(positions) members
}

// maxScanned is the number of members up to which a scan is cheaper than a map.
const maxScanned = 32

// IndexOf returns an index of an object. It does no work until the first Find.
func IndexOf(object *Value) Index { return Index{object: object} }

// Find returns the position of a member, or -1.
func (x *Index) Find(name string) int {
	members := x.object.Members
	if len(members) <= maxScanned {
		return x.object.Find(name)
	}
	if x.positions == nil {
		x.positions = make(map[string]int, len(members))
	}
	for i := len(x.positions); i < len(members); i++ {
		x.positions[members[i].Name] = i
	}
	if i, ok := x.positions[name]; ok {
		return i
	}
	return -1
}

// Ensure returns the value of a member. It appends a missing member as null.
func (x *Index) Ensure(name string) *Value {
	i := x.Find(name)
	if i < 0 {
		i = len(x.object.Members)
		x.object.Members = append(x.object.Members, Member{Name: name})
	}
	return &x.object.Members[i].Value
}

// Merge applies a merge patch (RFC 7396) to v. The result shares nothing with patch.
func (v *Value) Merge(patch *Value) {
	if patch.Kind != Object {
		*v = patch.Clone()
		return
	}
	if v.Kind != Object {
		*v = Value{Kind: Object}
	}
	index, deleted := IndexOf(v), map[string]bool{}
	for i := range patch.Members {
		if m := &patch.Members[i]; m.Value.Kind == Null {
			deleted[m.Name] = true
		} else {
			index.Ensure(m.Name).Merge(&m.Value)
		}
	}
	v.Members = slices.DeleteFunc(v.Members, func(m Member) bool { return deleted[m.Name] })
}
