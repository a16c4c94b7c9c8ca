package conf

import (
	"strings"
	"testing"
)

func TestPercentiles(t *testing.T) {
	setting, _ := Lookup("latency-tracking-info-percentiles")
	for text, want := range map[string]string{"": "", " 0  1e1 50.0 99.99 100": "0 10 50 99.99 100"} {
		c := Default()
		if err := setting.Set(&c, text); err != nil || setting.Get(c) != want {
			t.Errorf("%q is %q, %v; want %q", text, setting.Get(c), err, want)
		}
	}
	for _, text := range []string{"50 x", "-1", "100.1", "nan", "50,99", strings.Repeat("1 ", maxPercentiles+1)} {
		if err := setting.Set(new(Default()), text); err == nil {
			t.Errorf("%q was accepted", text)
		}
	}
}
