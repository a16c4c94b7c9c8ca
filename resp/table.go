package resp

import (
	"slices"
	"strings"
)

// Lookup finds the facts of a command or subcommand by its full name in lower
// case ("get", "client|kill"); nil when there is none. It is for making tables
// of commands, not for the path of a request.
//
// It knows commands that Rondo does not serve too: which are served is for those
// tables to say.
func Lookup(name string) *Command {
	for _, own := range [][]Command{fromRondo, fromLater, fromJSON, fromBloom} {
		for i := range own {
			if own[i].Name == name {
				return &own[i]
			}
			if sub := own[i].subcommand(name); sub != nil {
				return sub
			}
		}
	}
	container, _, isSub := strings.Cut(name, "|")
	i, found := slices.BinarySearchFunc(fromRedis, container, func(c Command, name string) int { return strings.Compare(c.Name, name) })
	if !found {
		return nil
	}
	c := &fromRedis[i]
	switch {
	case isSub:
		return c.subcommand(name)
	case name == "set":
		set := *c
		set.Docs = docSetConditions(c.Docs)
		return &set
	case name == "zrank", name == "zrevrank":
		return withOption(c, "WITHSCORE@7.2.0")
	case name == "xadd":
		return withTrimPolicy(c)
	case name == "xreadgroup":
		return withClaim(c)
	case name == "xtrim":
		return withOption(c, trimPolicy)
	case name == "hscan":
		return withOption(c, "NOVALUES@7.4.0")
	case c.Is(NoScript) && (c.Is(Blocking) || name == "wait"): // since Redis 7.2, a script may call them, and they return at once
		later := *c
		later.Flags &^= NoScript
		return &later
	}
	return c
}

func (c *Command) subcommand(full string) *Command {
	for _, s := range c.Subcommands {
		if s.Name == full {
			return s
		}
	}
	return nil
}
