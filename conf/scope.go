package conf

import (
	"fmt"
	"slices"
	"strings"
)

// KeepsLocal reports whether local-settings names a setting.
func (c Config) KeepsLocal(name string) bool {
	return slices.Contains(strings.Split(c.LocalSettings, ","), name)
}

// mayBeLocal reports whether a node may ignore the ring's value. Access, keyspace rules, backups and the feed are safe only if all nodes agree on them.
func (s Setting) mayBeLocal() bool {
	return s.Ring && !s.Secret && s.Name != "keyspaces" && !strings.HasPrefix(s.Name, "backup.") && !strings.HasPrefix(s.Name, "feed.")
}

// settingNames reads the names of ring-wide settings: a,b or [a, b]. They print in ascending order.
func settingNames(field func(*Config) *string) codec {
	const expects = "names of ring-wide settings such as maxmemory,transfer.rate, except requirepass, users, keyspaces, backup.* and feed.*"
	return textCodec(KindList, expects, field, func(text string) (string, bool) {
		var names []string
		for _, name := range listWords(text) {
			if IsRetired(name) { // see findRetired
				continue
			}
			s, ok := Lookup(name)
			if !ok || !s.mayBeLocal() {
				return "", false
			}
			names = append(names, s.Name)
		}
		slices.Sort(names)
		return strings.Join(slices.Compact(names), ","), true
	})
}

// CheckKeyspaceChange returns an error if a running ring must not go from one list of keyspace rules to another. A new list replaces the
// whole old list, so a rule is easily left out. Therefore a change that can destroy data must be spelled out.
//
// storage reports whether some keys get or lose the rule cache or siblings.
func CheckKeyspaceChange(from, to []KeyspaceRule) (storage bool, err error) {
	for _, named := range slices.Concat(from, to) { // every key has the rules of one of these prefixes, or none
		prefix := named.Prefix
		old, next := ruleFor(from, prefix), ruleFor(to, prefix)
		wasCache, isCache := old.Cache != "", next.Cache != ""
		hadSiblings, hasSiblings := old.Conflict == ConflictSiblings, next.Conflict == ConflictSiblings
		switch {
		case hadSiblings && !hasSiblings && (next.Prefix != prefix || next.Conflict != ConflictLWW):
			return false, fmt.Errorf("the next write of a key with the prefix %q would discard its siblings: keep its rule, or give it conflict: lww", prefix)
		case isCache && !wasCache && next.Prefix != prefix:
			return false, fmt.Errorf("keys with the prefix %q would begin to expire by the rule of %q: keep their rule, or give it a cache of its own", prefix, next.Prefix)
		case wasCache && (next.Read == LevelLinear || next.Write == LevelLinear):
			return false, fmt.Errorf("deleted keys of the cache %q can come back, which LINEAR must not show: remove cache first, and wait until its keys have expired", prefix)
		}
		storage = storage || wasCache != isCache || hadSiblings != hasSiblings
	}
	return storage, nil
}

// ruleFor returns the rule with the longest prefix of a key's name; the zero rule if there is none.
func ruleFor(rules []KeyspaceRule, name string) (found KeyspaceRule) {
	for _, r := range rules {
		if strings.HasPrefix(name, r.Prefix) && len(r.Prefix) > len(found.Prefix) {
			found = r
		}
	}
	return found
}
