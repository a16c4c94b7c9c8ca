package luagen

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
)

// layout chooses the white space and the comments of one program.
type layout struct {
	rnd       *rand.Rand
	newline   string
	scattered bool // lines also break within statements
	dense     bool // no spaces except where two tokens need one
}

func newLayout(rnd *rand.Rand) layout {
	return layout{rnd: rnd, newline: pick(rnd, "\n", "\n", "\n", "\r\n", "\r", "\n\r"), scattered: rnd.IntN(4) == 0, dense: rnd.IntN(2) == 0}
}

func (l layout) beforeStatement() string {
	if l.rnd.IntN(8) == 0 {
		return l.comment()
	}
	return l.newline
}

func (l layout) beforeToken(token string) string {
	// A line break before the parenthesis of a call is a syntax error.
	if l.scattered && token != "(" && l.rnd.IntN(6) == 0 {
		return l.beforeStatement()
	}
	if l.dense {
		return ""
	}
	return " "
}

func (l layout) comment() string {
	text := pick(l.rnd, " --\n", " -- it's \"text\n", " --[ short\n", " --[== short\n", " --[[ long ]]", " --[[\n\n]]", " --[==[ ]] \n ]=] ]==]",
		" ---[[ short\n", " --]]\n", "\t\f\v", "\n\n", " -- é\xff\n")
	return strings.ReplaceAll(text, "\n", l.newline)
}

// numeral writes a number that is not negative.
func numeral(rnd *rand.Rand) string {
	switch rnd.IntN(12) {
	case 0:
		return fmt.Sprintf(pick(rnd, "0x%x", "0X%X", "0x00%x"), rnd.IntN(5000))
	case 1:
		return fmt.Sprintf(pick(rnd, "%de%d", "%dE+%d", "%d.e-%d", ".%de%d", "%d.5E0%d"), rnd.IntN(100), rnd.IntN(4))
	case 2:
		return pick(rnd, "0.5", ".25", "3.", "007", "0.1", "1e15", "1e14", "123456789012345678", "2147483648", "4294967295", "9007199254740993", "0xffffffffff", "1e-7")
	case 3:
		return strconv.Itoa(rnd.IntN(100_000))
	}
	return strconv.Itoa(rnd.IntN(10))
}

// stringLiteral writes a string in one of the three kinds of quotes.
func stringLiteral(rnd *rand.Rand) string {
	long := rnd.IntN(5) == 0
	var b strings.Builder
	for range rnd.IntN(5) {
		switch {
		case rnd.IntN(3) > 0:
			b.WriteString(pick(rnd, "a", "b", "abc", "Hello", " ", "k=v", "10", "7", ",", "(x)", "%", ".", "-", "--", "é", "\t"))
		case long:
			b.WriteString(pick(rnd, "\n", "\r\n", "\r", "\n\r", `\n`, `\`, `"`, "'", "] ", "[ ", "]===] "))
		default:
			b.WriteString(pick(rnd, `\a`, `\b`, `\f`, `\n`, `\r`, `\t`, `\v`, `\\`, `\"`, `\'`, "\\\n", "\\\r\n", `\000`, `\0z`, `\65x`, `\0651`, `\255`, `\q`, `\x41`, `\[`, "]]"))
		}
	}
	if long {
		level := strings.Repeat("=", rnd.IntN(3))
		return "[" + level + "[" + b.String() + "]" + level + "]"
	}
	quote := pick(rnd, `"`, "'")
	return quote + b.String() + quote
}

// wouldJoin reports whether two tokens might be read as other tokens without a space between them.
func wouldJoin(left, right string) bool {
	l, r := left[len(left)-1], right[0]
	switch {
	case isDigit(left[0]) || left[0] == '.':
		return r == '.' || isWordByte(r)
	case isWordByte(l):
		return isWordByte(r)
	}
	return r == '=' || l == r && (l == '-' || l == '[')
}

func isDigit(c byte) bool { return '0' <= c && c <= '9' }

func isWordByte(c byte) bool { return c == '_' || isDigit(c) || 'a' <= c|0x20 && c|0x20 <= 'z' }
