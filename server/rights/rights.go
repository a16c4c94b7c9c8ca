package rights

import (
	"cmp"
	"slices"
	"strings"

	"github.com/rondokv/rondo/resp"
)

// Rights are what a user may do. The zero value allows only the commands that work before AUTH.
type Rights struct {
	root   selector
	others []selector
}

type selector struct {
	allCommands bool // the verdict on a command that no rule matches
	allKeys     bool
	allChannels bool
	rules       []rule
	keys        []keyPattern // empty with allKeys
	channels    []string     // empty with allChannels
	databases   databases
}

// rule allows or forbids a category, a command with its subcommands, one subcommand, or a command with one first argument.
type rule struct {
	allows   bool
	name     string          // "@read", "config" or "config|get"
	category resp.Categories // of a name that begins with @
	argument string          // in lower case; empty: any
}

type keyPattern struct {
	access  access
	pattern string
}

// access is what a pattern allows, or what a command needs. A command that needs neither kind, such as EXISTS, still needs a pattern.
type access uint8

const (
	read access = 1 << iota
	write
)

// All returns the rights to everything.
func All() Rights { return Rights{root: selector{allCommands: true, allKeys: true, allChannels: true}} }

// None returns the rights of a new user. allChannels is the setting acl-pubsub-default.
func None(allChannels bool) Rights { return Rights{root: selector{allChannels: allChannels}} }

// AllButChannels returns the rights to all commands and keys, and to no channel.
func AllButChannels() Rights { return Rights{root: selector{allCommands: true, allKeys: true}} }

// IsAll reports whether the root selector plainly allows everything, so that no command needs a check.
func (r *Rights) IsAll() bool { return r.root.allowsAllButChannels() && r.root.allChannels }

// IsAllButChannels reports whether the rights are those of AllButChannels.
func (r *Rights) IsAllButChannels() bool {
	return r.root.allowsAllButChannels() && !r.root.allChannels && len(r.root.channels)+len(r.others) == 0
}

func (s *selector) allowsAllButChannels() bool {
	return s.allCommands && len(s.rules) == 0 && s.allKeys && !s.databases.limited
}

// LimitsDatabases reports whether a selector has the rule db= or resetdbs.
func (r *Rights) LimitsDatabases() bool {
	for s := range r.selectors {
		if s.databases.limited {
			return true
		}
	}
	return false
}

// selectors yields the root selector, and then the others.
func (r *Rights) selectors(yield func(*selector) bool) {
	for i, more := 0, yield(&r.root); more && i < len(r.others); i++ {
		more = yield(&r.others[i])
	}
}

// Description has the parts of a selector as ACL GETUSER shows them.
type Description struct{ Commands, Keys, Channels, Databases string }

// Describe returns the descriptions of all selectors, that of the root selector first.
func (r *Rights) Describe() (all []Description) {
	for s := range r.selectors {
		all = append(all, Description{Commands: s.commandWords(), Keys: s.keyWords(), Channels: s.channelWords(), Databases: s.databases.words()})
	}
	return all
}

// String returns the rights as modifiers of ACL SETUSER. It names databases only if they are limited, because Redis knows no such modifiers.
func (r *Rights) String() string {
	var words []string
	limited := r.LimitsDatabases()
	for i, d := range r.Describe() {
		if d.Channels != "&*" {
			d.Channels = strings.TrimSuffix("resetchannels "+d.Channels, " ")
		}
		text := strings.TrimPrefix(d.Keys+" "+d.Channels, " ")
		if limited {
			text += " " + cmp.Or(d.Databases, "resetdbs")
		}
		text += " " + d.Commands
		if i > 0 {
			text = "(" + text + ")"
		}
		words = append(words, text)
	}
	return strings.Join(words, " ")
}

func (s *selector) commandWords() string {
	var words []string
	for _, r := range slices.Concat([]rule{{allows: s.allCommands, name: "@all"}}, s.rules) {
		word := "-" + r.name
		if r.allows {
			word = "+" + r.name
		}
		if r.argument != "" {
			word += "|" + r.argument
		}
		words = append(words, word)
	}
	return strings.Join(words, " ")
}

func (s *selector) keyWords() string {
	if s.allKeys {
		return "~*"
	}
	var words []string
	for _, k := range s.keys {
		words = append(words, [...]string{read: "%R~", write: "%W~", read | write: "~"}[k.access]+k.pattern)
	}
	return strings.Join(words, " ")
}

func (s *selector) channelWords() string {
	switch {
	case s.allChannels:
		return "&*"
	case len(s.channels) == 0:
		return ""
	}
	return "&" + strings.Join(s.channels, " &")
}
