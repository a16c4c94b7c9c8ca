package object

import (
	"cmp"
	"slices"
)

// A PrefixTable finds the keyspace rule of a key: the rule with the longest prefix that the key's name has.
//
// A node has few rules, so a lookup tries them in turn. It does not allocate.

// PrefixTable holds rules, longest prefixes first. Rules with prefixes of one length keep their order. The zero value has no rules.
type PrefixTable[T any] []PrefixRule[T]

// PrefixRule gives a value to the keys whose names begin with Prefix.
type PrefixRule[T any] struct {
	Prefix string
	Value  T
}

// NewPrefixTable returns a table with the rule that ruleOf makes of each item.
func NewPrefixTable[Item, T any](items []Item, ruleOf func(Item) (prefix string, value T)) PrefixTable[T] {
	t := make(PrefixTable[T], len(items))
	for i, item := range items {
		t[i].Prefix, t[i].Value = ruleOf(item)
	}
	slices.SortStableFunc(t, func(a, b PrefixRule[T]) int { return cmp.Compare(len(b.Prefix), len(a.Prefix)) })
	return t
}

// Find returns the value of the rule with the longest prefix of name; zero if no rule matches.
func (t PrefixTable[T]) Find(name []byte) (value T) {
	for i := range t {
		if p := t[i].Prefix; len(name) >= len(p) && string(name[:len(p)]) == p {
			return t[i].Value
		}
	}
	return value
}
