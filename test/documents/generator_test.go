//go:build blackbox

package documents

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
)

// command is a JSON command, taken apart for the rules.
type command struct {
	name      string // without "JSON."
	key       string
	leading   []string // arguments between the key and the path
	path      path
	args      []string // after the path
	condition string   // NX or XX, which Kvrocks lacks
	legacy    bool     // Rondo gets the path in the legacy syntax, which Kvrocks lacks
}

func (c command) is(names ...string) bool { return slices.Contains(names, c.name) }

func (c command) forKvrocks() []string {
	return slices.Concat([]string{"JSON." + c.name, c.key}, c.leading, []string{c.path.String()}, c.args)
}

func (c command) forRondo() []string {
	words := c.forKvrocks()
	if c.legacy {
		words[2+len(c.leading)] = c.path.legacy()
	}
	if c.condition != "" {
		words = append(words, c.condition)
	}
	return words
}

// selector is the kind of a segment. Each kind is more general than the kinds before it.
type selector int

const (
	member   selector = iota
	element           // one index
	elements          // a slice or a list of indexes, in ascending order
	children          // a wildcard, a filter or a list of names
	descent
)

type segment struct {
	selector
	text string
}

type path []segment

func (p path) String() string {
	text := "$"
	for _, s := range p {
		text += s.text
	}
	return text
}

// legacy leaves out the optional first dot of every second path.
func (p path) legacy() string {
	text := p.String()[1:]
	switch {
	case text == "":
		return "."
	case len(p)%2 == 0:
		return strings.TrimPrefix(text, ".")
	}
	return text
}

// widest returns the most general selector of the path.
func (p path) widest() (widest selector) {
	for _, s := range p {
		widest = max(widest, s.selector)
	}
	return widest
}

type generator struct {
	*rand.Rand
	large bool // documents have hundreds of members, and long strings and arrays
}

func pick[T any](g generator, from ...T) T { return from[g.IntN(len(from))] }

func (g generator) chance(percent int) bool { return g.IntN(100) < percent }

func (g generator) name() string {
	if g.chance(10) {
		return pick(g, "two words", "é", "a.b", "A", "ab", "$", strings.Repeat("n", 300))
	}
	return pick(g, "a", "b", "c", "d", "e", "f")
}

func (g generator) text() string {
	if g.large && g.chance(2) {
		return `"` + strings.Repeat("long", g.IntN(1500)) + `"`
	}
	return pick(g, `""`, `"x"`, `"x"`, `"yz"`, `"żółć"`, `"\"\\\/\n\t"`, `"\u0000\u00e9"`, `"\ud83d\ude00"`, `"null"`, `"<&>"`)
}

func (g generator) scalar() string {
	switch g.IntN(8) {
	case 0, 1:
		return strconv.Itoa(g.IntN(7) - 2)
	case 2:
		return pick(g, "0.0", "2.0", "-1.5", "0.1", "1e2", "2.5E-7", "1e30", "3.141592653589793", "4294967296", "9007199254740993")
	case 3, 4:
		return g.text()
	case 5:
		return "null"
	}
	return pick(g, "true", "false")
}

func (g generator) value(depth int) string {
	switch {
	case depth == 0 || g.chance(40):
		return g.scalar()
	case g.chance(50):
		return g.object(depth, 0)
	}
	items := make([]string, g.IntN(6))
	if g.large && depth == 1 && g.chance(2) {
		items = make([]string, 200)
	}
	for i := range items {
		items[i] = g.value(depth - 1)
	}
	return "[" + strings.Join(items, pick(g, ",", " , ")) + "]"
}

// object has a few of the usual names, and so many numbered members.
func (g generator) object(depth, numbered int) string {
	var members []string
	seen := map[string]bool{}
	for range g.IntN(3 + 2*depth) {
		if name := g.name(); !seen[name] {
			seen[name] = true
			members = append(members, fmt.Sprintf("%q:%s", name, g.value(depth-1)))
		}
	}
	for _, i := range g.Perm(numbered) {
		members = append(members, fmt.Sprintf(`"m%d": %s`, i, g.value(1)))
	}
	return "{" + strings.Join(members, ",") + "}"
}

func (g generator) document() string {
	switch {
	case g.large:
		return fmt.Sprintf(pick(g, `%s`, `{"b":%s,"a":{}}`), g.object(3, 50+g.IntN(400)))
	case g.chance(15):
		return g.value(3)
	}
	return g.object(4, 0)
}

// argument is a JSON value, or rarely invalid JSON.
func (g generator) argument() string {
	if g.chance(2) {
		return pick(g, "", "{", "[1,]", `{"a"}`, "01", "tru", `"x`, "'x'", "1 2", "NaN", `"\x"`)
	}
	return g.value(2)
}

func (g generator) index() string {
	if g.chance(1) {
		return pick(g, "x", "1.5", "")
	}
	return strconv.Itoa(pick(g, 0, 0, 0, 1, 1, 2, 3, 5, 999, -1, -1, -2, -4, -999))
}

func (g generator) member(name string) segment {
	if strings.ContainsAny(name, " .é$") || g.chance(15) {
		return segment{member, fmt.Sprintf(pick(g, `["%s"]`, `['%s']`), name)}
	}
	return segment{member, "." + name}
}

// walk returns the path of a random part of a document, and that part.
func (g generator) walk(v any) (path, any) {
	var p path
	for g.chance(max(96-35*len(p), 55)) {
		if o, ok := v.(object); ok && len(o) > 0 {
			name := pick(g, slices.Sorted(maps.Keys(o))...)
			p, v = append(p, g.member(name)), o[name]
		} else if a, ok := v.(array); ok && len(a) > 0 {
			i := g.IntN(len(a))
			p, v = append(p, segment{element, fmt.Sprintf("[%d]", pick(g, i, i, i-len(a)))}), a[i]
		}
	}
	return p, v
}

// path usually leads to a value that fits the command. It may select more values than this one, or go astray.
func (g generator) path(doc any, fits func(any) bool) path {
	p, v := g.walk(doc)
	for !fits(v) && g.chance(95) {
		p, v = g.walk(doc)
	}
	for g.chance(10) {
		p = append(p, pick(g, g.member(g.name()), g.member(g.name()), segment{element, pick(g, "[0]", "[7]", "[-7]")}))
	}
	for i, s := range p {
		if g.chance(20) {
			p[i] = g.widen(s)
		}
	}
	if len(p) > 0 && g.chance(8) {
		p = append(p[:g.IntN(len(p))], segment{descent, pick(g, "..a", "..b", "..c", "..*", "..[0]")})
	}
	return p
}

func (g generator) widen(s segment) segment {
	switch {
	case g.chance(25):
		return segment{children, "[?(" + g.comparison() + pick(g, "", "", " || "+g.comparison(), " && "+g.comparison()) + ")]"}
	case s.selector == member || g.chance(30):
		return segment{children, pick(g, ".*", "[*]", `["a","c"]`, `['d','b','a']`)}
	}
	return segment{elements, pick(g, "[0,2]", "[1:]", "[:2]", "[-2:]", "[0:-1]", "[0:9:2]", "[3:1]")}
}

func (g generator) comparison() string {
	return pick(g, "@", "@", "@.a", "@.b") + pick(g, "==1", "==2", ">0", "<3", ">=2", "<=0.5", `=="x"`, "==true")
}

// form describes the random uses of a command.
type form struct {
	name   string
	weight int
	fits   func(any) bool  // whether the command works on a value
	args   []func() string // after the path
	least  int             // the other arguments are optional
}

func (g generator) forms() []form {
	anything := func(any) bool { return true }
	operand := func() string { return pick(g, "1", "2", "-1", "0", "0.5", "2.0", "-1.25", "1e1", "0.1", "x") }
	suffix := func() string { return pick(g, g.text, g.text, g.text, g.scalar)() } // invalid JSON crashes Kvrocks 2.14 here
	sought := func() string { return pick(g, g.scalar, g.scalar, g.argument)() }
	patch := func() string { return pick(g, g.object(2, 0), g.argument()) }
	type args = []func() string
	return []form{
		{"SET", 8, anything, args{g.argument}, 1},
		{"MSET", 1, anything, args{g.argument}, 1},
		{"MERGE", 4, anything, args{patch}, 1},
		{"GET", 6, anything, nil, 0},
		{"MGET", 1, anything, nil, 0},
		{"DEL", 2, anything, nil, 0},
		{"FORGET", 1, anything, nil, 0},
		{"CLEAR", 1, anything, nil, 0},
		{"TYPE", 2, anything, nil, 0},
		{"RESP", 1, anything, nil, 0},
		{"TOGGLE", 2, is[bool], nil, 0},
		{"NUMINCRBY", 2, isNumber, args{operand}, 1},
		{"NUMMULTBY", 2, isNumber, args{operand}, 1},
		{"STRAPPEND", 2, is[string], args{suffix}, 1},
		{"STRLEN", 1, is[string], nil, 0},
		{"OBJKEYS", 2, is[object], nil, 0},
		{"OBJLEN", 2, is[object], nil, 0},
		{"ARRAPPEND", 2, is[array], args{g.argument, g.argument}, 1},
		{"ARRINSERT", 2, is[array], args{g.index, g.argument, g.argument}, 2},
		{"ARRINDEX", 3, is[array], args{sought, g.index, g.index}, 1},
		{"ARRLEN", 1, is[array], nil, 0},
		{"ARRPOP", 2, is[array], args{g.index}, 0},
		{"ARRTRIM", 2, is[array], args{g.index, g.index}, 2},
	}
}

// command returns a command for a key that holds doc. Commands with two keys also use the other key.
func (g generator) command(key, other string, doc any) command {
	if o, _ := doc.(object); len(o) < 2 && g.chance(30) {
		return command{name: "SET", key: key, args: []string{g.document()}}
	}
	forms := g.forms()
	f := pick(g, forms...)
	for !g.chance(10 * f.weight) {
		f = pick(g, forms...)
	}
	c := command{name: f.name, key: key, path: g.path(doc, f.fits)}
	for _, arg := range f.args[:f.least+g.IntN(len(f.args)-f.least+1)] {
		c.args = append(c.args, arg())
	}
	switch {
	case c.is("SET", "MERGE") && g.chance(25):
		c.path = append(g.path(doc, is[object]), g.member(g.name()))
	case c.is("MSET"):
		c.path, _ = g.walk(doc)
		c.args = append(c.args, other, "$", g.document())
	case c.is("MGET"):
		c.leading = []string{other}
	case c.is("GET") && g.chance(10):
		c.leading = []string{"INDENT", "  ", "NEWLINE", "\n", "SPACE", " "}
	case c.is("GET") && g.chance(20):
		if second := g.path(doc, f.fits); second.widest() <= elements && second.String() != c.path.String() {
			c.args = []string{second.String()}
		}
		return c
	}
	if c.is("SET") && g.chance(15) {
		c.condition = pick(g, "NX", "XX")
	}
	c.legacy = c.path.widest() <= element && g.chance(15)
	return c
}
