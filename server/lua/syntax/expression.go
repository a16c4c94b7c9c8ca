package syntax

func (p *parser) expressions() []Expression {
	list := []Expression{p.expression()}
	for p.accept(tokComma) {
		p.settle(list[len(list)-1])
		list = append(list, p.expression())
	}
	return list
}

func (p *parser) expression() Expression { return p.operation(levelOr) }

// operation parses an expression whose binary operators have at least the given precedence.
func (p *parser) operation(lowest int) Expression {
	p.nest()
	e := p.unary()
	for p.next.token.level() >= lowest {
		operator := p.advance().token
		p.settle(e)
		rightLowest := operator.level()
		if operator != Concat && operator != Power { // these two associate to the right
			rightLowest++
		}
		right := p.operation(rightLowest)
		e = &Binary{p.last, operator, e, right}
	}
	p.nesting--
	return e
}

func (p *parser) unary() Expression {
	if t := p.next.token; t != Not && t != Minus && t != Length {
		return p.operand()
	}
	operator := p.advance().token
	operand := p.operation(levelUnary)
	if n, ok := operand.(*Number); ok && operator == Minus && n.Value != 0 {
		return &Number{p.last, -n.Value}
	}
	return &Unary{p.last, operator, operand}
}

func (p *parser) operand() Expression {
	switch l := p.next; l.token {
	case Nil, True, False:
		return &Keyword{p.advance().line, l.token}
	case tokNumber:
		return &Number{p.advance().line, l.number}
	case tokString:
		return &String{p.advance().line, l.text}
	case tokDots:
		if !p.scope.function.Vararg {
			p.fail("cannot use '...' outside a vararg function")
		}
		p.scope.usesVarargs = true
		return &Varargs{p.advance().line}
	case tokOpenBrace:
		return p.table(p.advance())
	case tokFunction:
		keyword := p.advance()
		keyword.line = p.next.line
		return p.function(keyword, false)
	}
	e, _ := p.chain()
	return e
}

// chain parses a name or an expression in parentheses, with all the indexes and calls that follow it.
func (p *parser) chain() (e Expression, parenthesized bool) {
	switch p.next.token {
	case tokName:
		e = p.resolve(p.advance())
	case tokOpen:
		opening := p.advance()
		e, parenthesized = p.expression(), true
		p.closing(tokClose, opening)
		p.settle(e)
		if IsMultiple(e) {
			e = &First{p.last, e}
		}
	default:
		p.fail("unexpected symbol")
	}
	for ; ; parenthesized = false {
		switch p.next.token {
		case tokDot:
			p.advance()
			e = p.field(e)
		case tokOpenBracket:
			key := p.bracketed()
			e = &Index{p.last, e, key}
		case tokColon:
			p.advance()
			method := p.expect(tokName)
			p.settle(e)
			e = p.call(e, &String{method.line, method.text})
		case tokOpen, tokOpenBrace, tokString:
			e = p.call(e, nil)
		default:
			return e, parenthesized
		}
	}
}

func (p *parser) field(table Expression) Expression {
	name := p.expect(tokName)
	return &Index{name.line, table, &String{name.line, name.text}}
}

func (p *parser) bracketed() Expression {
	p.expect(tokOpenBracket)
	key := p.expression()
	p.expect(tokCloseBracket)
	return key
}

func (p *parser) call(target Expression, method *String) Expression {
	c := &Call{Position: p.next.line, Target: target, Method: method}
	switch p.next.token {
	case tokString, tokOpenBrace:
		c.Args = []Expression{p.operand()}
	case tokOpen:
		if p.next.line != p.last {
			p.fail("ambiguous syntax (function call x new statement)")
		}
		opening := p.advance()
		if p.next.token != tokClose {
			c.Args = p.expressions()
		}
		p.closing(tokClose, opening)
		if n := len(c.Args); n > 0 {
			p.settle(c.Args[n-1])
		}
	default:
		p.fail("function arguments expected")
	}
	return c
}

func (p *parser) table(opening lexeme) Expression {
	t := &Table{Position: opening.line}
	var item Expression // the last field, if it has no key
	for more := true; more && p.next.token != tokCloseBrace; more = p.accept(tokComma) || p.accept(tokSemicolon) {
		p.settle(item)
		var key Expression
		switch {
		case p.next.token == tokOpenBracket:
			key = p.bracketed()
			p.expect(tokAssign)
		case p.next.token == tokName && p.peek() == tokAssign:
			name := p.advance()
			key = &String{name.line, name.text}
			p.advance()
		}
		item = p.expression()
		t.Fields = append(t.Fields, Field{p.last, key, item})
		if key != nil {
			item = nil
		}
	}
	p.closing(tokCloseBrace, opening)
	p.settle(item)
	return t
}

// settle gives a global variable or an index the line of the token that was just taken: the comma, operator or bracket that ends it.
// redis-server reports an error in reading the value at that line. Only the first such token counts.
func (p *parser) settle(e Expression) {
	if e == p.settled {
		return
	}
	switch e := e.(type) {
	case *Global:
		e.Position = p.last
	case *Index:
		e.Position = p.last
	}
	p.settled = e
}

// peek returns the token that follows the next one. As in redis-server, the next one then counts as being on that token's line.
// So a constructor accepts a line break between a function's name and its arguments.
func (p *parser) peek() Token {
	ahead := p.scanner
	l := ahead.scan()
	p.next.line = l.line
	return l.token
}
