package luagen

import (
	_ "embed" // the grammar and the prelude
	"regexp"
	"strconv"
	"strings"
)

//go:embed grammar.txt
var grammarText string

//go:embed prelude.lua
var prelude string

// context is a set of facts about the place in a program. A production may require some of them.
type context uint8

const (
	inLoop context = 1 << iota
	inFunction
	inVararg
	inCoroutine
)

// rule lists the ways to write one symbol.
type rule struct {
	productions []production
	simplest    string // replaces an expansion during shrinking; empty if nothing can
	hasLeaf     bool
}

type production struct {
	weight   int
	leaf     bool // may be chosen when the program must not grow further
	requires context
	words    []string
}

// parseGrammar reads the format that the top of grammar.txt describes.
func parseGrammar(text string) map[string]*rule {
	word := regexp.MustCompile(`"(\\.|[^"\\])*"|'(\\.|[^'\\])*'|[$@]?[A-Za-z_]\w*|\d[\w.]*|\.{1,3}|[<>=~]=|\S`)
	flags := map[string]context{"loop": inLoop, "function": inFunction, "vararg": inVararg, "coroutine": inCoroutine}
	rules := map[string]*rule{}
	var r *rule
	for line := range strings.Lines(text) {
		line = strings.TrimSpace(line)
		if line == "" || line[0] == '#' {
			continue
		}
		if line[0] == '$' {
			name, simplest, _ := strings.Cut(line, " ")
			r = &rule{simplest: simplest}
			rules[name] = r
			continue
		}
		head, body, _ := strings.Cut(line, "|")
		p := production{weight: 1, words: word.FindAllString(body, -1)}
		for _, flag := range strings.Fields(head) {
			if n, err := strconv.Atoi(flag); err == nil {
				p.weight = n
			}
			p.leaf = p.leaf || flag == "leaf"
			p.requires |= flags[flag]
		}
		r.hasLeaf = r.hasLeaf || p.leaf
		r.productions = append(r.productions, p)
	}
	return rules
}
