package bytecode

import "github.com/rondokv/rondo/server/lua/syntax"

func unaryOp(t syntax.Token) Op {
	switch t {
	case syntax.Minus:
		return Negate
	case syntax.Not:
		return Not
	}
	return Length
}

// binaryOps returns the operation on two registers, and the one on a register and a constant.
// a > b and a >= b on two registers are b < a and b <= a.
func binaryOps(t syntax.Token) (onRegisters, onConstant Op) {
	switch t {
	case syntax.Plus:
		return Add, AddK
	case syntax.Minus:
		return Sub, SubK
	case syntax.Times:
		return Mul, MulK
	case syntax.Divide:
		return Div, DivK
	case syntax.Modulo:
		return Mod, ModK
	case syntax.Power:
		return Pow, PowK
	case syntax.Less:
		return Lt, LtK
	case syntax.LessEqual:
		return Le, LeK
	case syntax.Greater:
		return Lt, GtK
	case syntax.GreaterEqual:
		return Le, GeK
	}
	return Eq, EqK
}

// prepare evaluates the operands of an arithmetic or relational operator, and chooses the operation.
func (b *builder) prepare(e *syntax.Binary) (op Op, left, right int) {
	op, onConstant := binaryOps(e.Operator)
	if k, ok := literal(e.Right); ok && (k.Kind == Number || op == Eq) {
		return onConstant, b.operand(e.Left), b.constant(k)
	}
	both := b.operands(e.Left, e.Right)
	if onConstant == GtK || onConstant == GeK {
		return op, both[1], both[0]
	}
	return op, both[0], both[1]
}

func (b *builder) binary(r int, e *syntax.Binary) {
	switch {
	case e.Operator == syntax.And, e.Operator == syntax.Or:
		result := b.push(e.Left)
		done := b.branch(e, Instruction{Op: Test, A: uint16(result), When: e.Operator == syntax.Or})
		b.into(result, e.Right)
		b.land(done)
		b.move(e, r, result)
	case e.Operator.IsComparison():
		holds := b.compare(e, true)
		b.emit(e, Load, r, b.constant(Constant{Kind: False}), 0)
		done := b.emit(e, Jump, 0, 0, 0)
		b.land(holds)
		b.emit(e, Load, r, b.constant(Constant{Kind: True}), 0)
		b.land(done)
	case e.Operator == syntax.Concat:
		b.concat(r, e)
	default:
		op, left, right := b.prepare(e)
		b.name(left, e.Left)
		if op < AddK {
			b.name(right, e.Right)
		}
		b.emit(e, op, r, left, right)
	}
}

// concat compiles a .. b .. c into one instruction.
func (b *builder) concat(r int, e *syntax.Binary) {
	parts := []syntax.Expression{e}
	for {
		last, ok := parts[len(parts)-1].(*syntax.Binary)
		if !ok || last.Operator != syntax.Concat {
			break
		}
		parts = append(parts[:len(parts)-1], last.Left, last.Right)
		e = last // an error has the line of the innermost operation
	}
	first := b.free
	for _, part := range parts {
		b.push(part)
	}
	for i, part := range parts {
		b.name(first+i, part)
	}
	b.emit(e, Concat, r, first, b.free-1)
}

// branch emits a conditional jump whose target is still open.
func (b *builder) branch(at node, in Instruction) int {
	pc := b.emit(at, in.Op, int(in.A), int(in.B), 0)
	b.out.Code[pc].When = in.When
	return pc
}

// compare emits a jump that is taken if the comparison e has the result when.
func (b *builder) compare(e *syntax.Binary, when bool) int {
	op, left, right := b.prepare(e)
	return b.branch(e, Instruction{Op: op, A: uint16(left), B: int32(right), When: when != (e.Operator == syntax.NotEqual)})
}

// jumpIf compiles a condition. It appends to jumps those that are taken if the truth of e is when. Otherwise the code falls through.
func (b *builder) jumpIf(e syntax.Expression, when bool, jumps []int) []int {
	b.descend(e)
	defer func(free int) { b.free, b.depth = free, b.depth-1 }(b.free)
	if k, ok := literal(e); ok {
		if truthy := k.Kind != Nil && k.Kind != False; truthy != when {
			return jumps
		}
		return append(jumps, b.emit(e, Jump, 0, 0, 0))
	}
	switch e := e.(type) {
	case *syntax.Unary:
		if e.Operator == syntax.Not {
			return b.jumpIf(e.Operand, !when, jumps)
		}
	case *syntax.Binary:
		switch decisive := e.Operator == syntax.Or; { // the truth of the left operand that makes the right one needless
		case e.Operator.IsComparison():
			return append(jumps, b.compare(e, when))
		case e.Operator != syntax.And && e.Operator != syntax.Or:
		case when == decisive:
			return b.jumpIf(e.Right, when, b.jumpIf(e.Left, when, jumps))
		default:
			skip := b.jumpIf(e.Left, decisive, nil)
			jumps = b.jumpIf(e.Right, when, jumps)
			b.land(skip...)
			return jumps
		}
	}
	return append(jumps, b.branch(e, Instruction{Op: Test, A: uint16(b.operand(e)), When: when}))
}
