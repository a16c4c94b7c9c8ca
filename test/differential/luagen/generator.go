package luagen

import (
	"math/rand/v2"
	"slices"
	"strings"
)

const (
	maxDepth      = 6  // of rules within rules, before only leaves are chosen
	maxExpansions = 45 // in one top-level statement, before only leaves are chosen
)

// Generator makes programs. It is not safe for concurrent use.
type Generator struct {
	rules map[string]*rule

	// The state of the program that is being made.
	rnd        *rand.Rand
	layout     layout
	scope      []variable // the innermost last
	expansions int
}

// variable is a local variable. Its kind is the letter that the grammar uses for its type.
type variable struct {
	name string
	kind byte
}

// New returns a Generator.
func New() *Generator { return &Generator{rules: parseGrammar(grammarText)} }

// Program makes the program of a seed. Its trace ends with Finished, unless an error ends the program early.
func (g *Generator) Program(seed uint64) *Program {
	g.reset(seed)
	body := g.statements(4 + g.rnd.IntN(10))
	// A few programs run unprotected, so that errors also reach the client.
	before, after := "return result(pcall(function(...)", "end, 1, nil, 'three'))"
	if g.rnd.IntN(10) == 0 {
		before, after = "return result(true, (function(...)", "end)(1, nil, 'three'))"
	}
	for _, v := range g.scope {
		body.children = append(body.children, &node{text: "T(" + v.name + ")", space: " ", optional: true})
	}
	return &Program{before: prelude + before, body: body, after: "\n" + after}
}

func (g *Generator) reset(seed uint64) {
	g.rnd = rand.New(rand.NewPCG(seed, 0))
	g.layout = newLayout(g.rnd)
	g.scope = g.scope[:0]
}

// statements makes the top level of a program.
func (g *Generator) statements(count int) *node {
	n := &node{}
	for range count {
		g.expansions = 0
		n.children = append(n.children, g.statement(inVararg, 0))
	}
	return n
}

func (g *Generator) statement(c context, depth int) *node {
	n := g.expand("$statement", c, depth)
	n.optional, n.space = true, g.layout.beforeStatement()
	if g.rnd.IntN(8) == 0 {
		n.children = append(n.children, g.token(";"))
	}
	return n
}

// block makes a few statements. Their variables stay in scope until the caller's production ends.
func (g *Generator) block(c context, depth int) *node {
	n := &node{}
	for range 1 + g.rnd.IntN(3) {
		n.children = append(n.children, g.statement(c, depth))
	}
	return n
}

// expand writes a symbol by one of its productions.
func (g *Generator) expand(symbol string, c context, depth int) *node {
	r := g.rules[symbol]
	g.expansions++
	words := g.choose(r, c, depth).words
	n := &node{simplest: r.simplest, symbol: symbol, children: make([]*node, 0, len(words))}
	outer := len(g.scope)
	var declared []variable
	for _, word := range words {
		switch {
		case word[0] == '@':
			v := variable{name: g.freshName(declared), kind: word[1]}
			declared = append(declared, v)
			n.children = append(n.children, g.token(v.name))
		case word == "$begin":
			g.scope = append(g.scope, declared...)
		case word == "$loop":
			c |= inLoop
		case word == "$fixed":
			c = c&inCoroutine | inFunction
		case word == "$vararg":
			c = c&inCoroutine | inFunction | inVararg
		case word == "$protected":
			c = inFunction
		case word == "$coroutine":
			c = inFunction | inCoroutine
		default:
			n.children = append(n.children, g.word(word, c, depth+1))
		}
	}
	g.scope = g.scope[:outer]
	if len(words) > 1 && words[0] == "local" {
		if words[1] == "function" {
			declared = declared[:1] // without the parameters
		}
		g.scope = append(g.scope, declared...)
	}
	return n
}

// word writes a token, a symbol of the grammar, or a symbol that is built in.
func (g *Generator) word(word string, c context, depth int) *node {
	if word[0] != '$' {
		return g.token(word)
	}
	switch word {
	case "$statements":
		return g.block(c, depth)
	case "$block":
		outer := len(g.scope)
		n := g.block(c, depth)
		g.scope = g.scope[:outer]
		return n
	case "$numeral":
		return g.token(numeral(g.rnd))
	case "$string":
		return g.token(stringLiteral(g.rnd))
	case "$many":
		return g.many(c)
	case "$N", "$S", "$A", "$Q", "$R", "$O", "$F":
		return g.token(g.visible(strings.ToLower(word)[1]))
	}
	return g.expand(word, c, depth)
}

func (g *Generator) choose(r *rule, c context, depth int) *production {
	leafOnly := r.hasLeaf && (g.expansions > maxExpansions || depth > 1+g.rnd.IntN(maxDepth))
	weight := func(p *production) int {
		if p.requires&^c != 0 || leafOnly && !p.leaf {
			return 0
		}
		return p.weight
	}
	total := 0
	for i := range r.productions {
		total += weight(&r.productions[i])
	}
	for i, left := 0, g.rnd.IntN(total); ; i++ {
		if left -= weight(&r.productions[i]); left < 0 {
			return &r.productions[i]
		}
	}
}

// many makes a list of numbers that is long enough to cross the limits of a compiler's registers and constants.
func (g *Generator) many(c context) *node {
	n := &node{}
	for range pick(g.rnd, 48, 49, 50, 51, 99, 100, 101, 260, 300) {
		item := g.word(pick(g.rnd, "$numeral", "$numeral", "$numeral", "$N"), c, maxDepth)
		n.children = append(n.children, &node{optional: true, children: []*node{item, g.token(",")}})
	}
	return n
}

// freshName picks from few names, so that variables often shadow each other.
func (g *Generator) freshName(taken []variable) string {
	for {
		name := pick(g.rnd, "a", "b", "c", "d", "e1", "f", "g", "_", "_h", "End", "nil_", "x", "y", "z")
		if !slices.ContainsFunc(taken, func(v variable) bool { return v.name == name }) {
			return name
		}
	}
}

// visible names a variable of a kind. The prelude has one of each kind that is never shadowed.
func (g *Generator) visible(kind byte) string {
	for i, v := range slices.Backward(g.scope) {
		shadowed := slices.ContainsFunc(g.scope[i+1:], func(inner variable) bool { return inner.name == v.name })
		if v.kind == kind && !shadowed && g.rnd.IntN(3) > 0 {
			return v.name
		}
	}
	return string(kind) + "0"
}

func (g *Generator) token(text string) *node {
	return &node{text: text, space: g.layout.beforeToken(text)}
}

func pick[T any](rnd *rand.Rand, from ...T) T { return from[rnd.IntN(len(from))] }
