package lua

// State is one interpreter with its global variables. It runs one program at a time.
//
// The host makes a State, opens libraries, and calls Seal. For each program it calls Reset, and then runs the program inside Guard.
type State struct {
	Meter Meter

	thread *Thread // the one that runs
	main   *Thread
	depth  int // of calls through Go

	globals    *Table
	stringMeta *Table
	next       Value // the iterators that the virtual machine runs without a call
	nextIndex  Value

	serial   uint32 // of the newest object
	sealed   uint32 // the value of serial at Seal
	censuses uint32
	scratch  []byte // for short concatenations

	spareBuffer *smallBuffer // nil while a Buffer uses it
}

// Func is a named library function.
type Func struct {
	Name string
	Fn   GoFunc
}

// NewState returns a State without libraries and without limits.
func NewState() *State {
	s := &State{scratch: make([]byte, 0, scratchSize)}
	s.Meter.census = s.takeCensus
	s.main = &Thread{object: s.newObject()}
	s.main.reset()
	s.thread = s.main
	s.Meter.reset(Limits{})
	s.globals = s.NewTable(0, 0)
	s.next, s.nextIndex = s.NewFunction(next), s.NewFunction(nextIndex)
	s.sealed = s.serial
	return s
}

func (s *State) newObject() object {
	s.serial++
	return object{serial: s.serial}
}

// Globals returns the table of global variables.
func (s *State) Globals() *Table { return s.globals }

// SetGlobal sets a global variable, even after Seal.
func (s *State) SetGlobal(name string, v Value) { s.globals.set(&s.Meter, Literal(name), v) }

// SetFuncs adds functions to t, and returns t.
func (s *State) SetFuncs(t *Table, funcs []Func) *Table {
	for _, f := range funcs {
		s.SetField(t, f.Name, s.NewFunction(f.Fn))
	}
	return t
}

// NewLibrary defines the global variable name as a table of functions, and returns the table.
func (s *State) NewLibrary(name string, funcs []Func) *Table {
	t := s.SetFuncs(s.NewTable(0, len(funcs)), funcs)
	s.SetGlobal(name, t.Value())
	return t
}

// SetStringMeta sets the metatable of all strings.
func (s *State) SetStringMeta(meta *Table) { s.stringMeta = meta }

// Seal makes the global variables, the metatable of strings, the tables in more, and every table that they lead to read-only.
// After Seal no program can leave anything behind for the next.
func (s *State) Seal(more ...*Table) {
	pending := append([]*Table{s.globals, s.stringMeta}, more...)
	for len(pending) > 0 {
		t := pending[0]
		pending = pending[1:]
		if t == nil || t.readOnly {
			continue
		}
		t.readOnly = true
		pending = append(pending, t.meta)
		s.Each(t, func(_, v Value) bool {
			pending = append(pending, v.Table())
			return true
		})
	}
	s.sealed = s.serial
}

// Reset drops the stack of the last program, however it ended, and starts the Meter with new limits.
func (s *State) Reset(l Limits) {
	s.main.reset()
	s.thread, s.depth, s.serial = s.main, 0, s.sealed
	s.Meter.reset(l)
}

// SetLimits starts the Meter again with other limits. REQUIRES: no program has run since Reset.
func (s *State) SetLimits(l Limits) { s.Meter.reset(l) }

// Guard runs body, which calls Lua code. It returns an *Error that nothing caught, or the reason for which the Meter stopped the program:
// ErrMemory, the error of Limits.Poll, or the argument of Meter.Stop. After a stop, the State needs a Reset. Other panics pass through.
func (s *State) Guard(body func()) (err error) {
	defer func() {
		switch cause := recover().(type) {
		case nil:
		case stop:
			err = cause.reason
		default:
			panic(cause)
		}
	}()
	if failure := s.Protect(body); failure != nil {
		return failure
	}
	return nil
}

// NextFunction returns the function next, which pairs must return too.
func (s *State) NextFunction() Value { return s.next }

// IpairsIterator returns the function that ipairs must return.
func (s *State) IpairsIterator() Value { return s.nextIndex }

func next(s *State) int {
	key, v := s.Next(s.CheckTable(1), s.Arg(2))
	if key.IsNil() {
		return s.Return(key)
	}
	return s.Return(key, v)
}

func nextIndex(s *State) int {
	i := s.CheckInt32(2) + 1
	if v := s.CheckTable(1).At(i); !v.IsNil() {
		return s.Return(Int(i), v)
	}
	return 0
}
