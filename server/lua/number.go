package lua

import (
	"math"
	"strconv"

	"github.com/rondokv/rondo/server/lua/syntax"
)

// AppendNumber appends f as Lua converts a number to a string: with 14 significant digits.
func AppendNumber(dst []byte, f float64) []byte {
	if i := int64(f); math.Abs(f) < 1e14 && float64(i) == f && (i != 0 || !math.Signbit(f)) {
		return strconv.AppendInt(dst, i, 10)
	}
	return AppendG(dst, f, 14)
}

// AppendG appends f as C's printf does for %.*g.
func AppendG(dst []byte, f float64, precision int) []byte {
	if !math.IsInf(f, 0) && !math.IsNaN(f) {
		return strconv.AppendFloat(dst, f, 'g', max(precision, 1), 64)
	}
	if math.Signbit(f) {
		dst = append(dst, '-')
	}
	if math.IsNaN(f) {
		return append(dst, "nan"...)
	}
	return append(dst, "inf"...)
}

// Truncate drops the fraction of f. NaN and numbers out of range become the lowest int64, as they do in redis-server on amd64.
func Truncate(f float64) int64 {
	if f >= -(1<<63) && f < 1<<63 {
		return int64(f)
	}
	return math.MinInt64
}

// Mod is the operator %.
func Mod(a, b float64) float64 {
	return a - float64(math.Floor(a/b)*b) // the conversion forbids a fused multiply-add, which only some CPUs have
}

// Pow is the operator ^.
func Pow(a, b float64) float64 { return pow(a, b) }

// ToNumber returns v if it is a number or a string that spells one.
func (s *State) ToNumber(v Value) (float64, bool) {
	if v.isNumber() {
		return v.float(), true
	}
	text, ok := v.Str()
	if !ok {
		return 0, false
	}
	s.Meter.Step(len(text))
	return syntax.ParseNumber(text)
}

// ToString returns v if it is a string, or its text if it is a number.
func (s *State) ToString(v Value) (string, bool) {
	if v.isNumber() {
		var digits [32]byte
		return s.StringFromBytes(AppendNumber(digits[:0], v.float())).text(), true
	}
	return v.Str()
}
