package syntax

// Token is the kind of a word or symbol.
type Token uint8

// The tokens. Only those that stand in the tree are exported.
const (
	tokEOF Token = iota
	tokName
	tokNumber
	tokString
	tokOther // a character that Lua has no use for

	And
	Or
	Not
	Nil
	True
	False
	tokBreak
	tokDo
	tokElse
	tokElseif
	tokEnd
	tokFor
	tokFunction
	tokIf
	tokIn
	tokLocal
	tokRepeat
	tokReturn
	tokThen
	tokUntil
	tokWhile

	// A symbol stands before the symbols that it begins with.
	tokDots
	Concat
	Equal
	NotEqual
	LessEqual
	GreaterEqual
	tokOpen
	tokClose
	tokComma
	tokAssign
	tokDot
	tokOpenBracket
	tokCloseBracket
	tokOpenBrace
	tokCloseBrace
	tokColon
	tokSemicolon
	Less
	Greater
	Plus
	Minus
	Times
	Divide
	Modulo
	Power
	Length
	tokenCount

	firstKeyword = And
	firstSymbol  = tokDots
)

var spellings = [tokenCount]string{
	tokEOF: "<eof>", tokName: "<name>",
	And: "and", Or: "or", Not: "not", Nil: "nil", True: "true", False: "false", tokBreak: "break", tokDo: "do", tokElse: "else",
	tokElseif: "elseif", tokEnd: "end", tokFor: "for", tokFunction: "function", tokIf: "if", tokIn: "in", tokLocal: "local",
	tokRepeat: "repeat", tokReturn: "return", tokThen: "then", tokUntil: "until", tokWhile: "while",
	tokDots: "...", Concat: "..", Equal: "==", NotEqual: "~=", LessEqual: "<=", GreaterEqual: ">=", tokOpen: "(", tokClose: ")",
	tokComma: ",", tokAssign: "=", tokDot: ".", tokOpenBracket: "[", tokCloseBracket: "]", tokOpenBrace: "{", tokCloseBrace: "}",
	tokColon: ":", tokSemicolon: ";", Less: "<", Greater: ">", Plus: "+", Minus: "-", Times: "*", Divide: "/", Modulo: "%",
	Power: "^", Length: "#",
}

// The levels of precedence, from section 2.5.6 of the manual.
const (
	levelNone = iota
	levelOr
	levelAnd
	levelCompare
	levelConcat
	levelSum
	levelProduct
	levelUnary
	levelPower
)

// level returns the precedence of t as a binary operator.
func (t Token) level() int {
	switch t {
	case Or:
		return levelOr
	case And:
		return levelAnd
	case Less, Greater, LessEqual, GreaterEqual, Equal, NotEqual:
		return levelCompare
	case Concat:
		return levelConcat
	case Plus, Minus:
		return levelSum
	case Times, Divide, Modulo:
		return levelProduct
	case Power:
		return levelPower
	}
	return levelNone
}

// IsComparison reports whether t is one of the six relational operators.
func (t Token) IsComparison() bool { return t.level() == levelCompare }
