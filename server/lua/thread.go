package lua

import "unsafe"

// Status is the state of a coroutine.
type Status uint8

// The states of a coroutine.
const (
	Suspended Status = iota
	Running
	Normal // it has resumed another coroutine
	Dead
)

// String returns the name that coroutine.status gives.
func (st Status) String() string { return [...]string{"suspended", "running", "normal", "dead"}[st] }

// Thread is a stack of calls: the main program or a coroutine.
//
//	stack: ... | function | arguments of a vararg function | registers, or arguments and pushed values | ...
//	             ^ slot                                      ^ base
type Thread struct {
	object
	stack  []Value
	top    int     // the end of a GoFunc's values, or of a list of results whose length is not fixed
	frames []frame // frames[0] belongs to the host
	status Status
	depth  int // State.depth while the thread runs Lua code that may yield
}

// frame is one call.
type frame struct {
	fn        *Function
	pc        int32 // of the next instruction
	slot      int32 // where the function is, and where its results go
	base      int32
	args      int32 // how many arguments a GoFunc or a vararg function got
	want      int32 // how many results the caller takes; negative: all
	tailCalls int32 // how many frames this one has replaced
}

const (
	maxFrames  = 20_000
	mainStack  = 128
	mainFrames = 16
)

func (fr *frame) proto() *proto {
	if fr.fn == nil {
		return nil
	}
	return fr.fn.proto
}

func (fr *frame) line() int { return int(fr.fn.proto.Lines[max(fr.pc-1, 0)]) }

// Value returns th as a Value.
func (th *Thread) Value() Value { return pack(KindThread, unsafe.Pointer(th), th.serial) }

// Status returns the state of th.
func (th *Thread) Status() Status { return th.status }

func (th *Thread) frame() *frame { return &th.frames[len(th.frames)-1] }

func (th *Thread) reset() {
	if len(th.stack) != mainStack || cap(th.frames) != mainFrames {
		th.stack, th.frames = make([]Value, mainStack), make([]frame, mainFrames)
	}
	clear(th.stack)
	clear(th.frames[:mainFrames])
	th.frames, th.top, th.status = th.frames[:1], 0, Running
}

// reserve makes the stack at least n long.
func (th *Thread) reserve(m *Meter, n int) {
	if n > len(th.stack) {
		th.grow(m, n)
	}
}

func (th *Thread) grow(m *Meter, n int) {
	n = max(n, 2*len(th.stack))
	m.Charge((n - len(th.stack)) * valueSize)
	stack := make([]Value, n)
	copy(stack, th.stack)
	th.stack = stack
}

func (th *Thread) push(m *Meter, values []Value) {
	m.Step(len(values))
	th.reserve(m, th.top+len(values))
	for _, v := range values {
		th.stack[th.top] = v
		th.top++
	}
}

// clearUnused drops the values that finished calls have left on the stack.
func (th *Thread) clearUnused() {
	end := th.top
	if fr := th.frame(); fr.proto() != nil {
		end = max(end, int(fr.base)+fr.proto().Registers)
	}
	clear(th.stack[end:])
	clear(th.frames[len(th.frames):cap(th.frames)])
}

// leave ends the innermost call with the n results from stack[first] on.
func (th *Thread) leave(first, n int) {
	fr := th.frame()
	want := int(fr.want)
	if want < 0 {
		want = n
	}
	results := th.stack[fr.slot : int(fr.slot)+want]
	for i := range results {
		if i < n {
			results[i] = th.stack[first+i]
		} else {
			results[i] = Value{}
		}
	}
	th.top = int(fr.slot) + want
	th.frames = th.frames[:len(th.frames)-1]
}

// NewThread returns a suspended coroutine that will run fn, which must be a Lua function.
func (s *State) NewThread(fn Value) *Thread {
	const stack, frames = 16, 4
	s.Meter.Charge(threadSize + stack*valueSize + frames*frameSize)
	th := &Thread{object: s.newObject(), stack: make([]Value, stack), frames: make([]frame, 1, frames), top: 1}
	th.stack[0] = fn
	return th
}

// Coroutine returns the running coroutine, or nil in the main program.
func (s *State) Coroutine() *Thread {
	if s.thread == s.main {
		return nil
	}
	return s.thread
}

// Resume continues th with the n values at the top of the stack, and replaces them with the values that th yields or returns.
// It returns their number, or the error that ended th. th must be on the stack too, so that the Meter sees it.
func (s *State) Resume(th *Thread, n int) (int, *Error) {
	from := s.thread
	switch {
	case th.status != Suspended:
		s.Pop(n)
		return 0, s.newError(s.NewString("cannot resume " + th.status.String() + " coroutine"))
	case s.depth >= maxDepth:
		s.Pop(n)
		return 0, s.newError(Literal(tooDeep))
	}
	th.push(&s.Meter, from.stack[from.top-n:from.top])
	s.Pop(n)
	from.status, th.status, s.thread = Normal, Running, th
	err := s.Protect(func() { s.proceed(th, n) })
	from.status, s.thread = Running, from
	results := 0
	if err == nil {
		first := int(th.frame().base)
		results = th.top - first
		from.push(&s.Meter, th.stack[first:th.top])
		th.top = first
	}
	if err != nil || th.status != Suspended {
		th.status, th.stack, th.frames, th.top = Dead, nil, make([]frame, 1), 0
	}
	return results, err
}

// proceed starts th, or returns from its call of yield, with the n values at the top of its stack.
func (s *State) proceed(th *Thread, n int) {
	s.depth++
	th.depth = s.depth
	s.Meter.pinning = false
	if len(th.frames) == 1 {
		s.enter(0, n, -1)
	} else {
		th.leave(th.top-n, n)
	}
	s.run(1)
}

// Yield suspends the running coroutine, and hands the arguments of the running GoFunc to Resume. The GoFunc must return Yield's result.
func (s *State) Yield() int {
	th := s.thread
	if th == s.main || th.depth != s.depth {
		s.fail("attempt to yield across metamethod/C-call boundary")
	}
	th.status = Suspended
	return yielded
}
