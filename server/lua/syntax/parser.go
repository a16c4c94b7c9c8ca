package syntax

import "fmt"

const (
	maxNesting = 200
	maxLocals  = 200

	// lexemeSize is an upper limit of the bytes of tree that one lexeme leads to.
	lexemeSize = 64
)

// parser is a recursive-descent parser. It reports a mistake by a panic with an *Error.
type parser struct {
	scanner scanner
	next    lexeme
	last    Position   // of the lexeme before next
	settled Expression // the last argument of settle
	nesting int
	scope   *scope
	// visible maps a name to the variables of that name that are in scope, the innermost last.
	visible map[string][]*Variable
}

// scope is what the parser knows of the function that it is in.
type scope struct {
	function    *Function
	begins      Position // 0 for the program
	locals      []*Variable
	loops       int
	usesVarargs bool
}

// Parse returns the tree of a program. It calls charge with the memory that it is about to use; a panic of charge passes through.
func Parse(source string, charge func(bytes int)) (program *Function, err *Error) {
	defer Catch(&err)
	program = &Function{Vararg: true}
	p := parser{scanner: scanner{source, 1, charge}, scope: &scope{function: program}, visible: make(map[string][]*Variable)}
	p.advance()
	program.Body = p.block()
	program.Position = max(p.last, 1)
	p.expect(tokEOF)
	return program, nil
}

// Catch turns a panic with an *Error into a result. It must be deferred.
func Catch(err **Error) {
	switch cause := recover().(type) {
	case nil:
	case *Error:
		*err = cause
	default:
		panic(cause)
	}
}

// TooDeep returns the error for source that is nested too deeply.
func TooDeep(line int) *Error { return &Error{line, "chunk has too many syntax levels"} }

func (p *parser) advance() lexeme {
	p.scanner.charge(lexemeSize)
	taken := p.next
	p.last, p.next = taken.line, p.scanner.scan()
	return taken
}

func (p *parser) fail(message string) { p.scanner.fail(message, p.next.String()) }

func (p *parser) accept(t Token) bool {
	if p.next.token != t {
		return false
	}
	p.advance()
	return true
}

func (p *parser) expect(t Token) lexeme {
	if p.next.token != t {
		p.fail("'" + spellings[t] + "' expected")
	}
	return p.advance()
}

// closing takes the token that ends what opening has begun.
func (p *parser) closing(t Token, opening lexeme) {
	if p.next.token != t && p.next.line != opening.line {
		p.fail(fmt.Sprintf("'%s' expected (to close '%s' at line %d)", spellings[t], opening.text, opening.line))
	}
	p.expect(t)
}

func (p *parser) nest() {
	if p.nesting++; p.nesting > maxNesting {
		panic(TooDeep(int(p.next.line)))
	}
}

// variable makes a variable that is not in scope yet. pending is the number of those that the statement has made before.
func (p *parser) variable(name string, pending int) *Variable {
	if len(p.scope.locals)+pending >= maxLocals {
		where := "main function"
		if p.scope.begins != 0 {
			where = fmt.Sprintf("function at line %d", p.scope.begins)
		}
		panic(&Error{int(p.next.line), fmt.Sprintf("%s has more than %d local variables", where, maxLocals)})
	}
	return &Variable{Name: name, Function: p.scope.function}
}

// variables parses a list of names, of which the first has been taken.
func (p *parser) variables(first string) []*Variable {
	list := []*Variable{p.variable(first, 0)}
	for p.accept(tokComma) {
		list = append(list, p.variable(p.expect(tokName).text, len(list)))
	}
	return list
}

func (p *parser) declare(variables ...*Variable) {
	p.scope.locals = append(p.scope.locals, variables...)
	for _, v := range variables {
		p.visible[v.Name] = append(p.visible[v.Name], v)
	}
}

// forget ends the scope of all but the first keep variables of the function.
func (p *parser) forget(keep int) {
	for _, v := range p.scope.locals[keep:] {
		shadowed := p.visible[v.Name]
		p.visible[v.Name] = shadowed[:len(shadowed)-1]
	}
	p.scope.locals = p.scope.locals[:keep]
}

func (p *parser) resolve(name lexeme) Expression {
	candidates := p.visible[name.text]
	if len(candidates) == 0 {
		return &Global{name.line, name.text}
	}
	v := candidates[len(candidates)-1]
	v.used = true
	v.Captured = v.Captured || v.Function != p.scope.function
	return &Local{name.line, v}
}

// function parses the parameters and the body that follow the keyword and the name.
func (p *parser) function(keyword lexeme, method bool) *Function {
	f, outer := &Function{}, p.scope
	p.scope = &scope{function: f, begins: keyword.line}
	if method {
		f.Params = append(f.Params, p.variable("self", 0))
	}
	p.expect(tokOpen)
	for more := p.next.token != tokClose; more; more = !f.Vararg && p.accept(tokComma) {
		switch {
		case p.accept(tokDots):
			f.Vararg = true
		case p.next.token == tokName:
			f.Params = append(f.Params, p.variable(p.advance().text, len(f.Params)))
		default:
			p.fail("<name> or '...' expected")
		}
	}
	p.expect(tokClose)
	p.declare(f.Params...)
	if f.Vararg {
		f.Arg = &Variable{Name: "arg", Function: f}
		p.declare(f.Arg)
	}
	f.Body = p.block()
	p.closing(tokEnd, keyword)
	f.Position = p.last
	f.ArgTable = f.Vararg && f.Arg.used && !p.scope.usesVarargs
	p.forget(0)
	p.scope = outer
	return f
}
