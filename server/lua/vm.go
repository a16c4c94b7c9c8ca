package lua

import op "github.com/rondokv/rondo/server/lua/bytecode"

// run executes instructions until the thread has only floor frames left, or yields.
//
// The switch handles the usual operands of the frequent instructions, and continues the inner loop. Every other case falls out of the switch
// and goes to execute, which can do all instructions in full. The loop is one long function because Go keeps its variables in CPU
// registers only so.
func (s *State) run(floor int) {
	th := s.thread
frames:
	for len(th.frames) > floor && th.status != Suspended {
		fr := th.frame()
		code, k, r, pc := fr.fn.proto.Code, fr.fn.proto.constants, th.stack[fr.base:], int(fr.pc)
		for {
			in := &code[pc]
			pc++
			switch in.Op {
			case op.Move:
				r[in.A] = r[in.B]
				continue
			case op.Load:
				r[in.A] = k[in.B]
				continue
			case op.GetCell:
				r[in.A] = r[in.B].cell().value
				continue
			case op.SetCell:
				r[in.B].cell().value = r[in.A]
				continue
			case op.GetUpvalue:
				r[in.A] = fr.fn.upvalues[in.B]
				continue
			case op.GetShared:
				r[in.A] = fr.fn.upvalues[in.B].cell().value
				continue
			case op.SetShared:
				fr.fn.upvalues[in.B].cell().value = r[in.A]
				continue

			case op.GetGlobal:
				if name := k[in.B]; name.length() <= op.ShortKey {
					if v := fr.fn.env.hash.get(name); !v.IsNil() {
						r[in.A] = v
						continue
					}
				}
			case op.GetField:
				if t := r[in.B].Table(); t != nil {
					if v := t.hash.get(k[in.C]); t.meta == nil || !v.IsNil() {
						r[in.A] = v
						continue
					}
				}
			case op.GetMethod:
				if object, name := r[in.B], k[in.C]; name.length() <= op.ShortKey {
					if method := s.plainMethod(object, name); !method.IsNil() {
						r[in.A], r[in.A+1] = method, object
						continue
					}
				}
			case op.GetAt:
				if t := r[in.B].Table(); t != nil && t.meta == nil && uint(in.C-1) < uint(len(t.array)) {
					r[in.A] = t.array[in.C-1]
					continue
				}
			case op.Get:
				if t := r[in.B].Table(); t != nil && t.meta == nil {
					if i := position(r[in.C]); uint(i) < uint(len(t.array)) {
						r[in.A] = t.array[i]
					} else {
						r[in.A] = s.RawGet(t, r[in.C])
					}
					continue
				}
			case op.SetField:
				if t := r[in.A].Table(); t != nil && t.meta == nil && !t.readOnly {
					t.hash.set(&s.Meter, k[in.B], r[in.C])
					continue
				}
			case op.Set:
				if t := r[in.A].Table(); t != nil && t.meta == nil && !t.readOnly {
					i, v := position(r[in.B]), r[in.C]
					if uint(i) < uint(len(t.array)) && !v.IsNil() {
						t.array[i] = v
						continue
					}
					if i >= 0 || r[in.B].is(KindString) {
						t.set(&s.Meter, r[in.B], v)
						continue
					}
				}

			case op.Add:
				if a, b := r[in.B], r[in.C]; a.isNumber() && b.isNumber() {
					r[in.A] = Number(a.float() + b.float())
					continue
				}
			case op.Sub:
				if a, b := r[in.B], r[in.C]; a.isNumber() && b.isNumber() {
					r[in.A] = Number(a.float() - b.float())
					continue
				}
			case op.Mul:
				if a, b := r[in.B], r[in.C]; a.isNumber() && b.isNumber() {
					r[in.A] = Number(a.float() * b.float())
					continue
				}
			case op.Div:
				if a, b := r[in.B], r[in.C]; a.isNumber() && b.isNumber() {
					r[in.A] = Number(a.float() / b.float())
					continue
				}
			case op.Mod:
				if a, b := r[in.B], r[in.C]; a.isNumber() && b.isNumber() {
					r[in.A] = Number(Mod(a.float(), b.float()))
					continue
				}
			case op.AddK:
				if a := r[in.B]; a.isNumber() {
					r[in.A] = Number(a.float() + k[in.C].float())
					continue
				}
			case op.SubK:
				if a := r[in.B]; a.isNumber() {
					r[in.A] = Number(a.float() - k[in.C].float())
					continue
				}
			case op.MulK:
				if a := r[in.B]; a.isNumber() {
					r[in.A] = Number(a.float() * k[in.C].float())
					continue
				}
			case op.DivK:
				if a := r[in.B]; a.isNumber() {
					r[in.A] = Number(a.float() / k[in.C].float())
					continue
				}
			case op.ModK:
				if a := r[in.B]; a.isNumber() {
					r[in.A] = Number(Mod(a.float(), k[in.C].float()))
					continue
				}
			case op.Not:
				r[in.A] = Bool(!r[in.B].Truthy())
				continue
			case op.Length:
				if t := r[in.B].Table(); t != nil {
					r[in.A] = Int(t.Len())
					continue
				}

			case op.Jump:
				pc = int(in.C)
				continue
			case op.Test:
				pc = branch(in, pc, r[in.A].Truthy())
				continue
			case op.EqK:
				pc = branch(in, pc, s.RawEqual(r[in.A], k[in.B]))
				continue
			case op.Eq:
				if a, b := r[in.A], r[in.B]; a.isNumber() && b.isNumber() {
					pc = branch(in, pc, a.float() == b.float())
					continue
				}
			case op.Lt:
				if a, b := r[in.A], r[in.B]; a.isNumber() && b.isNumber() {
					pc = branch(in, pc, a.float() < b.float())
					continue
				}
			case op.Le:
				if a, b := r[in.A], r[in.B]; a.isNumber() && b.isNumber() {
					pc = branch(in, pc, a.float() <= b.float())
					continue
				}
			case op.LtK:
				if a := r[in.A]; a.isNumber() {
					pc = branch(in, pc, a.float() < k[in.B].float())
					continue
				}
			case op.LeK:
				if a := r[in.A]; a.isNumber() {
					pc = branch(in, pc, a.float() <= k[in.B].float())
					continue
				}
			case op.GtK:
				if a := r[in.A]; a.isNumber() {
					pc = branch(in, pc, a.float() > k[in.B].float())
					continue
				}
			case op.GeK:
				if a := r[in.A]; a.isNumber() {
					pc = branch(in, pc, a.float() >= k[in.B].float())
					continue
				}

			case op.Loop:
				s.Meter.Step(pc - int(in.C))
				pc = int(in.C)
				continue
			case op.ForNext:
				loop := r[in.A:][:4]
				limit, step := loop[1].float(), loop[2].float()
				if i := loop[0].float() + step; step > 0 && i <= limit || !(step > 0) && i >= limit {
					counter := Number(i)
					loop[0].n, loop[3] = counter.n, counter
					s.Meter.Step(pc - int(in.C))
					pc = int(in.C)
				}
				continue
			case op.IterNext:
				if key := r[in.A+4]; !key.IsNil() {
					r[in.A+2] = key
					s.Meter.Step(pc - int(in.C))
					pc = int(in.C)
				}
				continue

			case op.Call:
				fn, slot := r[in.A].Function(), int(fr.base)+int(in.A)
				if fn == nil || in.B == op.All || len(th.frames) == cap(th.frames) {
					break
				}
				fr.pc = int32(pc)
				if p := fn.proto; p == nil {
					th.top = slot + 1 + int(in.B)
					th.pushFrame(fn, slot, int(in.B), int(in.C))
					s.runGo(th, fn.native)
					continue frames
				} else if p.Params == int(in.B) && !p.Vararg && slot+p.Registers < len(th.stack) {
					th.pushFrame(fn, slot, 0, int(in.C))
					s.Meter.Step(len(p.Code))
					continue frames
				}
			case op.Return:
				if in.B == 1 && fr.want == 1 {
					th.stack[fr.slot] = r[in.A]
					th.frames = th.frames[:len(th.frames)-1]
					continue frames
				}
			}
			fr.pc = int32(pc)
			s.execute(in)
			continue frames
		}
	}
}

// branch returns the position at which a conditional jump goes on.
func branch(in *op.Instruction, pc int, condition bool) int {
	if condition == in.When {
		return int(in.C)
	}
	return pc
}

// plainMethod returns the method that an object has itself or in the table __index of its metatable. Otherwise it returns nil.
func (s *State) plainMethod(object, name Value) Value {
	var meta *Table
	if t := object.Table(); t != nil {
		if method := t.hash.get(name); !method.IsNil() {
			return method
		}
		meta = t.meta
	} else if object.is(KindString) {
		meta = s.stringMeta
	}
	if meta != nil {
		if class := meta.hash.get(indexEvent).Table(); class != nil {
			return class.hash.get(name)
		}
	}
	return Value{}
}
