package stringlib

import (
	"bytes"
	"errors"
	"math"
	"strconv"
	"strings"

	"github.com/rondokv/rondo/server/lua"
)

// directive is one conversion of string.format, such as %-8.3f. Its output is
// that of printf in the GNU C library on amd64, on every platform.
type directive struct {
	left, zero, plus, space, alternate bool

	width     int
	precision int  // noPrecision when there is no "."
	verb      byte // 0 when the format ends early
}

const (
	noPrecision = -1
	maxFlags    = 5
	maxDigits   = 2 // of a width or a precision
)

var (
	errFlags  = errors.New("invalid format (repeated flags)")
	errDigits = errors.New("invalid format (width or precision too long)")
)

// parse reads a directive from the text after its "%".
func (d *directive) parse(text string) (rest string, err error) {
	*d = directive{precision: noPrecision}
	for n := 0; text != "" && d.setFlag(text[0]); n++ {
		if n == maxFlags {
			return "", errFlags
		}
		text = text[1:]
	}
	d.width, text = cutDigits(text)
	if text != "" && text[0] == '.' {
		d.precision, text = cutDigits(text[1:])
	}
	if text == "" {
		return "", nil
	}
	if isDigit(text[0]) {
		return "", errDigits
	}
	d.verb = text[0]
	return text[1:], nil
}

func (d *directive) setFlag(c byte) bool {
	switch c {
	case '-':
		d.left = true
	case '0':
		d.zero = true
	case '+':
		d.plus = true
	case ' ':
		d.space = true
	case '#':
		d.alternate = true
	default:
		return false
	}
	return true
}

func isDigit(c byte) bool { return '0' <= c && c <= '9' }

func cutDigits(text string) (n int, rest string) {
	for i := 0; i < maxDigits && text != "" && isDigit(text[0]); i++ {
		n, text = 10*n+int(text[0]-'0'), text[1:]
	}
	return n, text
}

// The methods below build one field in buf, which must be empty.

// char formats %c. The field ends at a zero byte, as a C string does.
func (d *directive) char(buf []byte, x float64) []byte {
	var c byte
	if math.Abs(x) < 1<<31 {
		c = byte(int32(x))
	}
	buf, _, _ = bytes.Cut(d.pad(append(buf, c)), []byte{0})
	return buf
}

// text formats %s. The argument ends at a zero byte, as a C string does.
func (d *directive) text(buf []byte, text string) []byte {
	if d.precision != noPrecision {
		text = text[:min(len(text), d.precision)]
	}
	text, _, _ = strings.Cut(text, "\x00")
	return d.pad(append(buf, text...))
}

// integer formats %d, %i, %u, %o, %x and %X.
func (d *directive) integer(buf []byte, x float64) []byte {
	n, base := toUint64(x), 10
	switch d.verb {
	case 'd', 'i':
		signed := lua.Truncate(x)
		buf = d.appendSign(buf, signed < 0)
		if n = uint64(signed); signed < 0 {
			n = -n
		}
	case 'o':
		base = 8
	case 'x', 'X':
		base = 16
		if d.alternate && n != 0 {
			buf = append(buf, "0x"...)
		}
	}
	digits := len(buf)
	if n != 0 || d.precision != 0 {
		buf = strconv.AppendUint(buf, n, base)
	}
	buf = insert(buf, digits, '0', d.precision-(len(buf)-digits))
	if d.verb == 'o' && d.alternate && (len(buf) == 0 || buf[0] != '0') {
		buf = insert(buf, 0, '0', 1)
	}
	if d.verb == 'X' {
		upperASCII(buf)
	}
	if d.precision != noPrecision {
		return d.pad(buf)
	}
	return d.padNumber(buf, digits)
}

// float formats %e, %E, %f, %g and %G.
func (d *directive) float(buf []byte, x float64) []byte {
	buf = d.appendSign(buf, math.Signbit(x))
	switch digits := len(buf); {
	case math.IsNaN(x):
		buf = d.pad(append(buf, "nan"...))
	case math.IsInf(x, 0):
		buf = d.pad(append(buf, "inf"...))
	default:
		buf = d.padNumber(d.appendMagnitude(buf, math.Abs(x)), digits)
	}
	if d.verb == 'E' || d.verb == 'G' {
		upperASCII(buf)
	}
	return buf
}

func (d *directive) appendMagnitude(buf []byte, x float64) []byte {
	start, precision := len(buf), d.precision
	if precision == noPrecision {
		precision = 6
	}
	style := d.verb | ('a' - 'A')
	if style == 'g' {
		precision = max(precision, 1)
	}
	buf = strconv.AppendFloat(buf, x, style, precision, 64)
	if !d.alternate {
		return buf
	}

	// "#" always prints a point, and keeps the trailing zeros of %g.
	end := len(buf)
	if e := bytes.IndexByte(buf, 'e'); e >= 0 {
		end = e
	}
	if bytes.IndexByte(buf, '.') < 0 {
		buf = insert(buf, end, '.', 1)
		end++
	}
	// The GNU C library omits the zeros when only rounding made the number too
	// large for plain notation: %#.3g of 999.9 is "1.e+03".
	roundedUp := end < len(buf) && x >= 1 && x < math.Pow10(precision)
	if style != 'g' || roundedUp {
		return buf
	}
	return insert(buf, end, '0', precision-significantDigits(buf[start:end]))
}

// significantDigits counts the digits of a decimal number with a point, except
// leading zeros. Zero has one digit.
func significantDigits(number []byte) int {
	number = bytes.TrimLeft(number, "0.")
	return max(1, len(number)-bytes.Count(number, []byte{'.'}))
}

func (d *directive) appendSign(buf []byte, negative bool) []byte {
	switch {
	case negative:
		return append(buf, '-')
	case d.plus:
		return append(buf, '+')
	case d.space:
		return append(buf, ' ')
	}
	return buf
}

// pad fills a field to the width with spaces.
func (d *directive) pad(field []byte) []byte {
	at := 0
	if d.left {
		at = len(field)
	}
	return insert(field, at, ' ', d.width-len(field))
}

// padNumber is pad with the "0" flag, whose zeros go before field[digits].
func (d *directive) padNumber(field []byte, digits int) []byte {
	if d.zero && !d.left {
		return insert(field, digits, '0', d.width-len(field))
	}
	return d.pad(field)
}

// insert puts n copies of c before buf[at], and none when n is negative.
func insert(buf []byte, at int, c byte, n int) []byte {
	if n <= 0 {
		return buf
	}
	buf = append(buf, make([]byte, n)...)
	copy(buf[at+n:], buf[at:])
	for i := range n {
		buf[at+i] = c
	}
	return buf
}

// toUint64 is lua.Truncate for the unsigned verbs. Negative numbers wrap around.
func toUint64(x float64) uint64 {
	switch {
	case x >= 1<<64:
		return 0
	case x >= 1<<63:
		return uint64(x)
	}
	return uint64(lua.Truncate(x))
}
