package resp

import (
	"bytes"
	"math"
	"strconv"
)

// AppendDouble appends f as Redis writes a double since version 7.2. It writes inf, -inf and nan as these words, and an integer of up to
// 2^62 in full. Any other number gets the fewest digits that identify it: 0.1, 0.00001, 1.5e-7, 1e+21.
func AppendDouble(dst []byte, f float64) []byte {
	switch n := int64(f); {
	case math.IsInf(f, 1):
		return append(dst, "inf"...)
	case math.IsInf(f, -1):
		return append(dst, "-inf"...)
	case math.IsNaN(f):
		return append(dst, "nan"...)
	case f == 0 && math.Signbit(f):
		return append(dst, "-0"...)
	case math.Abs(f) <= 1<<62 && float64(n) == f:
		return strconv.AppendInt(dst, n, 10)
	}
	return appendShortest(dst, f)
}

// Redis writes a number without an exponent in three cases.
const (
	plainZeros    = 7    // an integer whose digits need at most so many zeros behind them
	plainDecimals = 6    // a fraction with at most so many decimals
	plainLeast    = 1e-3 // a fraction of any length from plainLeast to below plainLimit
	plainLimit    = 1e4
)

// appendShortest appends a finite number that is not 0.
func appendShortest(dst []byte, f float64) []byte {
	size := math.Abs(f)
	if size >= plainLeast && size < plainLimit {
		return strconv.AppendFloat(dst, f, 'f', -1, 64)
	}
	var buf [32]byte
	mantissa, power, _ := bytes.Cut(strconv.AppendFloat(buf[:0], size, 'e', -1, 64), []byte("e"))
	exponent, _ := strconv.Atoi(string(power)) // AppendFloat has written it
	decimals := max(len(mantissa)-len("1."), 0) - exponent
	if decimals >= -plainZeros && decimals <= plainDecimals {
		return strconv.AppendFloat(dst, f, 'f', -1, 64)
	}
	if f < 0 {
		dst = append(dst, '-')
	}
	dst = append(append(dst, mantissa...), 'e', power[0])
	return append(dst, bytes.TrimPrefix(power[1:], []byte("0"))...)
}
