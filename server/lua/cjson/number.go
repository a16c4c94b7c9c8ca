package cjson

import (
	"math"
	"strconv"
	"strings"
)

// smallInteger reads the usual number: up to 15 digits, with no sign, leading zero, fraction or exponent.
// It returns the length 0 for any other text.
func smallInteger(text string) (f float64, length int) {
	var n int64
	for length < len(text) && length <= 15 && isDigit(text[length]) {
		n = n*10 + int64(text[length]-'0')
		length++
	}
	if length > 15 || length > 1 && text[0] == '0' {
		return 0, 0
	}
	if length < len(text) {
		if c := text[length]; c == '.' || c|0x20 == 'e' || c|0x20 == 'x' {
			return 0, 0
		}
	}
	return float64(n), length
}

// A numeral is the longest number at the start of a text, in the syntax of C's strtod.
type numeral struct {
	value    float64
	length   int  // 0 if the text does not start with a number
	extended bool // the number needs decode_invalid_numbers: +1, 01, 0x1, inf or nan
}

func readNumeral(text string) numeral {
	body, sign := text, 1.0
	switch at(text, 0) {
	case '-':
		body, sign = text[1:], -1
	case '+':
		body = text[1:]
	}
	n := readUnsigned(body)
	if n.length == 0 {
		return numeral{}
	}
	return numeral{math.Copysign(n.value, sign), n.length + len(text) - len(body), n.extended || text[0] == '+'}
}

func readUnsigned(text string) numeral {
	switch {
	case startsWithWord(text, "infinity"):
		return numeral{math.Inf(1), len("infinity"), true}
	case startsWithWord(text, "inf"):
		return numeral{math.Inf(1), len("inf"), true}
	case startsWithWord(text, "nan"):
		end := len("nan")
		if at(text, end) == '(' {
			if closing := skip(text, end+1, isWordByte); at(text, closing) == ')' {
				end = closing + 1
			}
		}
		return numeral{math.Float64frombits(0x7ff8 << 48), end, true}
	}
	hex := startsWithWord(text, "0x")
	if hex {
		if mantissa := skipMantissa(text, 2, isHexDigit); mantissa > 2 {
			end := skipExponent(text, mantissa, 'p')
			digits := text[:end]
			if end == mantissa {
				digits += "p0" // strconv insists on an exponent
			}
			return numeral{parse(digits), end, true}
		}
	}
	end := skipMantissa(text, 0, isDigit)
	if end == 0 {
		return numeral{}
	}
	end = skipExponent(text, end, 'e')
	return numeral{parse(text[:end]), end, hex || text[0] == '0' && isDigit(at(text, 1))}
}

// parse converts a number whose syntax is known to be right. A number out of range becomes infinite.
func parse(digits string) float64 {
	f, _ := strconv.ParseFloat(digits, 64)
	return f
}

// skipMantissa skips digits with an optional point. It returns start if there is no digit.
func skipMantissa(text string, start int, digit func(byte) bool) int {
	point := skip(text, start, digit)
	if at(text, point) != '.' || point == start && !digit(at(text, point+1)) {
		return point
	}
	return skip(text, point+1, digit)
}

// skipExponent returns start unless a complete exponent begins there.
func skipExponent(text string, start int, letter byte) int {
	if at(text, start)|0x20 != letter {
		return start
	}
	i := start + 1
	if c := at(text, i); c == '+' || c == '-' {
		i++
	}
	if !isDigit(at(text, i)) {
		return start
	}
	return skip(text, i, isDigit)
}

func skip(text string, i int, class func(byte) bool) int {
	for i < len(text) && class(text[i]) {
		i++
	}
	return i
}

// at returns text[i], or 0 past the end. For the decoder a zero byte ends the text too.
func at(text string, i int) byte {
	if i < len(text) {
		return text[i]
	}
	return 0
}

func startsWithWord(text, word string) bool {
	return len(text) >= len(word) && text[0]|0x20 == word[0] && strings.EqualFold(text[:len(word)], word)
}

func isDigit(c byte) bool    { return c-'0' < 10 }
func isHexDigit(c byte) bool { return isDigit(c) || (c|0x20)-'a' < 6 }
func isWordByte(c byte) bool { return isDigit(c) || (c|0x20)-'a' < 26 || c == '_' }
