package syntax

import (
	"errors"
	"math"
	"strconv"
	"strings"
)

// ParseNumber converts a string to a number. As in redis-server, the syntax is that of C's strtod, with space allowed on both sides,
// and a zero byte ends the text.
func ParseNumber(text string) (float64, bool) {
	if f, ok := smallWhole(text); ok {
		return f, true
	}
	text, _, _ = strings.Cut(text, "\x00")
	text = strings.Trim(text, " \t\n\v\f\r")
	sign := 1.0
	if text != "" && (text[0] == '-' || text[0] == '+') {
		if text[0] == '-' {
			sign = -1
		}
		text = text[1:]
	}
	f, ok := parseUnsigned(text)
	return math.Copysign(f, sign), ok
}

func smallWhole(text string) (float64, bool) {
	if text == "" || len(text) > 15 {
		return 0, false
	}
	n := int64(0)
	for i := range len(text) {
		if !isDigit(text[i]) {
			return 0, false
		}
		n = n*10 + int64(text[i]-'0')
	}
	return float64(n), true
}

func parseUnsigned(text string) (float64, bool) {
	switch {
	case text == "":
		return 0, false
	case strings.EqualFold(text, "inf"), strings.EqualFold(text, "infinity"):
		return math.Inf(1), true
	case isNaN(text):
		return math.Float64frombits(0x7ff8 << 48), true // math.NaN has a payload, which struct.pack would show
	case !isDigit(text[0]) && text[0] != '.', strings.Contains(text, "_"):
		return 0, false
	case len(text) > 2 && strings.EqualFold(text[:2], "0x") && !strings.ContainsAny(text, "pP"):
		text += "p0" // Go requires the exponent
	}
	f, err := strconv.ParseFloat(text, 64)
	return f, err == nil || errors.Is(err, strconv.ErrRange)
}

// isNaN reports whether text is nan or nan(word).
func isNaN(text string) bool {
	if len(text) < 3 || !strings.EqualFold(text[:3], "nan") {
		return false
	}
	rest := text[3:]
	if len(rest) < 2 || rest[0] != '(' || rest[len(rest)-1] != ')' {
		return rest == ""
	}
	for i := 1; i < len(rest)-1; i++ {
		if !isWordByte(rest[i]) {
			return false
		}
	}
	return true
}
