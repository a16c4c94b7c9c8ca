package syntax

// Function is a function body, or a whole program.
type Function struct {
	Position
	Params []*Variable
	Vararg bool
	// Arg is the implicit variable arg of a vararg function. It is a table of the arguments if ArgTable is set, and otherwise nil.
	Arg      *Variable
	ArgTable bool
	Body     []Statement
}

// Variable is a local variable.
type Variable struct {
	Name     string
	Function *Function // that declares it
	Captured bool      // a nested function uses it
	Assigned bool      // a statement other than its declaration sets it
	used     bool
}

// Position is the line that an error in a node is reported at.
type Position int32

// Line returns the line.
func (p Position) Line() int { return int(p) }

// Expression is a pointer to Function or to one of the types below.
type Expression interface{ Line() int }

// The expressions.
type (
	// Keyword is nil, true or false.
	Keyword struct {
		Position
		Word Token
	}
	// Number is a literal number.
	Number struct {
		Position
		Value float64
	}
	// String is a literal string. Value may be a part of the source.
	String struct {
		Position
		Value string
	}
	// Varargs is "...".
	Varargs struct{ Position }
	// Local is a variable of this function or of an enclosing one.
	Local struct {
		Position
		Variable *Variable
	}
	// Global is a global variable.
	Global struct {
		Position
		Name string
	}
	// Index is Table[Key].
	Index struct {
		Position
		Table, Key Expression
	}
	// Call is Target(Args), or Target:Method(Args) if Method is not nil.
	Call struct {
		Position
		Target Expression
		Method *String
		Args   []Expression
	}
	// First is a Call or Varargs in parentheses, which has exactly one value.
	First struct {
		Position
		Of Expression
	}
	// Unary is -, not or #.
	Unary struct {
		Position
		Operator Token
		Operand  Expression
	}
	// Binary is any operator with two operands.
	Binary struct {
		Position
		Operator    Token
		Left, Right Expression
	}
	// Table is a table constructor.
	Table struct {
		Position
		Fields []Field
	}
)

// Field is a part of a table constructor. Key is nil for an item of the sequence.
type Field struct {
	Position
	Key, Value Expression
}

// Statement is a *Call, or a pointer to one of the types below.
type Statement interface{ Line() int }

// The statements.
type (
	// Declare is "local Variables = Values".
	Declare struct {
		Position
		Variables []*Variable
		Values    []Expression
	}
	// DeclareFunction is "local function".
	DeclareFunction struct {
		Position
		Variable *Variable
		Function *Function
	}
	// Assign is "Targets = Values". A target is a Local, a Global or an Index.
	Assign struct {
		Position
		Targets, Values []Expression
	}
	// Do is a block.
	Do struct {
		Position
		Body []Statement
	}
	// While is a while loop.
	While struct {
		Position
		Condition Expression
		Body      []Statement
	}
	// Repeat is a repeat loop. The condition sees the variables of the body.
	Repeat struct {
		Position
		Body  []Statement
		Until Expression
	}
	// If has a branch for if and for each elseif.
	If struct {
		Position
		Branches []Branch
		Else     []Statement
	}
	// NumericFor is "for Variable = Start, Limit, Step".
	NumericFor struct {
		Position
		Variable           *Variable
		Start, Limit, Step Expression
		Body               []Statement
	}
	// GenericFor is "for Variables in Values".
	GenericFor struct {
		Position
		Variables []*Variable
		Values    []Expression
		Body      []Statement
	}
	// Return is a return statement.
	Return struct {
		Position
		Values []Expression
	}
	// Break is a break statement.
	Break struct{ Position }
)

// Branch is a part of an If.
type Branch struct {
	Condition Expression
	Body      []Statement
}

// IsMultiple reports whether e may have any number of values.
func IsMultiple(e Expression) bool {
	switch e.(type) {
	case *Call, *Varargs:
		return true
	}
	return false
}
