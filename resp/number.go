package resp

import (
	"bytes"
	"errors"
	"math"
	"strconv"
)

// ParseInt reads a signed 64-bit decimal integer as Redis does for every
// integer argument and stored counter: the one canonical spelling of each
// number and nothing else, so no spaces, '+', leading zeros or "-0".
func ParseInt(b []byte) (int64, bool) {
	neg := false
	if len(b) > 1 && b[0] == '-' {
		neg, b = true, b[1:]
	}
	if len(b) == 0 || len(b) > 19 {
		return 0, false
	}
	if b[0] == '0' {
		return 0, len(b) == 1 && !neg
	}
	var u uint64 // 19 digits fit
	for _, c := range b {
		c -= '0'
		if c > 9 {
			return 0, false
		}
		u = u*10 + uint64(c)
	}
	if neg {
		return -int64(u), u <= 1<<63
	}
	return int64(u), u <= math.MaxInt64
}

// AppendInt appends n in the spelling that ParseInt reads.
func AppendInt(dst []byte, n int64) []byte { return strconv.AppendInt(dst, n, 10) }

// ParseCursor reads the cursor of SCAN, which Redis leaves to C's strtoul:
// empty is 0, a sign is allowed and -1 wraps around, a NUL byte ends it.
func ParseCursor(b []byte) (uint64, bool) {
	if b = untilNUL(b); len(b) == 0 {
		return 0, true
	}
	neg, b := cutSign(b)
	u, err := strconv.ParseUint(string(b), 10, 64)
	if err != nil {
		return 0, false
	}
	if neg {
		u = -u
	}
	return u, true
}

// cutSign removes a leading '+' or '-'.
func cutSign(b []byte) (neg bool, rest []byte) {
	if len(b) > 0 && (b[0] == '-' || b[0] == '+') {
		return b[0] == '-', b[1:]
	}
	return false, b
}

// untilNUL returns b as C reads it: up to the first NUL byte.
func untilNUL(b []byte) []byte {
	b, _, _ = bytes.Cut(b, []byte{0})
	return b
}

// ParseFloat reads a double as Redis does for scores and timeouts: C's strtod
// over the whole argument without leading space, so hexadecimal, "inf" and
// "infinity" in any case too; NaN and what overflows or underflows are refused.
func ParseFloat(b []byte) (float64, bool) {
	num, ok := scanFloat(b)
	if !ok {
		return 0, false
	}
	f, err := num.parse(b)
	if err != nil || (f == 0 && !num.zero) {
		return 0, false
	}
	return f, true
}

// floatText is the shape of a number that C's strtod takes whole.
type floatText struct {
	neg, hex, inf bool
	zero          bool   // all digits are 0
	digits        []byte // of the mantissa, with its point
	power         []byte // the exponent's sign and digits
}

// parse gives the number that b has been scanned to be.
func (t *floatText) parse(b []byte) (float64, error) {
	s := string(b)
	if t.hex && len(t.power) == 0 {
		s += "p0" // optional in C, required in Go
	}
	return strconv.ParseFloat(s, 64)
}

// scanFloat tells whether strtod would read all of b as a number, and returns its parts. NaN is no number.
func scanFloat(b []byte) (floatText, bool) {
	var t floatText
	t.neg, b = cutSign(b)
	if t.inf = EqualFold(b, "inf") || EqualFold(b, "infinity"); t.inf {
		return t, true
	}
	mark := byte('e')
	if len(b) > 2 && b[0] == '0' && b[1]|0x20 == 'x' {
		t.hex, mark, b = true, 'p', b[2:]
	}
	i, digits, point := 0, 0, false
	t.zero = true
	for ; i < len(b); i++ {
		c := b[i]
		if c == '.' && !point {
			point = true
			continue
		}
		if !isDigit(c, t.hex) {
			break
		}
		digits++
		t.zero = t.zero && c == '0'
	}
	t.digits, b = b[:i], b[i:]
	if digits == 0 {
		return t, false
	}
	if len(b) == 0 {
		return t, true
	}
	if b[0]|0x20 != mark {
		return t, false
	}
	t.power = b[1:]
	_, power := cutSign(t.power)
	return t, isDigits(power)
}

func isDigit(c byte, hex bool) bool {
	if c >= '0' && c <= '9' {
		return true
	}
	return hex && c|0x20 >= 'a' && c|0x20 <= 'f'
}

// EqualFold compares b with a word in lower case, ignoring ASCII case.
func EqualFold(b []byte, word string) bool {
	if len(b) != len(word) {
		return false
	}
	for i := range b {
		if lower(b[i]) != word[i] {
			return false
		}
	}
	return true
}

// Lower returns b in lower case. It changes ASCII letters only, so that no other letter becomes part of a keyword.
func Lower(b []byte) string {
	out := make([]byte, len(b))
	for i, c := range b {
		out[i] = lower(c)
	}
	return string(out)
}

func lower(c byte) byte {
	if c >= 'A' && c <= 'Z' {
		c |= 0x20
	}
	return c
}

// ParseBound reads the end of a range of scores as Redis does: C's strtod, which
// takes spaces in front and nothing at all (0), and makes infinities of what is
// too great. A NUL byte ends the text. NaN is refused.
func ParseBound(b []byte) (float64, bool) {
	if b = untilNUL(b); len(b) == 0 {
		return 0, true
	}
	b = bytes.TrimLeft(b, whiteSpace)
	num, ok := scanFloat(b)
	if !ok {
		return 0, false
	}
	f, err := num.parse(b)
	return f, err == nil || errors.Is(err, strconv.ErrRange)
}
