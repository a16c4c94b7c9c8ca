package jsonvalue

import (
	"math"
	"testing"

	"github.com/x448/float16"
)

func TestRound(t *testing.T) {
	for _, c := range []struct{ precision, text, exact, short string }{
		{"fp16", `[1,0.3,2049,65519]`, `[1.0,0.300048828125,2048.0,65504.0]`, `[1.0,0.3,2048.0,65504.0]`},
		{"BF16", `[3.14159,257]`, `[3.140625,256.0]`, `[3.14,256.0]`},
		{"FP32", `[0.1,1e-50]`, `[0.10000000149011612,0.0]`, `[0.1,0.0]`},
		{"FP64", `[1,5e-324,1.7976931348623157e308]`, `[1.0,5e-324,1.7976931348623157e308]`, `[1.0,5e-324,1.7976931348623157e308]`},
		{"FP16", `{"n":1,"a":[2,[3],4]}`, `{"n":1,"a":[2.0,[3.0],4]}`, `{"n":1,"a":[2.0,[3.0],4]}`},
	} {
		p, exact, short := PrecisionOf(c.precision), mustParse(t, c.text), mustParse(t, c.text)
		if err := p.Round(exact); err != nil || exact.String() != c.exact {
			t.Errorf("%s in %s: %s (%v), want %s", c.text, c.precision, exact, err, c.exact)
		}
		if err := p.RoundShort(short); err != nil || short.String() != c.short {
			t.Errorf("%s in %s, short: %s (%v), want %s", c.text, c.precision, short, err, c.short)
		}
	}
	for precision, text := range map[string]string{"FP16": `[[65520]]`, "BF16": `[-3.4e38]`, "FP32": `[1.7976931348623157e308]`} {
		if err := PrecisionOf(precision).Round(mustParse(t, text)); err == nil {
			t.Errorf("%s fits %s", text, precision)
		}
	}
}

func TestNearestAgreesWithConversions(t *testing.T) {
	half, single := PrecisionOf("FP16"), PrecisionOf("FP32")
	for bits := uint32(0); bits < math.Float32bits(65520); bits += 4096 { // each tie of FP16 is among these
		f := math.Float32frombits(bits)
		if got, want := half.nearest(float64(f)), float64(float16.Fromfloat32(f).Float32()); got != want {
			t.Fatalf("%g in FP16: %g, want %g", f, got, want)
		}
		if third := float64(f) / 3; single.nearest(third) != float64(float32(third)) {
			t.Fatalf("%g in FP32: %g", third, single.nearest(third))
		}
	}
}
