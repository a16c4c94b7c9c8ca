package lua

import (
	"unsafe"

	"github.com/rondokv/rondo/server/lua/bytecode"
	"github.com/rondokv/rondo/server/lua/syntax"
)

// GoFunc is a function of the host. It returns how many of the values at the top of the stack are its results.
type GoFunc func(s *State) int

// Function is a Lua closure or a GoFunc.
type Function struct {
	object
	proto    *proto // nil for a GoFunc
	env      *Table
	upvalues []Value
	native   GoFunc
}

// Value returns f as a Value.
func (f *Function) Value() Value { return pack(KindFunction, unsafe.Pointer(f), f.serial) }

// IsGo reports whether f is a GoFunc.
func (f *Function) IsGo() bool { return f.proto == nil }

// proto is a compiled function with its constants as Values.
type proto struct {
	bytecode.Function
	constants []Value
	children  []*proto
	chunk     *Chunk
}

// Chunk is a compiled program.
type Chunk struct {
	main   *proto
	name   string
	size   int
	loaded bool // a program compiled it, so it counts as that program's memory
}

// Size returns the bytes of memory that the chunk keeps, including its source.
func (c *Chunk) Size() int { return c.size }

// Compile compiles a program. Error messages show the name "@x" or "=x" as x, and any other name as the beginning of a source text.
func Compile(source, name string) (*Chunk, error) { return compile(source, name, func(int) {}) }

func compile(source, name string, charge func(bytes int)) (*Chunk, error) {
	tree, err := syntax.Parse(source, charge)
	if err != nil {
		return nil, syntaxError(name, err)
	}
	code, err := bytecode.Compile(tree, charge)
	if err != nil {
		return nil, syntaxError(name, err)
	}
	c := &Chunk{name: name, size: int(unsafe.Sizeof(Chunk{})) + len(source)}
	c.main = c.link(code)
	return c, nil
}

// link converts a function and those nested in it. The parser limits their depth.
func (c *Chunk) link(f *bytecode.Function) *proto {
	p := &proto{Function: *f, chunk: c, constants: make([]Value, len(f.Constants)), children: make([]*proto, len(f.Children))}
	p.Constants, p.Children = nil, nil
	c.size += int(unsafe.Sizeof(*p)) + p.Size() + len(p.constants)*valueSize + len(p.children)*8
	for i, k := range f.Constants {
		switch k.Kind {
		case bytecode.True, bytecode.False:
			p.constants[i] = Bool(k.Kind == bytecode.True)
		case bytecode.Number:
			p.constants[i] = Number(k.Number())
		case bytecode.String:
			p.constants[i] = Literal(k.Text).hashed()
			c.size += stringSize(len(k.Text))
		}
	}
	for i, child := range f.Children {
		p.children[i] = c.link(child)
	}
	return p
}

// NewClosure returns the function that runs c with the global variables env.
func (s *State) NewClosure(c *Chunk, env *Table) Value {
	s.Meter.Charge(functionSize)
	return (&Function{object: s.newObject(), proto: c.main, env: env}).Value()
}

// Load compiles source under the Meter, and returns it as a function with the global variables of s.
func (s *State) Load(source, name string) (Value, error) {
	s.Meter.Step(len(source))
	charged := 0
	c, err := compile(source, name, func(bytes int) {
		s.Meter.Charge(bytes)
		charged += bytes
	})
	s.Meter.Release(charged)
	if err != nil {
		return Nil(), err
	}
	if name != source {
		c.size += len(name)
	}
	c.loaded = true
	s.Meter.Charge(c.size)
	return s.NewClosure(c, s.globals), nil
}

// NewFunction returns fn as a value. The Meter cannot look into a Go closure, so keep must list the values that fn refers to.
func (s *State) NewFunction(fn GoFunc, keep ...Value) Value {
	s.Meter.Charge(functionSize + len(keep)*valueSize)
	return (&Function{object: s.newObject(), native: fn, upvalues: keep}).Value()
}
