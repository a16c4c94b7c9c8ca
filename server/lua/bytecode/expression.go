package bytecode

import "github.com/rondokv/rondo/server/lua/syntax"

// register returns the register of e if e is a variable that is held in one.
func (b *builder) register(e syntax.Expression) (int, bool) {
	local, ok := e.(*syntax.Local)
	if !ok || inCell(local.Variable) {
		return 0, false
	}
	r, ok := b.registers[local.Variable]
	return r, ok
}

// push evaluates e into the next free register, and returns it.
func (b *builder) push(e syntax.Expression) int {
	r := b.reserve(e, 1)
	b.into(r, e)
	return r
}

// operand returns a register that has the value of e.
func (b *builder) operand(e syntax.Expression) int {
	if r, ok := b.register(e); ok {
		return r
	}
	return b.push(e)
}

// operands is operand for up to three expressions. It reads the function's own variables last, also those in cells. Programs can tell:
// in redis-server, n + f() sees what f has assigned to n.
func (b *builder) operands(list ...syntax.Expression) (registers [3]int) {
	for _, late := range [...]bool{false, true} {
		for i, e := range list {
			if local, ok := e.(*syntax.Local); late == (ok && local.Variable.Function == b.source) {
				registers[i] = b.operand(e)
			}
		}
	}
	return registers
}

// list evaluates expressions into the next free registers, and returns their number or All.
func (b *builder) list(list []syntax.Expression) int {
	for i, e := range list {
		if i == len(list)-1 && syntax.IsMultiple(e) {
			b.multiple(e, All)
			return All
		}
		b.push(e)
	}
	return len(list)
}

// exactly evaluates expressions into the next n free registers, and returns the first. It drops extra values, and fills up with nil.
func (b *builder) exactly(at node, list []syntax.Expression, n int) int {
	first := b.free
	for i, e := range list {
		if i == len(list)-1 && syntax.IsMultiple(e) {
			b.multiple(e, max(n-i, 0))
		} else {
			b.push(e)
		}
	}
	for b.free < first+n {
		b.loadNil(at, b.reserve(at, 1))
	}
	b.free = first + n
	return first
}

// multiple evaluates a call or "..." into the next n free registers; n may be All.
func (b *builder) multiple(e syntax.Expression, n int) {
	if call, ok := e.(*syntax.Call); ok {
		b.call(call, Call, n)
	} else {
		b.emit(e, Varargs, b.free, n, 0)
	}
	b.reserve(e, max(n, 0))
}

// call compiles a call whose results go to the next free registers. It returns the first of them, and leaves them free.
func (b *builder) call(c *syntax.Call, op Op, results int) int {
	slot, self := b.free, 0
	if c.Method == nil {
		b.push(c.Target)
	} else {
		object := b.operand(c.Target)
		b.name(object, c.Target)
		b.emit(c.Method, GetMethod, slot, object, b.text(c.Method.Value))
		b.free, self = slot, 1
		b.reserve(c, 2)
	}
	args := b.list(c.Args)
	if args != All {
		args += self
	}
	if c.Method == nil {
		b.name(slot, c.Target)
	} else {
		b.nameAs(slot, Method, c.Method.Value)
	}
	b.emit(c, op, slot, args, results)
	b.free = slot
	return slot
}

// into evaluates e into register r.
//
// REQUIRES: r holds a variable, or is the last register that was reserved.
func (b *builder) into(r int, e syntax.Expression) {
	b.descend(e)
	free := b.free
	if r >= b.locals {
		b.free = r // the parts of e may use r as well, so a long chain needs no more registers than a short one
	}
	b.evaluate(r, e)
	b.free = free
	b.depth--
}

// evaluate writes to r only after it has read all variables, since r may be one of them.
func (b *builder) evaluate(r int, e syntax.Expression) {
	if k, ok := literal(e); ok {
		b.emit(e, Load, r, b.constant(k), 0)
		return
	}
	switch e := e.(type) {
	case *syntax.Local:
		b.variable(r, e)
	case *syntax.Global:
		b.emit(e, GetGlobal, r, b.text(e.Name), 0)
	case *syntax.Index:
		b.index(r, e)
	case *syntax.Varargs:
		b.emit(e, Varargs, r, 1, 0)
	case *syntax.First:
		b.evaluate(r, e.Of)
	case *syntax.Call:
		b.move(e, r, b.call(e, Call, 1))
	case *syntax.Table:
		b.move(e, r, b.table(e))
	case *syntax.Function:
		child := builder{source: e, parent: b, charge: b.charge, depth: b.depth}
		b.out.Children = append(b.out.Children, child.function())
		b.emit(e, Closure, r, len(b.out.Children)-1, 0)
	case *syntax.Unary:
		operand := b.operand(e.Operand)
		b.name(operand, e.Operand)
		b.emit(e, unaryOp(e.Operator), r, operand, 0)
	case *syntax.Binary:
		b.binary(r, e)
	}
}

func (b *builder) move(at node, to, from int) {
	if to != from {
		b.emit(at, Move, to, from, 0)
	}
}

func (b *builder) variable(r int, e *syntax.Local) {
	from, here := b.registers[e.Variable]
	switch shared := inCell(e.Variable); {
	case here && shared:
		b.emit(e, GetCell, r, from, 0)
	case here:
		b.move(e, r, from)
	case shared:
		b.emit(e, GetShared, r, b.upvalue(e, e.Variable), 0)
	default:
		b.emit(e, GetUpvalue, r, b.upvalue(e, e.Variable), 0)
	}
}

// fieldKey returns the constant for a key that is a short literal string.
func (b *builder) fieldKey(key syntax.Expression) (int, bool) {
	if s, ok := key.(*syntax.String); ok && len(s.Value) <= ShortKey {
		return b.text(s.Value), true
	}
	return 0, false
}

func (b *builder) index(r int, e *syntax.Index) {
	op, table := GetField, 0
	key, constant := b.fieldKey(e.Key)
	if n, ok := e.Key.(*syntax.Number); ok && n.Value >= 1 && n.Value < 1<<30 && n.Value == float64(int32(n.Value)) {
		op, key, constant = GetAt, int(n.Value), true
	}
	if constant {
		table = b.operand(e.Table)
	} else {
		both := b.operands(e.Table, e.Key)
		op, table, key = Get, both[0], both[1]
	}
	b.name(table, e.Table)
	b.emit(e, op, r, table, key)
}

// listBatch is how many items of a constructor wait in registers before they are stored.
const listBatch = 50

// table evaluates a constructor into the next free register, and returns it.
func (b *builder) table(e *syntax.Table) int {
	r := b.reserve(e, 1)
	create := b.emit(e, NewTable, r, 0, 0)
	stored, waiting, keyed := 0, 0, 0
	for i, field := range e.Fields {
		switch {
		case field.Key != nil:
			b.keyedField(r, field)
			keyed++
		case i == len(e.Fields)-1 && syntax.IsMultiple(field.Value):
			b.multiple(field.Value, All)
			b.emit(e, SetList, r, All, stored+1)
			stored, waiting = stored+waiting+1, 0
		default:
			b.push(field.Value)
			waiting++
		}
		if waiting == listBatch || waiting > 0 && i == len(e.Fields)-1 {
			b.emit(e, SetList, r, waiting, stored+1)
			stored, waiting = stored+waiting, 0
		}
		b.free = r + 1 + waiting
	}
	b.out.Code[create].B, b.out.Code[create].C = int32(stored), int32(keyed)
	return r
}

func (b *builder) keyedField(table int, field syntax.Field) {
	if key, ok := b.fieldKey(field.Key); ok {
		b.emit(field, SetField, table, key, b.operand(field.Value))
		return
	}
	both := b.operands(field.Key, field.Value)
	b.emit(field, Set, table, both[0], both[1])
}
