package luagen

import "strings"

// Finished is the last line of the trace of a program that ran to its end.
const Finished = "finished"

// Program is a generated program, kept as a tree so that it can be shrunk.
type Program struct {
	before, after string // the same in many programs, and never shrunk
	body          *node
}

// node is a token, or the expansion of a symbol.
type node struct {
	space    string // white space and comments before the node
	text     string
	children []*node

	symbol   string
	simplest string // may stand in for the node
	optional bool   // the node may be left out
}

// Source is the text of the program.
func (p *Program) Source() string { return p.before + p.Body() + p.after }

// Body is the text of the program without the prelude.
func (p *Program) Body() string {
	var b strings.Builder
	last := ""
	p.body.walk(func(n *node) {
		if n.space != "" {
			b.WriteString(n.space)
			last = ""
		}
		if n.text != "" {
			if last != "" && wouldJoin(last, n.text) {
				b.WriteByte(' ')
			}
			b.WriteString(n.text)
			last = n.text
		}
	})
	return b.String()
}

// walk visits a node before its children. The visitor may change the node.
func (n *node) walk(visit func(*node)) {
	visit(n)
	for _, child := range n.children {
		child.walk(visit)
	}
}

// Shrink makes the program smaller for as long as fails reports true for its source. It calls fails at most tries times.
func (p *Program) Shrink(tries int, fails func(source string) bool) {
	for smaller := true; smaller; {
		smaller = false
		p.body.walk(func(n *node) {
			original := *n
			for _, candidate := range n.replacements() {
				if tries--; tries < 0 {
					return
				}
				if *n = candidate; fails(p.Source()) {
					smaller = true
					return
				}
				*n = original
			}
		})
	}
}

// replacements lists smaller nodes that fit in the place of n: nothing, its simplest form, and the nearest expansions of its symbol within it.
func (n *node) replacements() []node {
	var out []node
	if n.optional {
		out = append(out, node{})
	}
	if n.simplest != "" {
		out = append(out, node{text: n.simplest, space: " "})
	}
	var search func(*node)
	search = func(parent *node) {
		for _, child := range parent.children {
			if child.symbol == n.symbol {
				out = append(out, *child)
			} else {
				search(child)
			}
		}
	}
	if n.symbol != "" {
		search(n)
	}
	return out
}
