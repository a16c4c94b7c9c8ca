package chart

import (
	"encoding/xml"
	"errors"
	"io"
	"math"
	"strings"
	"testing"
	"time"
)

// draw returns what a chart writes, which has to be XML.
func draw(t *testing.T, write func(io.Writer) error) string {
	t.Helper()
	var b strings.Builder
	if err := write(&b); err != nil {
		t.Fatal(err)
	}
	in := xml.NewDecoder(strings.NewReader(b.String()))
	for {
		if _, err := in.Token(); errors.Is(err, io.EOF) {
			return b.String()
		} else if err != nil {
			t.Fatalf("%v in\n%s", err, b.String())
		}
	}
}

func curve(v ...float64) []Curve { return []Curve{{Values: v}} }

func TestOverTime(t *testing.T) {
	got := draw(t, func(w io.Writer) error {
		panels := []Panel{{Title: "disk, MB", Curves: curve(0, 150, 300)}, {Title: "p99 < 1, ms", Curves: curve(0, 0, 0)}}
		return OverTime(w, "", 5*time.Second, panels, Mark{5 * time.Second, "killed"})
	})
	for _, want := range []string{
		`d="M60.0 140.0L400.0 97.2L740.0 54.5"`,       // the greatest value, 300 of 400, is at three quarters of the panel's height
		`<path d="M400.0 26V140.0"`, `>killed</text>`, // the mark, at half of the time
		`>10s</text>`,
	} {
		if !strings.Contains(got, want) {
			t.Errorf("no %s in\n%s", want, got)
		}
	}
}

// Each power of ten takes the same space on a logarithmic axis, and 0 lies at its bottom.
func TestLogarithmicPanel(t *testing.T) {
	got := draw(t, func(w io.Writer) error {
		return OverTime(w, "", time.Second, []Panel{{Title: "A, ms", Log: true, Curves: []Curve{
			{Name: "redis", Values: []float64{0.1, 1, 10}}, {Name: "rondo", Values: []float64{1, 1, 0}},
		}}})
	})
	for _, want := range []string{
		`d="M60.0 140.0L400.0 83.0L740.0 26.0"`,
		`d="M60.0 83.0L400.0 83.0L740.0 140.0"`,
		`>redis</text>`, `>rondo</text>`,
	} {
		if !strings.Contains(got, want) {
			t.Errorf("no %s in\n%s", want, got)
		}
	}
}

func TestOverSizes(t *testing.T) {
	got := draw(t, func(w io.Writer) error {
		return OverSizes(w, "Hits & misses", Sizes{"MB", []int{1, 2, 16}}, []Panel{{Unit: "percent", Curves: curve(0, 50, 100)}})
	})
	for _, want := range []string{
		`d="M60.0 140.0L230.0 83.0L740.0 26.0"`, `<circle cx="230.0" cy="83.0"`, // the first of four doublings
		`>Hits &amp; misses<`, `>MB (logarithmic)<`, `>percent<`, `>16<`,
	} {
		if !strings.Contains(got, want) {
			t.Errorf("no %s in\n%s", want, got)
		}
	}
}

func TestTargetExtendsTheAxis(t *testing.T) {
	got := draw(t, func(w io.Writer) error {
		return OverTime(w, "", time.Second, []Panel{{Log: true, Target: 100, Curves: curve(1, 10)}})
	})
	if want := `d="M60 26.0H740" stroke="#333"`; !strings.Contains(got, want) {
		t.Errorf("no %s in\n%s", want, got)
	}
}

func TestGap(t *testing.T) {
	got := draw(t, func(w io.Writer) error {
		return OverTime(w, "", time.Second, []Panel{{Log: true, Curves: curve(1, math.NaN(), 10, 10)}})
	})
	if want := `d="M60.0 140.0M513.3 26.0L740.0 26.0"`; !strings.Contains(got, want) {
		t.Errorf("no %s in\n%s", want, got)
	}
}

func TestEmpty(t *testing.T) {
	draw(t, func(w io.Writer) error { return OverTime(w, "", time.Second, nil) })
	draw(t, func(w io.Writer) error { return OverSizes(w, "", Sizes{}, nil) })
	draw(t, func(w io.Writer) error {
		return OverTime(w, "", time.Second, []Panel{{Title: "one", Curves: curve(1)}})
	})
	draw(t, func(w io.Writer) error {
		return OverSizes(w, "", Sizes{Values: []int{50}}, []Panel{{Log: true, Curves: curve(0)}})
	})
}

func TestRoundUp(t *testing.T) {
	for v, want := range map[float64]float64{0: 1, 0.3: 0.4, 1: 1, 81: 100, 300: 400, 4100: 8000} {
		if got := roundUp(v); got != want {
			t.Errorf("%v is rounded up to %v", v, got)
		}
	}
}
