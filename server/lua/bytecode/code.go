package bytecode

import (
	"math"
	"sort"
	"unsafe"
)

// Op is an operation. In the comments R is the registers of the function, K its constants and U its upvalues.
// A count of All means "up to the end of the values that the instruction before has left".
type Op uint8

// All is the count of a list whose length is known only at run time.
const All = -1

// The operations.
const (
	Move    Op = iota // R[A] = R[B]
	Load              // R[A] = K[B]
	Box               // R[A] = a new cell that holds R[A]
	GetCell           // R[A] = the content of the cell R[B]
	SetCell           // the content of the cell R[B] = R[A]

	GetUpvalue // R[A] = U[B]
	GetShared  // R[A] = the content of the cell U[B]
	SetShared  // the content of the cell U[B] = R[A]
	GetGlobal  // R[A] = the global variable K[B]
	SetGlobal  // the global variable K[B] = R[A]

	Get       // R[A] = R[B][R[C]]
	GetField  // R[A] = R[B][K[C]], for a short string
	GetAt     // R[A] = R[B][C]
	GetMethod // R[A], R[A+1] = R[B][K[C]], R[B]
	Set       // R[A][R[B]] = R[C]
	SetField  // R[A][K[B]] = R[C], for a short string
	NewTable  // R[A] = a table with room for B items and C other keys
	SetList   // R[A][C], R[A][C+1], ... = the B registers behind R[A]

	Add // R[A] = R[B] + R[C]
	Sub
	Mul
	Div
	Mod
	Pow
	AddK // R[A] = R[B] + K[C], for a number
	SubK
	MulK
	DivK
	ModK
	PowK
	Negate // R[A] = -R[B]
	Not
	Length
	Concat // R[A] = R[B] .. R[B+1] .. ... .. R[C]

	Jump // go forward to C
	Loop // go back to C
	Test // if the truth of R[A] is When, go forward to C
	Eq   // if (R[A] == R[B]) is When, go forward to C
	Lt
	Le
	EqK // if (R[A] == K[B]) is When, go forward to C
	LtK // K[B] is a number in this and the next three
	LeK
	GtK
	GeK

	ForInit  // check the counter R[A], the limit R[A+1] and the step R[A+2], and go to the ForNext at C
	ForNext  // step the counter; if it is within the limit, copy it to R[A+3] and go back to C
	IterCall // B registers from R[A+4] on = R[A](R[A+1], R[A+2]); R[A+3] remembers the place in a table
	IterNext // if R[A+4] is not nil, copy it to R[A+2] and go back to C

	Call     // C registers from R[A] on = R[A](the B registers behind it)
	TailCall // return R[A](the B registers behind it); a Return of All follows
	Return   // return B registers from R[A] on
	Closure  // R[A] = a closure of Children[B]; R[A] is set first, so that the closure can capture itself
	Varargs  // B registers from R[A] on = ...
	ArgTable // R[A] = {n = select("#", ...), ...}
)

// Instruction is one operation with its operands.
type Instruction struct {
	Op   Op
	When bool
	A    uint16
	B, C int32
}

// ConstantKind is the type of a Constant.
type ConstantKind uint8

// The types of constants.
const (
	Nil ConstantKind = iota
	False
	True
	Number
	String
)

// Constant is a literal value.
type Constant struct {
	Kind ConstantKind
	Text string
	bits uint64
}

// Number returns the value of a constant of the kind Number.
func (c Constant) Number() float64 { return math.Float64frombits(c.bits) }

// Capture says where a new closure finds one of its upvalues: in a register or in an upvalue of the enclosing function.
type Capture struct {
	Register bool
	Index    int32
}

// Origin is the kind of expression that a value came from.
type Origin uint8

// The origins that error messages tell apart.
const (
	Local Origin = iota
	Upvalue
	Global
	Field
	Method
	Iterator
)

func (o Origin) String() string {
	return [...]string{"local", "upvalue", "global", "field", "method", "iterator"}[o]
}

// Name is what the source calls one operand of one instruction.
type Name struct {
	pc       int32
	register uint16
	Origin   Origin
	Text     string
}

// Function is a compiled function. Its parameters arrive in the first registers.
type Function struct {
	Code      []Instruction
	Params    int
	Registers int
	Vararg    bool
	Constants []Constant
	Children  []*Function
	Captures  []Capture
	Lines     []int32 // of each instruction
	names     []Name  // sorted by pc
}

// NameOf returns the name of the value that the instruction at pc reads from a register.
func (f *Function) NameOf(pc, register int) (Name, bool) {
	first := sort.Search(len(f.names), func(i int) bool { return int(f.names[i].pc) >= pc })
	for _, name := range f.names[first:] {
		if int(name.pc) != pc {
			break
		}
		if int(name.register) == register {
			return name, true
		}
	}
	return Name{}, false
}

// Size returns the bytes that the code and the debugging information take.
func (f *Function) Size() int {
	return cap(f.Code)*int(unsafe.Sizeof(Instruction{})) + cap(f.Lines)*4 +
		cap(f.Captures)*int(unsafe.Sizeof(Capture{})) + cap(f.names)*int(unsafe.Sizeof(Name{}))
}
