package bytecode

import (
	"math"
	"slices"
	"strings"

	"github.com/rondokv/rondo/server/lua/syntax"
)

const (
	maxRegisters = 1000
	maxUpvalues  = 255
	// maxDepth limits the recursion over the tree. The parser reads a chain such as a+b+c in a loop, but its tree is as deep as it is long.
	maxDepth = 10_000
	// ShortKey is the length up to which a constant key is looked up without metering.
	ShortKey = 64

	// Upper limits of the memory for compiling, with that of the tables below and of slices that grow.
	instructionSize = 48
	functionSize    = 1024
)

// builder compiles one function.
type builder struct {
	out    Function
	source *syntax.Function
	parent *builder
	charge func(bytes int)
	depth  int

	constants map[Constant]int
	registers map[*syntax.Variable]int
	upvalues  map[*syntax.Variable]int
	locals    int // the registers below hold variables
	free      int // the first register that holds nothing
	breaks    []int
}

// Compile compiles a program. It calls charge with the memory that it is about to use; a panic of charge passes through.
func Compile(program *syntax.Function, charge func(bytes int)) (f *Function, err *syntax.Error) {
	defer syntax.Catch(&err)
	return (&builder{source: program, charge: charge}).function(), nil
}

func (b *builder) function() *Function {
	b.charge(functionSize)
	b.constants, b.registers, b.upvalues = map[Constant]int{}, map[*syntax.Variable]int{}, map[*syntax.Variable]int{}
	f := b.source
	b.out.Params, b.out.Vararg = len(f.Params), f.Vararg
	b.declare(f, b.reserve(f, len(f.Params)), f.Params...)
	if f.Arg != nil {
		r := b.reserve(f, 1)
		if f.ArgTable {
			b.emit(f, ArgTable, r, 0, 0)
		} else {
			b.loadNil(f, r)
		}
		b.declare(f, r, f.Arg)
	}
	b.statements(f.Body)
	b.emit(f, Return, 0, 0, 0)
	out := b.out
	out.Code, out.Lines, out.names = slices.Clone(out.Code), slices.Clone(out.Lines), slices.Clone(out.names)
	return &out
}

// node is the part of the source that an instruction is made for.
type node interface{ Line() int }

// emit appends an instruction, and returns its position.
func (b *builder) emit(at node, op Op, a, second, third int) int {
	b.charge(instructionSize)
	b.out.Code = append(b.out.Code, Instruction{Op: op, A: uint16(a), B: int32(second), C: int32(third)})
	b.out.Lines = append(b.out.Lines, int32(at.Line()))
	return len(b.out.Code) - 1
}

// land makes jumps go to the next instruction.
func (b *builder) land(jumps ...int) {
	for _, pc := range jumps {
		b.out.Code[pc].C = int32(len(b.out.Code))
	}
}

// reserve takes n registers, and returns the first.
func (b *builder) reserve(at node, n int) int {
	if b.free += n; b.free > maxRegisters {
		panic(&syntax.Error{Line: at.Line(), Message: "function or expression too complex"})
	}
	b.out.Registers = max(b.out.Registers, b.free)
	return b.free - n
}

func (b *builder) descend(at node) {
	if b.depth++; b.depth > maxDepth {
		panic(syntax.TooDeep(at.Line()))
	}
}

func inCell(v *syntax.Variable) bool { return v.Captured && v.Assigned }

// declare makes variables of the values in the registers from first on.
func (b *builder) declare(at node, first int, variables ...*syntax.Variable) {
	for i, v := range variables {
		b.registers[v] = first + i
		if inCell(v) {
			b.emit(at, Box, first+i, 0, 0)
		}
	}
	b.locals = first + len(variables)
}

func (b *builder) upvalue(at node, v *syntax.Variable) int {
	if i, ok := b.upvalues[v]; ok {
		return i
	}
	if len(b.upvalues) == maxUpvalues {
		panic(&syntax.Error{Line: at.Line(), Message: "function has too many upvalues"})
	}
	b.charge(instructionSize)
	index, register := b.parent.registers[v]
	if !register {
		index = b.parent.upvalue(at, v)
	}
	b.upvalues[v] = len(b.out.Captures)
	b.out.Captures = append(b.out.Captures, Capture{register, int32(index)})
	return b.upvalues[v]
}

func (b *builder) constant(k Constant) int {
	i, ok := b.constants[k]
	if !ok {
		b.charge(2*instructionSize + len(k.Text))
		k.Text = strings.Clone(k.Text) // the constant may outlive the source
		i = len(b.out.Constants)
		b.constants[k] = i
		b.out.Constants = append(b.out.Constants, k)
	}
	return i
}

func (b *builder) text(s string) int { return b.constant(Constant{Kind: String, Text: s}) }

func (b *builder) loadNil(at node, r int) { b.emit(at, Load, r, b.constant(Constant{}), 0) }

// literal returns the value of e if e is a literal.
func literal(e syntax.Expression) (Constant, bool) {
	switch e := e.(type) {
	case *syntax.Number:
		return Constant{Kind: Number, bits: math.Float64bits(e.Value)}, true
	case *syntax.String:
		return Constant{Kind: String, Text: e.Value}, true
	case *syntax.Keyword:
		switch e.Word {
		case syntax.True:
			return Constant{Kind: True}, true
		case syntax.False:
			return Constant{Kind: False}, true
		}
		return Constant{}, true
	}
	return Constant{}, false
}

// name records what the source calls the value of e, which the next instruction reads from register r.
func (b *builder) name(r int, e syntax.Expression) {
	switch e := e.(type) {
	case *syntax.Local:
		if e.Variable.Function == b.source {
			b.nameAs(r, Local, e.Variable.Name)
		} else {
			b.nameAs(r, Upvalue, e.Variable.Name)
		}
	case *syntax.Global:
		b.nameAs(r, Global, e.Name)
	case *syntax.Index:
		if key, ok := e.Key.(*syntax.String); ok {
			b.nameAs(r, Field, key.Value)
		} else {
			b.nameAs(r, Field, "?")
		}
	}
}

func (b *builder) nameAs(r int, origin Origin, text string) {
	b.charge(instructionSize)
	b.out.names = append(b.out.names, Name{int32(len(b.out.Code)), uint16(r), origin, text})
}
