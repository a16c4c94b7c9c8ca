package lua

const (
	// maxDepth limits the calls that nest on the Go stack.
	maxDepth = 200
	tooDeep  = "C stack overflow"

	// yielded is what a GoFunc returns when it has suspended its coroutine.
	yielded = -1

	goCallSteps = 10
)

// Call calls fn and returns its first result.
func (s *State) Call(fn Value, args ...Value) Value {
	th := s.thread
	slot := th.top
	s.Push(fn)
	th.push(&s.Meter, args)
	s.call(slot, len(args), 1)
	th.top = slot
	return th.stack[slot]
}

// CallStack calls the function that is on the stack below n arguments. It replaces them all with the results, and returns their number.
func (s *State) CallStack(n int) int {
	slot := s.thread.top - n - 1
	s.call(slot, n, -1)
	return s.thread.top - slot
}

// Protect runs body, and returns the error that it raised. After an error the stack has the height that it had before, but the values that
// body has passed to CallStack are lost. Protect does not catch a stop by the Meter.
func (s *State) Protect(body func()) (err *Error) {
	th := s.thread
	frames, top, depth, pinned, pinning := len(th.frames), th.top, s.depth, s.Meter.pinned, s.Meter.pinning
	defer func() {
		s.depth, s.Meter.pinning = depth, pinning
		switch cause := recover().(type) {
		case nil:
		case *Error:
			th.frames, th.top, s.Meter.pinned = th.frames[:frames], top, pinned
			err = cause
		default:
			panic(cause)
		}
	}()
	body()
	return nil
}

// call is a call from Go. It returns when the function has returned.
func (s *State) call(slot, args, want int) {
	if s.depth >= maxDepth {
		s.overflow(tooDeep)
	}
	pinning, floor := s.Meter.pinning, len(s.thread.frames)
	s.depth++
	s.Meter.pinning = false
	s.enter(slot, args, want)
	s.run(floor)
	s.depth--
	s.Meter.pinning = pinning
}

// enter begins the call of the value at stack[slot]. A GoFunc runs at once. A Lua function only gets its frame.
func (s *State) enter(slot, args, want int) {
	th := s.thread
	th.top = slot + 1 + args
	fn := th.stack[slot].Function()
	if fn == nil {
		fn = s.insertCallHandler(slot)
		args++
	}
	if len(th.frames) == cap(th.frames) {
		s.growFrames()
	}
	if fn.proto == nil {
		th.pushFrame(fn, slot, args, want)
		s.runGo(th, fn.native)
		return
	}
	p := fn.proto
	s.Meter.Step(len(p.Code) + args)
	base := slot + 1
	if p.Vararg {
		base = th.top
	}
	th.reserve(&s.Meter, base+p.Registers)
	params := th.stack[base : base+p.Params]
	given := copy(params, th.stack[slot+1:th.top])
	clear(params[given:])
	th.pushFrame(fn, slot, args, want).base = int32(base)
}

// pushFrame fills the frame in place: copying one that was just built from narrow fields stalls the processor.
//
// REQUIRES: frames has room.
func (th *Thread) pushFrame(fn *Function, slot, args, want int) *frame {
	th.frames = th.frames[:len(th.frames)+1]
	fr := th.frame()
	fr.fn, fr.pc, fr.tailCalls = fn, 0, 0
	fr.slot, fr.base, fr.args, fr.want = int32(slot), int32(slot+1), int32(args), int32(want)
	return fr
}

func (s *State) runGo(th *Thread, fn GoFunc) {
	m := &s.Meter
	m.Step(goCallSteps)
	pinned := m.pinned
	m.pinning = true
	n := fn(s)
	m.pinned, m.pinning = pinned, false
	switch fr := th.frame(); {
	case n == 1 && fr.want == 1:
		th.stack[fr.slot] = th.stack[th.top-1]
		th.frames = th.frames[:len(th.frames)-1]
	case n != yielded:
		m.Step(n)
		th.leave(th.top-n, n)
	}
}

func (s *State) growFrames() {
	th := s.thread
	if len(th.frames) >= maxFrames {
		s.overflow("stack overflow")
	}
	n := min(2*len(th.frames), maxFrames)
	s.Meter.Charge((n - len(th.frames)) * frameSize)
	th.frames = append(make([]frame, 0, n), th.frames...)
}

// insertCallHandler turns the call of a value that is no function into a call of its __call metamethod.
func (s *State) insertCallHandler(slot int) *Function {
	th := s.thread
	callee := th.stack[slot]
	handler := s.Metamethod(callee, "__call")
	if handler.Function() == nil {
		s.operandError("call", callee, slot-int(th.frame().base))
	}
	s.Push(Value{})
	copy(th.stack[slot+1:th.top], th.stack[slot:])
	th.stack[slot] = handler
	return handler.Function()
}

// tailCall replaces the running function by the one at stack[slot]. A GoFunc is called in the usual way, so that its errors have a position.
func (s *State) tailCall(slot, args int) {
	th := s.thread
	th.top = slot + 1 + args
	fn := th.stack[slot].Function()
	if fn == nil {
		fn = s.insertCallHandler(slot)
		args++
	}
	if fn.proto == nil {
		s.enter(slot, args, -1)
		return
	}
	old := *th.frame()
	copy(th.stack[old.slot:], th.stack[slot:th.top])
	th.frames = th.frames[:len(th.frames)-1]
	s.enter(int(old.slot), args, int(old.want))
	th.frame().tailCalls = min(old.tailCalls+1, 1<<30)
}
