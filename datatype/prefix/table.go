package prefix

import (
	"cmp"
	"slices"
)

// Table holds rules, longest prefixes first. Rules with prefixes of one length keep their order. The zero value has no rules.
type Table[T any] []Rule[T]

// Rule gives a value to the keys whose names begin with Prefix.
type Rule[T any] struct {
	Prefix string
	Value  T
}

// NewTable returns a table with the rule that ruleOf makes of each item.
func NewTable[Item, T any](items []Item, ruleOf func(Item) (prefix string, value T)) Table[T] {
	t := make(Table[T], len(items))
	for i, item := range items {
		t[i].Prefix, t[i].Value = ruleOf(item)
	}
	slices.SortStableFunc(t, func(a, b Rule[T]) int { return cmp.Compare(len(b.Prefix), len(a.Prefix)) })
	return t
}

// Find returns the value of the rule with the longest prefix of name; zero if no rule matches.
func (t Table[T]) Find(name []byte) (value T) {
	for i := range t {
		if p := t[i].Prefix; len(name) >= len(p) && string(name[:len(p)]) == p {
			return t[i].Value
		}
	}
	return value
}
