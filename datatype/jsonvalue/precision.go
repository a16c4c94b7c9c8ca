package jsonvalue

import (
	"fmt"
	"math"
	"strconv"
	"strings"
)

// Precision is a binary floating-point type, as the FPHA option of JSON.SET names it.
type Precision struct {
	name        string
	bits        int // of the significand, with the hidden bit
	maxExponent int // 2 to this power is the first number that is too large
}

// PrecisionOf returns the type FP16, BF16, FP32 or FP64, in any case. It returns nil for another name.
func PrecisionOf(name string) *Precision {
	for _, p := range [...]Precision{{"FP16", 11, 16}, {"BF16", 8, 128}, {"FP32", 24, 128}, {"FP64", 53, 1024}} {
		if strings.EqualFold(name, p.name) {
			return &p
		}
	}
	return nil
}

// Round turns the numbers of each array in v into the nearest floats of the type. As in Redis, it leaves the numbers that follow an item of
// another kind. It fails at a number that is too large for the type, and then leaves v partly rounded.
func (p *Precision) Round(v *Value) error { return p.round(v, func(f float64) float64 { return f }) }

// RoundShort is Round, but keeps only the decimal digits that identify each float within the type. Redis prints such arrays that way.
func (p *Precision) RoundShort(v *Value) error { return p.round(v, p.shorten) }

func (p *Precision) round(v *Value, finish func(float64) float64) error {
	for i := 0; i < len(v.Items) && v.Items[i].IsNumber(); i++ {
		f := p.nearest(v.Items[i].Float())
		if math.Abs(f) >= math.Ldexp(1, p.maxExponent) {
			return fmt.Errorf("value out of range for %s", p.name)
		}
		v.Items[i] = NewFloat(finish(f))
	}
	for i := range v.Len() {
		if err := p.round(v.Child(i), finish); err != nil {
			return err
		}
	}
	return nil
}

// nearest rounds ties to even. The result can be too large for the type.
func (p *Precision) nearest(f float64) float64 {
	_, exponent := math.Frexp(f)
	lastBit := max(exponent, 3-p.maxExponent) - p.bits // subnormal numbers share the least exponent
	return math.Ldexp(math.RoundToEven(math.Ldexp(f, -lastBit)), lastBit)
}

// shorten returns the number with the fewest decimal digits whose nearest float of the type is f.
func (p *Precision) shorten(f float64) float64 {
	switch {
	case p.bits == 53:
		return f
	case p.bits == 24:
		return decimal(f, -1, 32)
	case f == math.Trunc(f):
		return f
	}
	for decimals := 0; ; decimals++ { // it ends at the latest when all digits of f are written
		if short := decimal(f, decimals, 64); p.nearest(short) == f {
			return short
		}
	}
}

// decimal returns the number that strconv writes for f.
func decimal(f float64, decimals, bitSize int) float64 {
	f, _ = strconv.ParseFloat(strconv.FormatFloat(f, 'e', decimals, bitSize), 64) // the text is valid and in range
	return f
}
