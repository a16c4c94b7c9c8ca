package rights

import (
	"slices"
	"strings"

	"github.com/rondokv/rondo/resp"
)

// maxSize limits the rights of one user, since they travel with each script that runs on another node. A selector, a rule or a pattern
// counts as its text plus itemSize, and a database as itemSize. A modifier that exceeds the limit is refused.
const (
	maxSize  = 256 << 10
	itemSize = 16
)

const (
	spaces = " \t\n\v\f\r"
	// notInPatterns are the bytes that no pattern may contain.
	notInPatterns = spaces + "\x00"
)

// Editor applies the modifiers of ACL SETUSER to a copy of some rights.
type Editor struct {
	rights      Rights
	allChannels bool
}

// Edit returns an editor of a copy of r. allChannels is the setting acl-pubsub-default, which new selectors follow.
func (r *Rights) Edit(allChannels bool) *Editor {
	root := r.root
	root.rules, root.keys, root.channels = slices.Clone(root.rules), slices.Clone(root.keys), slices.Clone(root.channels)
	return &Editor{Rights{root, slices.Clone(r.others)}, allChannels} // the other selectors are never changed, only added and removed
}

// Rights returns the result. The editor must not be used afterwards.
func (e *Editor) Rights() Rights { return e.rights }

// Reset removes all rights, as the modifier reset does.
func (e *Editor) Reset() { e.rights = None(e.allChannels) }

// Apply applies one modifier; a selector in parentheses is one. It returns why the modifier is refused, and then the editor must be
// dropped. Empty: it was applied.
func (e *Editor) Apply(modifier []byte) (why string) {
	switch n := len(modifier); {
	case resp.EqualFold(modifier, "clearselectors"):
		e.rights.others = nil
	case n >= 2 && modifier[0] == '(' && modifier[n-1] == ')':
		why = e.addSelector(modifier[1 : n-1])
	default:
		why = e.rights.root.apply(string(modifier))
	}
	if why == "" && e.rights.size() > maxSize {
		return resp.ACLTooLarge
	}
	return why
}

func (e *Editor) addSelector(text []byte) (why string) {
	if slices.Contains(text, 0) { // it would hide the rules behind it
		return resp.ACLSyntax
	}
	modifiers, _ := resp.SplitWords(text) // as in Redis, quotes that do not match make a selector that allows no command
	s := selector{allChannels: e.allChannels}
	for _, m := range modifiers {
		if why := s.apply(string(m)); why != "" {
			return why
		}
		if s.size() > maxSize {
			return resp.ACLTooLarge
		}
	}
	e.rights.others = append(e.rights.others, s)
	return ""
}

func (r *Rights) size() (n int) {
	for s := range r.selectors {
		n += s.size()
	}
	return n
}

func (s *selector) size() int {
	n := itemSize * (1 + len(s.rules) + len(s.keys) + len(s.channels) + len(s.databases.numbers))
	for i := range s.rules {
		n += len(s.rules[i].name) + len(s.rules[i].argument)
	}
	for i := range s.keys {
		n += len(s.keys[i].pattern)
	}
	for _, c := range s.channels {
		n += len(c)
	}
	return n
}

func (s *selector) apply(modifier string) (why string) {
	switch lower := resp.Lower([]byte(modifier)); lower {
	case "allkeys", "~*", "resetkeys":
		s.allKeys, s.keys = lower != "resetkeys", nil
	case "allchannels", "&*", "resetchannels":
		s.allChannels, s.channels = lower != "resetchannels", nil
	case "allcommands", "+@all":
		s.allCommands, s.rules = true, nil
	case "nocommands", "-@all":
		s.allCommands, s.rules = false, nil
	case "alldbs", "resetdbs":
		s.databases = databases{limited: lower == "resetdbs"}
	default:
		if list, found := strings.CutPrefix(lower, "db="); found {
			s.databases, why = parseDatabases(list)
			return why
		}
		switch lower[:min(len(lower), 1)] {
		case "~", "%":
			return s.addKeys(modifier)
		case "&":
			return s.addChannels(modifier[1:])
		case "+", "-":
			return s.addRule(lower[0] == '+', lower[1:])
		}
		return resp.ACLSyntax
	}
	return ""
}

// addKeys applies ~pattern, or %R~pattern and its variants. As in Redis, %R alone has the empty pattern.
func (s *selector) addKeys(modifier string) (why string) {
	if s.allKeys {
		return resp.ACLAfterAllKeys
	}
	letters, pattern, _ := strings.Cut(modifier, "~")
	granted, ok := parseAccess(resp.Lower([]byte(letters)))
	if !ok || strings.ContainsAny(pattern, notInPatterns) {
		return resp.ACLSyntax
	}
	if i := slices.IndexFunc(s.keys, func(k keyPattern) bool { return k.pattern == pattern }); i >= 0 {
		s.keys[i].access |= granted
	} else {
		s.keys = append(s.keys, keyPattern{granted, pattern})
	}
	return ""
}

func parseAccess(letters string) (granted access, ok bool) {
	switch letters {
	case "%r":
		return read, true
	case "%w":
		return write, true
	case "", "%rw", "%wr":
		return read | write, true
	}
	return 0, false
}

func (s *selector) addChannels(pattern string) (why string) {
	switch {
	case s.allChannels:
		return resp.ACLAfterAllChannels
	case strings.ContainsAny(pattern, notInPatterns):
		return resp.ACLSyntax
	case !slices.Contains(s.channels, pattern):
		s.channels = append(s.channels, pattern)
	}
	return ""
}

// addRule appends a rule, and removes the earlier rules that can never decide again.
func (s *selector) addRule(allows bool, name string) (why string) {
	r, why := parseRule(allows, name)
	if why != "" {
		return why
	}
	s.rules = append(slices.DeleteFunc(s.rules, func(old rule) bool {
		return covers(r.name, old.name) && (r.argument == "" || r.argument == old.argument)
	}), r)
	return ""
}

func parseRule(allows bool, name string) (r rule, why string) {
	r = rule{allows: allows, name: name, category: resp.CategoryNamed(name)}
	if r.category != 0 || resp.Lookup(name) != nil || allows && isSentinelCommand(name) {
		return r, ""
	}
	bar := strings.LastIndexByte(name, '|')
	if !allows || bar < 0 {
		return r, resp.ACLUnknown
	}
	r.name, r.argument = name[:bar], name[bar+1:]
	switch c := resp.Lookup(r.name); {
	case c == nil:
		return r, resp.ACLUnknown
	case strings.Contains(r.name, "|"):
		return r, resp.ACLFirstArgument
	case r.argument == "":
		return r, resp.ACLSyntax
	case len(c.Subcommands) > 0:
		return r, resp.ACLUnknown
	}
	return r, ""
}

// sentinelSubcommands are those of Redis and Valkey.
const sentinelSubcommands = "ckquorum config debug failover flushconfig get-master-addr-by-name get-primary-addr-by-name help info-cache " +
	"is-master-down-by-addr is-primary-down-by-addr master masters monitor myid pending-scripts primaries primary remove replicas reset " +
	"sentinels set simulate-failure slaves"

// isSentinelCommand reports whether a name is SENTINEL or one of its subcommands. Every user may ask the Sentinel port, so a rule can allow
// these commands, but cannot forbid them.
func isSentinelCommand(name string) bool {
	sub, isSub := strings.CutPrefix(name, "sentinel|")
	return name == "sentinel" || isSub && slices.Contains(strings.Fields(sentinelSubcommands), sub)
}

// covers reports whether a name is that of a rule, or of one of its subcommands.
func covers(rule, name string) bool {
	return strings.HasPrefix(name, rule) && (len(name) == len(rule) || name[len(rule)] == '|')
}
