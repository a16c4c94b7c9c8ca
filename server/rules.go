package server

import (
	"slices"

	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/cluster/prefix"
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

// keyspaceRules finds the rule of a key.
type keyspaceRules = prefix.Table[KeyspaceRule]

func newKeyspaceRules(rules []KeyspaceRule) keyspaceRules {
	return prefix.NewTable(rules, func(r KeyspaceRule) (string, KeyspaceRule) { return r.Prefix, r })
}

// sharedLevels are the levels for connections and users that choose none. They are replaced as a whole, never changed.
type sharedLevels struct {
	defaults consistency.Levels
	rules    keyspaceRules
}

// SetLevels replaces Options.Levels and Options.Keyspaces. Each connection uses them from its next batch of commands on.
func (s *Server) SetLevels(defaults consistency.Levels, rules []KeyspaceRule) {
	s.shared.Store(&sharedLevels{defaults.Or(defaultLevels()), newKeyspaceRules(rules)})
}

// forKeys returns the levels of an operation on keys. If the keys have different rules, the strictest levels apply.
func (l *connectionLevels) forKeys(t *topology.Topology, keys []object.KeyRef, slot object.Slot) consistency.Levels {
	if len(keys) == 0 || !l.open || len(l.rules) == 0 {
		return l.force
	}
	of := func(key []byte) consistency.Levels { return l.said.Or(l.rules.Find(key).Levels).Or(l.defaults) }
	most := of(keys[0].Name)
	for i := 1; i < len(keys); i++ {
		next := of(keys[i].Name)
		most.Read, most.Write = stricter(t, most.Read, next.Read, slot), stricter(t, most.Write, next.Write, slot)
	}
	return most
}

// stricter returns LINEAR if that is one of the levels. Otherwise it returns the level that guarantees more replicas; a if both guarantee the same.
func stricter(t *topology.Topology, a, b cluster.Level, slot object.Slot) cluster.Level {
	if a != b && a.Level != cluster.LevelLinear && (b.Level == cluster.LevelLinear || leastAcks(t, b, slot) > leastAcks(t, a, slot)) {
		return b
	}
	return a
}

// rulesReply shows the rules, shortest prefixes first.
func rulesReply(r keyspaceRules) resp.Value {
	all := make([]resp.Value, 0, len(r))
	for _, found := range slices.Backward(r) {
		rule := found.Value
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
