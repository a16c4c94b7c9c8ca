package chart

import (
	"io"
	"math"
	"strconv"
	"time"
)

// Mark is something that happened, for a vertical line.
type Mark struct {
	At   time.Duration
	Text string
}

// OverTime draws panels whose values are so far apart in time, with a line at each mark.
func OverTime(w io.Writer, title string, step time.Duration, panels []Panel, marks ...Mark) error {
	p := picture{title: title, unit: "Time", panels: panels}
	count := longest(panels)
	if count == 0 {
		return p.write(w)
	}
	last := time.Duration(max(count-1, 1)) * step
	for i := range count {
		p.at = append(p.at, float64(i)/float64(max(count-1, 1)))
	}
	for i := range gridLines + 1 {
		at := (last * time.Duration(i) / gridLines).Round(time.Second)
		p.ticks = append(p.ticks, tick{float64(at) / float64(last), at.String()})
	}
	for _, m := range marks {
		p.marks = append(p.marks, tick{float64(m.At) / float64(last), m.Text})
	}
	return p.write(w)
}

// Sizes is a logarithmic horizontal axis, such as the number of clients.
type Sizes struct {
	Unit   string
	Values []int // positive and rising
}

// OverSizes draws panels that have a value for each size.
func OverSizes(w io.Writer, title string, sizes Sizes, panels []Panel) error {
	p := picture{title: title, unit: sizes.Unit + " (logarithmic)", dots: true, panels: panels}
	for _, v := range sizes.Values {
		first, last := float64(sizes.Values[0]), float64(sizes.Values[len(sizes.Values)-1])
		at := math.Log2(float64(v)/first) / max(math.Log2(last/first), 1)
		p.at = append(p.at, at)
		p.ticks = append(p.ticks, tick{at, strconv.Itoa(v)})
	}
	return p.write(w)
}

// longest is the number of values of the longest curve.
func longest(panels []Panel) (n int) {
	for _, p := range panels {
		for _, c := range p.Curves {
			n = max(n, len(c.Values))
		}
	}
	return n
}
