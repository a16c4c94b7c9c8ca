package resp

import (
	"slices"
	"strings"
)

// Help is the reply to the HELP subcommand of a container: its subcommands,
// each with its arguments and summary. HELP itself comes last.
func (c *Command) Help() Value {
	name := strings.ToUpper(c.Name)
	lines := []Value{Simple(name + " <subcommand> [<argument> ...], with one of these subcommands:")}
	var last []Value
	for _, s := range c.Subcommands {
		entry := []Value{Simple(strings.TrimPrefix(s.Syntax(), name+" ")), Simple("    " + s.text().summary + ".")}
		if strings.HasSuffix(s.Name, "|help") {
			last = entry
		} else {
			lines = append(lines, entry...)
		}
	}
	return Array(slices.Concat(lines, last)...)
}

// Syntax is the command's name and arguments, as HELP shows them.
func (c *Command) Syntax() string {
	words := strings.ToUpper(strings.ReplaceAll(c.Name, "|", " "))
	if args := syntaxOf(c.Docs.Args.parse(), " "); args != "" {
		words += " " + args
	}
	return words
}

func syntaxOf(args []arg, between string) string {
	parts := make([]string, len(args))
	for i := range args {
		parts[i] = args[i].syntax()
	}
	return strings.Join(parts, between)
}

func (a *arg) syntax() string {
	var inner string
	switch a.kind {
	case "pure-token":
		inner = a.token
	case "oneof":
		inner = a.withToken(syntaxOf(a.args, "|"), !a.optional)
	case "block":
		inner = a.withToken(syntaxOf(a.args, " "), false)
	default:
		inner = a.withToken("<"+a.name+">", false)
	}
	if a.multiple {
		again := inner
		if a.token != "" && !a.multipleToken {
			again = strings.TrimPrefix(inner, a.token+" ")
		}
		inner += " [" + again + " ...]"
	}
	if a.optional {
		return "[" + inner + "]"
	}
	return inner
}

func (a *arg) withToken(s string, bracket bool) string {
	if bracket || a.kind == "oneof" && a.token != "" {
		s = "(" + s + ")"
	}
	if a.token != "" {
		return a.token + " " + s
	}
	return s
}
