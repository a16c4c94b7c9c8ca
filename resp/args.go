package resp

import (
	"fmt"
	"strings"
)

// Args describes the arguments of a command in one line. It is parsed only for
// COMMAND DOCS and HELP. Arguments are separated by spaces:
//
//	value              a string
//	count:integer      another type: integer, double, pattern, unix-time, pure-token
//	key#0              a key, found by key spec 0
//	NX                 a token without a value; short for NX=nx:pure-token
//	EX=seconds         an argument that follows a token
//	order(ASC|DESC)    a choice of arguments
//	pair(field value)  a block of arguments
//	[count]            optional
//	member+            may be repeated
//	GET=pattern++      may be repeated, each time with its token
//	GET@6.2.0          since that version of Redis
//	addr!2.8.12        deprecated since that version
//
// In full: [TOKEN=name:type#spec@since!deprecated(arguments)++].
type Args string

// arg is an argument, or a group of arguments.
type arg struct {
	name            string
	kind            string // the type in COMMAND DOCS
	keySpec         int    // -1: none
	token           string
	since           string
	deprecatedSince string
	optional        bool
	multiple        bool
	multipleToken   bool
	args            []arg
}

// parse returns the arguments as a tree. It panics if the line is malformed:
// all lines are constants, and a test parses each of them.
func (line Args) parse() []arg {
	if line == "" {
		return nil
	}
	p := argParser{line: line, rest: string(line)}
	args, choice := p.list()
	p.require(p.rest == "" && !choice)
	return args
}

type argParser struct {
	line Args
	rest string
}

// list reads arguments that are separated either all by spaces, or all by bars.
func (p *argParser) list() (args []arg, choice bool) {
	args = append(args, p.arg())
	separator := " "
	if choice = strings.HasPrefix(p.rest, "|"); choice {
		separator = "|"
	}
	for p.skip(separator) {
		args = append(args, p.arg())
	}
	return args, choice
}

func (p *argParser) arg() arg {
	optional := p.skip("[")
	a := p.word()
	if p.skip("(") {
		var choice bool
		a.kind = "block"
		if a.args, choice = p.list(); choice {
			a.kind = "oneof"
		}
		p.require(p.skip(")"))
	}
	a.optional = optional
	a.multiple = p.skip("+")
	a.multipleToken = p.skip("+")
	p.require(!optional || p.skip("]"))
	return a
}

// word reads TOKEN=name:type#spec@since!deprecated.
func (p *argParser) word() arg {
	end := strings.IndexAny(p.rest, " |()[]+")
	if end < 0 {
		end = len(p.rest)
	}
	word := p.rest[:end]
	p.rest = p.rest[end:]

	a := arg{kind: "string", keySpec: -1}
	word, a.deprecatedSince, _ = strings.Cut(word, "!")
	word, a.since, _ = strings.Cut(word, "@")
	word, spec, isKey := strings.Cut(word, "#")
	if isKey {
		n, ok := ParseInt([]byte(spec))
		p.require(ok)
		a.kind, a.keySpec = "key", int(n)
	}
	// The last separator counts, since there is a token "=" and a name "ip:port".
	if i := strings.LastIndexByte(word, '='); i >= 0 {
		a.token, word = word[:i], word[i+1:]
	} else if name := strings.ToLower(word); name != word {
		a.token, a.kind, word = word, "pure-token", name
	}
	if i := strings.LastIndexByte(word, ':'); i >= 0 {
		word, a.kind = word[:i], word[i+1:]
	}
	p.require(word != "")
	a.name = word
	return a
}

// skip consumes s if it comes next.
func (p *argParser) skip(s string) (found bool) {
	p.rest, found = strings.CutPrefix(p.rest, s)
	return found
}

func (p *argParser) require(ok bool) {
	if !ok {
		panic(fmt.Sprintf("resp: the arguments %q are malformed before %q", p.line, p.rest))
	}
}

// flags are the names of the argument's flags in COMMAND DOCS.
func (a *arg) flags() (names []string) {
	if a.optional {
		names = append(names, "optional")
	}
	if a.multiple {
		names = append(names, "multiple")
	}
	if a.multipleToken {
		names = append(names, "multiple_token")
	}
	return names
}
