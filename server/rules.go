package server

import (
	"cmp"
	"slices"

	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/consistency"
	"github.com/rondokv/rondo/server/topology"
)

// KeyspaceRule sets the consistency levels of keys that begin with Prefix. It applies if neither the operation nor its connection
// nor the user sets a level.
type KeyspaceRule struct {
	Prefix string
	Levels consistency.Levels
	// Conflict is "lww", "siblings" or empty. CONSISTENCY only shows it: cluster.Options.KeepsSiblings decides.
	Conflict string
}

// keyspaceRules are rules, longest prefixes first.
type keyspaceRules []KeyspaceRule

func newKeyspaceRules(rules []KeyspaceRule) keyspaceRules {
	sorted := slices.Clone(rules)
	slices.SortStableFunc(sorted, func(a, b KeyspaceRule) int { return cmp.Compare(len(b.Prefix), len(a.Prefix)) })
	return sorted
}

// find returns the levels of the rule with the longest matching prefix; zero if no rule matches.
func (r keyspaceRules) find(key []byte) consistency.Levels {
	for i := range r {
		if p := r[i].Prefix; len(key) >= len(p) && string(key[:len(p)]) == p {
			return r[i].Levels
		}
	}
	return consistency.Levels{}
}

// forKeys returns the levels of an operation on keys. If the keys have different rules, the strictest levels apply.
func (l *connectionLevels) forKeys(rules keyspaceRules, t *topology.Topology, keys []object.KeyRef, slot object.Slot) consistency.Levels {
	if len(keys) == 0 {
		return l.force
	}
	of := func(key []byte) consistency.Levels { return l.said.Or(rules.find(key)).Or(l.defaults) }
	most := of(keys[0].Name)
	for i := 1; i < len(keys); i++ {
		next := of(keys[i].Name)
		most.Read, most.Write = stricter(t, most.Read, next.Read, slot), stricter(t, most.Write, next.Write, slot)
	}
	return most
}

// stricter returns the level that guarantees more replicas; a if both guarantee the same.
func stricter(t *topology.Topology, a, b cluster.Level, slot object.Slot) cluster.Level {
	if a != b && leastAcks(t, b, slot) > leastAcks(t, a, slot) {
		return b
	}
	return a
}

// reply shows the rules, shortest prefixes first.
func (r keyspaceRules) reply() resp.Value {
	all := make([]resp.Value, 0, len(r))
	for _, rule := range slices.Backward(r) {
		var f resp.Fields
		f.Text("prefix", rule.Prefix)
		if read := rule.Levels.Read; read.Level != 0 {
			f.Text("read", read.String())
		}
		if write := rule.Levels.Write; write.Level != 0 {
			f.Text("write", write.String())
		}
		if rule.Conflict != "" {
			f.Text("conflict", rule.Conflict)
		}
		all = append(all, resp.Map(f...))
	}
	return resp.Array(all...)
}
