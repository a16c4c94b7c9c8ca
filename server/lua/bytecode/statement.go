package bytecode

import "github.com/rondokv/rondo/server/lua/syntax"

func (b *builder) statements(body []syntax.Statement) {
	for _, s := range body {
		b.statement(s)
		b.free = b.locals
	}
}

func (b *builder) block(body []syntax.Statement) {
	outer := b.locals
	b.statements(body)
	b.locals, b.free = outer, outer
}

func (b *builder) statement(s syntax.Statement) {
	switch s := s.(type) {
	case *syntax.Call:
		b.call(s, Call, 0)
	case *syntax.Declare:
		b.declare(s, b.exactly(s, s.Values, len(s.Variables)), s.Variables...)
	case *syntax.DeclareFunction:
		r := b.reserve(s, 1)
		b.declare(s, r, s.Variable)
		b.assignOne(s, &syntax.Local{Variable: s.Variable}, s.Function)
	case *syntax.Assign:
		if len(s.Targets) == 1 && len(s.Values) == 1 {
			b.assignOne(s, s.Targets[0], s.Values[0])
		} else {
			b.assignMany(s)
		}
	case *syntax.Do:
		b.block(s.Body)
	case *syntax.If:
		b.conditional(s)
	case *syntax.Return:
		b.returns(s)
	case *syntax.Break:
		b.breaks = append(b.breaks, b.emit(s, Jump, 0, 0, 0))
	default:
		b.loop(s)
	}
}

func (b *builder) conditional(s *syntax.If) {
	var exits []int
	for i, branch := range s.Branches {
		skip := b.jumpIf(branch.Condition, false, nil)
		b.block(branch.Body)
		if i < len(s.Branches)-1 || len(s.Else) > 0 {
			exits = append(exits, b.emit(s, Jump, 0, 0, 0))
		}
		b.land(skip...)
	}
	b.block(s.Else)
	b.land(exits...)
}

func (b *builder) returns(s *syntax.Return) {
	if len(s.Values) == 1 {
		switch e := s.Values[0].(type) {
		case *syntax.Call:
			b.emit(s, Return, b.call(e, TailCall, All), All, 0)
			return
		case *syntax.Local:
			b.emit(s, Return, b.operand(e), 1, 0)
			return
		}
	}
	first := b.free
	b.emit(s, Return, first, b.list(s.Values), 0)
}

func (b *builder) loop(s syntax.Statement) {
	outerBreaks, outerLocals, start := b.breaks, b.locals, len(b.out.Code)
	b.breaks = nil
	switch s := s.(type) {
	case *syntax.While:
		b.breaks = b.jumpIf(s.Condition, false, nil)
		b.statements(s.Body)
		b.emit(s, Loop, 0, 0, start)
	case *syntax.Repeat:
		b.statements(s.Body)
		b.breaks = b.jumpIf(s.Until, true, b.breaks)
		b.emit(s, Loop, 0, 0, start)
	case *syntax.NumericFor:
		state := b.push(s.Start)
		b.push(s.Limit)
		b.push(s.Step)
		entry := b.emit(s, ForInit, state, 0, 0)
		b.declare(s, b.reserve(s, 1), s.Variable)
		b.statements(s.Body)
		b.land(entry)
		b.emit(s, ForNext, state, 0, entry+1)
	case *syntax.GenericFor:
		b.genericFor(s)
	}
	b.land(b.breaks...)
	b.breaks, b.locals = outerBreaks, outerLocals
}

func (b *builder) genericFor(s *syntax.GenericFor) {
	state := b.exactly(s, s.Values, 3)
	b.loadNil(s, b.reserve(s, 1))
	entry := b.emit(s, Jump, 0, 0, 0)
	first := b.reserve(s, max(len(s.Variables), 3)) // the call of the iterator needs three
	b.declare(s, first, s.Variables...)
	b.free = b.locals
	b.statements(s.Body)
	b.land(entry)
	b.nameAs(first, Iterator, "(for generator)")
	b.emit(s, IterCall, state, len(s.Variables), 0)
	b.emit(s, IterNext, state, 0, entry+1)
}

// place is the target of an assignment, with its table and key evaluated.
type place struct {
	target     syntax.Expression
	table, key int
	field      bool // key is a constant, not a register
}

func (b *builder) assignOne(at node, target, value syntax.Expression) {
	p := place{target: target}
	if r, ok := b.register(target); ok {
		b.into(r, value)
		return
	}
	index, ok := target.(*syntax.Index)
	if !ok {
		b.store(at, p, b.operand(value))
		return
	}
	if p.key, p.field = b.fieldKey(index.Key); p.field {
		r := b.operands(index.Table, value)
		p.table = r[0]
		b.store(at, p, r[1])
		return
	}
	r := b.operands(index.Table, index.Key, value)
	p.table, p.key = r[0], r[1]
	b.store(at, p, r[2])
}

// assignMany evaluates everything before it assigns anything. It assigns from right to left, as redis-server does.
// Like operands, it reads the function's own variables last, unless the statement would have overwritten them by then.
func (b *builder) assignMany(s *syntax.Assign) {
	assignedAt := map[*syntax.Variable]int{}
	for i, target := range s.Targets {
		if local, ok := target.(*syntax.Local); ok {
			assignedAt[local.Variable] = i
		}
	}
	places := make([]place, len(s.Targets))
	evaluate := func(i int, late bool) {
		index, ok := s.Targets[i].(*syntax.Index)
		if !ok {
			return
		}
		part := func(r *int, e syntax.Expression) {
			local, ok := e.(*syntax.Local)
			switch readLate := ok && local.Variable.Function == b.source && assignedAt[local.Variable] <= i; {
			case readLate && late:
				*r = b.operand(e)
			case !readLate && !late:
				*r = b.push(e)
			}
		}
		part(&places[i].table, index.Table)
		part(&places[i].key, index.Key)
	}
	for i, target := range s.Targets {
		places[i].target = target
		evaluate(i, false)
	}
	first := b.exactly(s, s.Values, len(places))
	for i := len(places) - 1; i >= 0; i-- {
		evaluate(i, true)
		b.store(s, places[i], first+i)
	}
}

func (b *builder) store(at node, p place, value int) {
	switch target := p.target.(type) {
	case *syntax.Global:
		b.emit(at, SetGlobal, value, b.text(target.Name), 0)
	case *syntax.Index:
		b.name(p.table, target.Table)
		if p.field {
			b.emit(at, SetField, p.table, p.key, value)
		} else {
			b.emit(at, Set, p.table, p.key, value)
		}
	case *syntax.Local:
		switch r, here := b.registers[target.Variable]; {
		case !here:
			b.emit(at, SetShared, value, b.upvalue(at, target.Variable), 0)
		case inCell(target.Variable):
			b.emit(at, SetCell, value, r, 0)
		default:
			b.emit(at, Move, r, value, 0)
		}
	}
}
