package node

import (
	"cmp"
	"slices"
	"sync/atomic"
	"time"

	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/outbox"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/conf"
	"github.com/rondokv/rondo/datatype/object"
)

// keyRules are the keyspace rules as the core asks for them: for each key that it loads or writes, with mutexes held. Call set first.
type keyRules struct{ now atomic.Pointer[keyRuleTables] }

// keyRuleTables has one table for each question. A table is empty if no rule has that property, so that the usual lookup does nothing.
type keyRuleTables struct {
	lifetime             object.PrefixTable[time.Duration]
	siblings, linearOnly object.PrefixTable[bool]
	write                object.PrefixTable[quorum.Choice]
	defaultWrite         quorum.Choice
}

func (k *keyRules) set(rules []conf.KeyspaceRule, defaultWrite string) {
	k.now.Store(&keyRuleTables{
		lifetime:   byPrefix(rules, (*conf.KeyspaceRule).Lifetime),
		siblings:   byPrefix(rules, func(r *conf.KeyspaceRule) bool { return r.Conflict == conf.ConflictSiblings }),
		linearOnly: byPrefix(rules, func(r *conf.KeyspaceRule) bool { return r.Write == conf.LevelLinear }),

		write:        byPrefix(rules, func(r *conf.KeyspaceRule) quorum.Choice { return choiceOf(r.Write) }),
		defaultWrite: cmp.Or(choiceOf(defaultWrite), quorum.Choice{Level: quorum.Quorum}),
	})
}

func (k *keyRules) lifetime(name []byte) int64 {
	return k.now.Load().lifetime.Find(name).Milliseconds()
}
func (k *keyRules) hasCache() bool                 { return len(k.now.Load().lifetime) > 0 }
func (k *keyRules) keepsSiblings(name []byte) bool { return k.now.Load().siblings.Find(name) }
func (k *keyRules) linearOnly(name []byte) bool    { return k.now.Load().linearOnly.Find(name) }

func (k *keyRules) writeLevel(name []byte) quorum.Choice {
	t := k.now.Load()
	return cmp.Or(t.write.Find(name), t.defaultWrite)
}

func (k *keyRules) forCore() local.KeyRules {
	return local.KeyRules{Lifetime: k.lifetime, HasCache: k.hasCache, KeepsSiblings: k.keepsSiblings, LinearOnly: k.linearOnly, WriteLevel: k.writeLevel}
}

// choiceOf parses a level that the settings have checked. It returns no level for an empty text.
func choiceOf(text string) quorum.Choice {
	c, _ := quorum.Parse(text)
	return c
}

// byPrefix returns a table with a value of each rule; nil if all values are zero.
func byPrefix[T comparable](rules []conf.KeyspaceRule, valueOf func(*conf.KeyspaceRule) T) object.PrefixTable[T] {
	table := object.NewPrefixTable(rules, func(r conf.KeyspaceRule) (string, T) { return r.Prefix, valueOf(&r) })
	var zero T
	if !slices.ContainsFunc(table, func(r object.PrefixRule[T]) bool { return r.Value != zero }) {
		return nil
	}
	return table
}

// coreRules returns the keyspace rules for the core. None covers the streams of a running feed, which must neither expire nor refuse
// their appends.
func coreRules(cfg *conf.Config) []conf.KeyspaceRule {
	rules := cfg.KeyspaceRules()
	if cfg.FeedDB == 0 {
		return rules
	}
	rules = slices.DeleteFunc(slices.Clone(rules), func(r conf.KeyspaceRule) bool { return outbox.IsStream(r.Prefix) })
	return append(rules, conf.KeyspaceRule{Prefix: outbox.StreamPrefix})
}

// followKeyspaces keeps the core's rules and the conflict monitor in line with the settings.
func (n *Node) followKeyspaces() *keyRules {
	k := new(keyRules)
	n.settings.watch(func(cfg *conf.Config) {
		rules := cfg.KeyspaceRules()
		k.set(coreRules(cfg), cfg.WriteLevel)
		prefixes := make([]string, len(rules))
		for i := range rules {
			prefixes[i] = rules[i].Prefix
		}
		n.conflicts.SetPrefixes(prefixes)
	})
	return k
}
