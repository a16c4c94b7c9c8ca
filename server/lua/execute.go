package lua

import (
	"unsafe"

	op "github.com/rondokv/rondo/server/lua/bytecode"
)

// execute does an instruction that run has no fast case for. Metamethods may move the stack and the frames, so a result is stored by
// its index.
func (s *State) execute(in *op.Instruction) {
	th := s.thread
	fr := th.frame()
	fn, base := fr.fn, int(fr.base)
	a, count := base+int(in.A), int(in.B)
	switch in.Op {
	case op.Call:
		s.enter(a, th.countFrom(a+1, count), int(in.C))
		return
	case op.TailCall:
		s.tailCall(a, th.countFrom(a+1, count))
		return
	case op.Return:
		count = th.countFrom(a, count)
		s.Meter.Step(count)
		th.leave(a, count)
		return
	case op.SetList:
		th.stack[a].Table().setList(&s.Meter, int(in.C)-1, th.stack[a+1:][:th.countFrom(a+1, count)])
		return
	}
	th.top = base + fn.proto.Registers
	r, k := th.stack[base:], fn.proto.constants
	switch in.Op {
	case op.SetGlobal:
		s.Set(fn.env.Value(), k[in.B], r[in.A])
	case op.Set:
		s.set(r[in.A], entry{r[in.B], r[in.C]}, int(in.A))
	case op.SetField:
		s.set(r[in.A], entry{k[in.B], r[in.C]}, int(in.A))
	case op.GetMethod:
		object := r[in.B]
		method := s.get(object, k[in.C], int(in.B))
		th.stack[a], th.stack[a+1] = method, object
	case op.Eq, op.Lt, op.Le, op.LtK, op.LeK, op.GtK, op.GeK:
		if s.holds(in, r, k) == in.When {
			th.frame().pc = in.C
		}
	case op.ForInit:
		s.beginFor(r[in.A:][:3])
		fr.pc = in.C
	case op.IterCall:
		s.iterate(a, count)
	case op.Closure:
		s.closure(fn, fn.proto.children[in.B], r, int(in.A))
	case op.Varargs:
		s.copyVarargs(a, count)
	default:
		v := s.evaluate(in, r, fn)
		th.stack[a] = v
	}
}

// countFrom returns the length of a list that begins at stack[first]; count may be All.
func (th *Thread) countFrom(first, count int) int {
	if count == op.All {
		return th.top - first
	}
	return count
}

// evaluate returns the value that an instruction stores in R[A].
func (s *State) evaluate(in *op.Instruction, r []Value, fn *Function) Value {
	k, b, c := fn.proto.constants, int(in.B), int(in.C)
	switch in.Op {
	case op.Box:
		s.Meter.Charge(cellSize)
		return pack(kindCell, unsafe.Pointer(&cell{value: r[in.A]}), 0)
	case op.GetGlobal:
		return s.Get(fn.env.Value(), k[b])
	case op.Get:
		return s.get(r[b], r[c], b)
	case op.GetField:
		return s.get(r[b], k[c], b)
	case op.GetAt:
		return s.get(r[b], Int(c), b)
	case op.NewTable:
		return s.NewTable(b, c).Value()
	case op.Add, op.Sub, op.Mul, op.Div, op.Mod, op.Pow:
		return s.arithmetic(in.Op, operand{r[b], b}, operand{r[c], c})
	case op.AddK, op.SubK, op.MulK, op.DivK, op.ModK, op.PowK:
		return s.arithmetic(in.Op, operand{r[b], b}, operand{k[c], noRegister})
	case op.Negate:
		return s.arithmetic(in.Op, operand{r[b], b}, operand{r[b], b})
	case op.Length:
		return s.lengthOf(operand{r[b], b})
	case op.Concat:
		return s.concat(b, c)
	case op.ArgTable:
		args := s.thread.varargs()
		t := s.NewTable(len(args), 1)
		s.SetList(t, 1, args)
		s.SetField(t, "n", Int(len(args)))
		return t.Value()
	}
	panic("lua: unknown instruction")
}

func (s *State) holds(in *op.Instruction, r, k []Value) bool {
	switch a := r[in.A]; in.Op {
	case op.Eq:
		return s.equal(a, r[in.B])
	case op.Lt:
		return s.Less(a, r[in.B])
	case op.Le:
		return s.lessOrEqual(a, r[in.B])
	case op.LtK:
		return s.Less(a, k[in.B])
	case op.LeK:
		return s.lessOrEqual(a, k[in.B])
	case op.GtK:
		return s.Less(k[in.B], a)
	default:
		return s.lessOrEqual(k[in.B], a)
	}
}

// beginFor makes numbers of the counter, limit and step, and sets the counter one step back.
func (s *State) beginFor(loop []Value) {
	for i, what := range [...]string{"initial value", "limit", "step"} {
		f, ok := s.ToNumber(loop[i])
		if !ok {
			s.fail("'for' " + what + " must be a number")
		}
		loop[i] = Number(f)
	}
	loop[0] = Number(loop[0].float() - loop[2].float())
}

// iterate gets the next values of a generic for loop, whose state is at stack[first].
func (s *State) iterate(first, want int) {
	loop := s.thread.stack[first:]
	iterator, t, control := loop[0], loop[1].Table(), loop[2]
	var e entry
	switch {
	case t != nil && iterator == s.next:
		var at cursor
		e, at = t.from(&s.Meter, s.resumeAt(t, control, loop[3]))
		loop[3] = Int(int(at))
	case t != nil && iterator == s.nextIndex && control.isNumber():
		i := int(int32(Truncate(control.float()))) + 1
		if v := t.At(i); !v.IsNil() {
			e = entry{Int(i), v}
		}
	default:
		copy(loop[4:7], loop)
		s.enter(first+4, 2, want)
		return
	}
	loop[4], loop[5] = e.key, e.value
	for i := 2; i < want; i++ {
		loop[4+i] = Value{}
	}
}

// resumeAt is after, without the lookup if key is still at the remembered place.
func (s *State) resumeAt(t *Table, key, remembered Value) cursor {
	if f, ok := remembered.Number(); ok && f < 0 {
		if i := int(^cursor(f)); i < len(t.hash.entries) && t.hash.entries[i].key == key {
			return cursor(f).next()
		}
	}
	return s.after(t, key)
}

func (s *State) closure(outer *Function, p *proto, r []Value, into int) {
	s.Meter.Charge(functionSize + len(p.Captures)*valueSize)
	f := &Function{object: s.newObject(), proto: p, env: outer.env, upvalues: make([]Value, len(p.Captures))}
	r[into] = f.Value()
	for i, c := range p.Captures {
		if c.Register {
			f.upvalues[i] = r[c.Index]
		} else {
			f.upvalues[i] = outer.upvalues[c.Index]
		}
	}
}

// varargs returns the values of "...".
func (th *Thread) varargs() []Value {
	fr := th.frame()
	return th.stack[fr.slot+1 : fr.base][min(fr.fn.proto.Params, int(fr.args)):]
}

func (s *State) copyVarargs(to, count int) {
	th := s.thread
	if count == op.All {
		count = len(th.varargs())
		s.Meter.Step(count)
		th.reserve(&s.Meter, to+count)
		th.top = to + count
	}
	values := th.stack[to : to+count]
	clear(values[copy(values, th.varargs()):])
}
