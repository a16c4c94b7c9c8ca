//go:build blackbox

package acl

import (
	"crypto/sha256"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"

	"github.com/rondokv/rondo/resp"
)

// command is what Redis says of a command or subcommand.
type command struct {
	name       string // "get", "config|get"
	arguments  []resp.Value
	categories []string
}

// field returns a value of a map in RESP2; the zero value if it is absent.
func field(m resp.Value, name string) resp.Value {
	for i := 0; i+1 < len(m.Elems); i += 2 {
		if m.Elems[i].Str == name {
			return m.Elems[i+1]
		}
	}
	return resp.Value{}
}

func texts(v resp.Value) (all []string) {
	for _, e := range v.Elems {
		all = append(all, e.Str)
	}
	return all
}

type generator struct {
	*rand.Rand
	commands   []command
	categories []string
	favourites []command // rules and calls both prefer these, so that they meet
}

func pick[T any](g *generator, from ...T) T { return from[g.IntN(len(from))] }

func (g *generator) oneIn(n int) bool { return g.IntN(n) == 0 }

func (g *generator) chooseFavourites() {
	g.favourites = g.favourites[:0]
	for range 8 {
		g.favourites = append(g.favourites, pick(g, g.commands...))
	}
	name := pick(g, "publish", "spublish", "subscribe", "psubscribe", "ssubscribe", "sort", "sort_ro", "set", "bitfield", "georadius", "migrate")
	g.favourites = append(g.favourites, g.commands[slices.IndexFunc(g.commands, func(c command) bool { return c.name == name })])
}

func (g *generator) command() command {
	if g.oneIn(2) {
		return pick(g, g.favourites...)
	}
	return pick(g, g.commands...)
}

func (g *generator) name() string {
	return pick(g, "a", "a", "b", "a:1", "a:2", "b:1", "ab", "A", "a*", "*", "{t}a", "é", "0", "")
}

func (g *generator) pattern() string {
	return pick(g, "a", "a*", "a*", "b*", "a:?", "[ab]", "[^a]*", "*:1", "?", "a\\*", "{t}*", "**", "*", "é", "")
}

func (g *generator) anyCase(word string) string {
	if g.oneIn(8) {
		return strings.ToUpper(word)
	}
	return word
}

// rule returns a modifier that a selector may have too.
func (g *generator) rule() string {
	sign := pick(g, "+", "+", "-")
	switch n := g.IntN(100); {
	case n < 22:
		return sign + "@" + g.anyCase(pick(g, g.categories...))
	case n < 30:
		return g.anyCase(pick(g, "+@all", "+@all", "+@all", "allcommands", "-@all", "nocommands"))
	case n < 48:
		return sign + g.anyCase(g.command().name)
	case n < 52:
		container, _, _ := strings.Cut(g.command().name, "|")
		return sign + container
	case n < 57:
		return "+" + g.command().name + "|" + pick(g, "a", "A", "a:1", "0", "1", "b")
	case n < 83:
		return g.anyCase(pick(g, "", "", "", "%r", "%w", "%rw", "%wr")) + "~" + g.pattern()
	case n < 93:
		return "&" + g.pattern()
	case n < 99:
		return g.anyCase(pick(g, "allkeys", "resetkeys", "resetkeys", "allchannels", "resetchannels"))
	}
	return pick(g, "+nosuch", "-@nosuch", "+", "+@", "%", "%R", "%~a", "%RR~a", "%Ra", "~a b", "&a\tb", "word", ")", "(", "(on)", "+get|", "+config|", "+config|get|",
		"+config|nosuch", "-select|0", "+select|0|1", "+|a", "#12", "(+get \"~a\")")
}

func (g *generator) modifiers() (all []string) {
	if g.oneIn(2) {
		all = append(all, "reset", pick(g, "+@all", "+@all", "+@read", "+@write", "+@slow"))
	}
	for range g.IntN(9) {
		switch n := g.IntN(100); {
		case n < 75:
			all = append(all, g.rule())
		case n < 87:
			all = append(all, g.selector()...)
		case n < 96:
			all = append(all, g.anyCase(pick(g, "on", "off", "nopass", "resetpass", "clearselectors", "sanitize-payload", "skip-sanitize-payload", "")))
		default:
			password := pick(g, "p", "q", "")
			hash := fmt.Sprintf("%x", sha256.Sum256([]byte(password)))
			all = append(all, pick(g, ">"+password, ">"+password, "#"+hash, "<"+password, "!"+hash))
		}
	}
	return all
}

// selector returns a selector as one argument or several.
func (g *generator) selector() []string {
	words := []string{pick(g, "+@all", "+@read", "+@write", "+"+g.command().name)}
	for range g.IntN(5) {
		words = append(words, g.rule())
	}
	words[0] = "(" + words[0]
	words[len(words)-1] += ")"
	if g.oneIn(2) {
		return []string{strings.Join(words, " ")}
	}
	return words
}

// call returns a command with arguments.
func (g *generator) call() (command, []string) {
	for {
		c := g.command()
		args := g.appendAll(nil, c.arguments)
		if len(args) > 0 && g.oneIn(6) {
			args = g.damage(args)
		}
		if !differsOnPurpose(c, args) {
			return c, slices.Concat(strings.Split(g.anyCase(c.name), "|"), args)
		}
	}
}

// differsOnPurpose reports whether Rondo is meant to judge a call differently.
func differsOnPurpose(c command, args []string) bool {
	count := func(word string) (n int) {
		for _, a := range args {
			if strings.EqualFold(strings.TrimSuffix(a, "\x00x"), word) {
				n++
			}
		}
		return n
	}
	switch c.name {
	case "zrank", "zrevrank": // Rondo has the option of Redis 7.2
		return len(args) > 2
	case "pfmerge": // Redis checks no key if there is no source
		return len(args) == 1
	case "georadius", "georadiusbymember": // Redis checks the first of these keys, and writes the last
		return count("store") > 1 || count("storedist") > 1
	}
	return count("streams") > 1 // Redis checks only the keys behind the first
}

func (g *generator) damage(args []string) []string {
	i := g.IntN(len(args))
	switch g.IntN(6) {
	case 0:
		return slices.Delete(args, i, i+1)
	case 1:
		return slices.Insert(args, g.IntN(len(args)+1), args[i])
	case 2:
		return append(args, args[i:]...)
	case 3:
		args[i] = pick(g, "-1", "0", "2", "9", "1.5", "+1", "01", "x")
	case 4:
		if args[i] == strings.ToUpper(args[i]) && len(args[i]) > 2 { // a token, which Redis reads up to a NUL
			args[i] += "\x00x"
		}
	default:
		args[i] = g.name()
	}
	return args
}

func (g *generator) appendAll(dst []string, arguments []resp.Value) []string {
	keys := 0 // what numkeys has announced
	for _, a := range arguments {
		flags := texts(field(a, "flags"))
		times := 1
		switch {
		case field(a, "name").Str == "numkeys":
			keys = 1 + g.IntN(3)
			dst = append(dst, strconv.Itoa(keys))
			continue
		case keys > 0:
			times, keys = keys, 0
		case slices.Contains(flags, "optional") && g.oneIn(2):
			continue
		case slices.Contains(flags, "multiple"):
			times += g.IntN(3)
		}
		for i := range times {
			if token := field(a, "token").Str; token != "" && (i == 0 || slices.Contains(flags, "multiple_token")) {
				dst = append(dst, token)
			}
			dst = g.appendValue(dst, a)
		}
	}
	return dst
}

func (g *generator) appendValue(dst []string, a resp.Value) []string {
	switch parts := field(a, "arguments").Elems; field(a, "type").Str {
	case "pure-token":
		if field(a, "token").Str == "" {
			return append(dst, "")
		}
		return dst
	case "block":
		return g.appendAll(dst, parts)
	case "oneof":
		return g.appendAll(dst, []resp.Value{pick(g, parts...)})
	case "integer", "double", "unix-time":
		return append(dst, strconv.Itoa(g.IntN(3)))
	}
	return append(dst, g.name())
}
