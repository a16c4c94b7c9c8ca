package luagen

// Mutant makes a short program and damages one or two of its tokens. Most mutants have a syntax error.
// A mutant is only for compiling: it has no prelude, and it may not end.
func (g *Generator) Mutant(seed uint64) *Program {
	g.reset(seed)
	body := g.statements(1 + g.rnd.IntN(2))
	var tokens []*node
	body.walk(func(n *node) {
		if n.text != "" {
			n.optional = true
			tokens = append(tokens, n)
		}
	})
	for range 1 + g.rnd.IntN(2) {
		g.damage(tokens[g.rnd.IntN(len(tokens)):])
	}
	return &Program{body: body}
}

// damage changes the first of some tokens.
func (g *Generator) damage(tokens []*node) {
	n, other := tokens[0], tokens[min(1, len(tokens)-1)]
	switch g.rnd.IntN(8) {
	case 0:
		n.text = ""
	case 1:
		n.text += " " + n.text
	case 2:
		n.text, other.text = other.text, n.text
	case 3:
		n.text = n.text[:g.rnd.IntN(len(n.text)+1)]
		for _, rest := range tokens[1:] {
			rest.text, rest.space = "", ""
		}
	case 4:
		n.text = g.strayToken()
	case 5:
		n.text += g.strayToken()
	default:
		n.text = g.strayToken() + " " + n.text
	}
}

func (g *Generator) strayToken() string {
	if g.rnd.IntN(4) == 0 {
		return pick(g.rnd, "1x", "1..2", "1e", "1e+", "0x", "0xg", "0x1p4", "0x.8", "1.2.3", "1_0", `"`, "'", `"\256"`, `"\`, "'a\nb'", "[[", "[=[", "[=", "[==x", "--[[",
			"--[=[ ]]", "[[ [[ ]]", "]]", "~", "!=", "&", "|", "//", "::", "@", "$", "?", "`", `\`, "\x01", "\x7f", "é", "\n(", "....")
	}
	return pick(g.rnd, "and", "break", "do", "else", "elseif", "end", "false", "for", "function", "if", "in", "local", "nil", "not", "or", "repeat", "return", "then",
		"true", "until", "while", "goto", "+", "-", "*", "/", "%", "^", "#", "==", "~=", "<=", ">=", "<", ">", "=", "(", ")", "{", "}", "[", "]", ";", ":", ",", ".", "..",
		"...", "name", numeral(g.rnd), stringLiteral(g.rnd))
}
