package syntax

// block parses statements in a scope of their own, in which the given variables are declared.
func (p *parser) block(variables ...*Variable) []Statement {
	outer := len(p.scope.locals)
	p.declare(variables...)
	body := p.statements()
	p.forget(outer)
	return body
}

func (p *parser) atEndOfBlock() bool {
	switch p.next.token {
	case tokEOF, tokEnd, tokElse, tokElseif, tokUntil:
		return true
	}
	return false
}

func (p *parser) statements() []Statement {
	p.nest()
	var body []Statement
	for final := false; !final && !p.atEndOfBlock(); p.accept(tokSemicolon) {
		final = p.next.token == tokReturn || p.next.token == tokBreak
		body = append(body, p.statement())
	}
	p.nesting--
	return body
}

func (p *parser) statement() Statement {
	switch p.next.token {
	case tokDo:
		keyword := p.advance()
		s := &Do{keyword.line, p.block()}
		p.closing(tokEnd, keyword)
		return s
	case tokWhile:
		keyword := p.advance()
		condition := p.expression()
		return &While{keyword.line, condition, p.loopBody(keyword)}
	case tokRepeat:
		return p.repeat(p.advance())
	case tokFor:
		return p.forLoop(p.advance())
	case tokIf:
		return p.conditional(p.advance())
	case tokFunction:
		return p.namedFunction(p.advance())
	case tokLocal:
		p.advance()
		return p.declaration()
	case tokReturn:
		s := &Return{Position: p.advance().line}
		if !p.atEndOfBlock() && p.next.token != tokSemicolon {
			s.Values = p.expressions()
		}
		return s
	case tokBreak:
		s := &Break{p.advance().line}
		if p.scope.loops == 0 {
			p.fail("no loop to break")
		}
		return s
	}
	return p.callOrAssignment()
}

func (p *parser) loopBody(keyword lexeme, variables ...*Variable) []Statement {
	p.expect(tokDo)
	p.scope.loops++
	body := p.block(variables...)
	p.scope.loops--
	p.closing(tokEnd, keyword)
	return body
}

func (p *parser) repeat(keyword lexeme) Statement {
	outer := len(p.scope.locals)
	p.scope.loops++
	s := &Repeat{Position: keyword.line, Body: p.statements()}
	p.scope.loops--
	p.closing(tokUntil, keyword)
	s.Until = p.expression()
	p.forget(outer)
	return s
}

func (p *parser) forLoop(keyword lexeme) Statement {
	name := p.expect(tokName).text
	if p.accept(tokAssign) {
		s := &NumericFor{Variable: p.variable(name, 0), Start: p.expression(), Step: &Number{p.last, 1}}
		p.expect(tokComma)
		s.Limit = p.expression()
		if p.accept(tokComma) {
			s.Step = p.expression()
		}
		s.Position = p.next.line
		s.Body = p.loopBody(keyword, s.Variable)
		return s
	}
	if p.next.token != tokComma && p.next.token != tokIn {
		p.fail("'=' or 'in' expected")
	}
	s := &GenericFor{Variables: p.variables(name)}
	p.expect(tokIn)
	s.Position = p.next.line
	s.Values = p.expressions()
	s.Body = p.loopBody(keyword, s.Variables...)
	return s
}

func (p *parser) conditional(keyword lexeme) Statement {
	s := &If{Position: keyword.line}
	for more := true; more; more = p.accept(tokElseif) {
		condition := p.expression()
		p.expect(tokThen)
		s.Branches = append(s.Branches, Branch{condition, p.block()})
	}
	if p.accept(tokElse) {
		s.Else = p.block()
	}
	p.closing(tokEnd, keyword)
	return s
}

func (p *parser) namedFunction(keyword lexeme) Statement {
	target := p.resolve(p.expect(tokName))
	for p.accept(tokDot) {
		target = p.field(target)
	}
	method := p.accept(tokColon)
	if method {
		target = p.field(target)
	}
	p.assignTo(target)
	return &Assign{keyword.line, []Expression{target}, []Expression{p.function(keyword, method)}}
}

func (p *parser) declaration() Statement {
	if p.next.token == tokFunction {
		keyword := p.advance()
		v := p.variable(p.expect(tokName).text, 0)
		p.declare(v)
		keyword.line = p.next.line
		return &DeclareFunction{keyword.line, v, p.function(keyword, false)}
	}
	s := &Declare{Variables: p.variables(p.expect(tokName).text)}
	if p.accept(tokAssign) {
		s.Values = p.expressions()
	}
	s.Position = p.last
	p.declare(s.Variables...)
	return s
}

func (p *parser) callOrAssignment() Statement {
	s := &Assign{}
	for more := true; more; more = p.accept(tokComma) {
		target, parenthesized := p.chain()
		if call, ok := target.(*Call); ok && s.Targets == nil {
			return call
		}
		if parenthesized {
			p.fail("syntax error")
		}
		p.assignTo(target)
		s.Targets = append(s.Targets, target)
	}
	p.expect(tokAssign)
	s.Values = p.expressions()
	s.Position = p.last
	return s
}

func (p *parser) assignTo(target Expression) {
	switch target := target.(type) {
	case *Local:
		target.Variable.Assigned = true
	case *Call:
		p.fail("syntax error")
	}
}
