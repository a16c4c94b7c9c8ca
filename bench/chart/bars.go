package chart

import (
	"fmt"
	"io"
	"strings"
)

// BarGroup is a list of bars under a title.
type BarGroup struct {
	Title string
	Bars  []Bar
}

// Bar is a horizontal bar.
type Bar struct {
	Name      string  // before the bar
	Label     string  // after the bar
	Value     float64 // 0 or more
	Highlight bool
}

// The measures of bars, in pixels.
const barLeft, barRight, barStep, barHeight, groupHeader = 210, 70, 20, 14, 30

// Bars draws groups below each other. Each group has its own linear scale, which starts at 0.
func Bars(w io.Writer, title string, groups []BarGroup) error {
	var b strings.Builder
	y := 0
	for _, g := range groups {
		fmt.Fprintf(&b, `<text x="%d" y="%d" font-weight="bold">%s</text>`+"\n", left, y+22, escape(g.Title))
		y += groupHeader
		most := 0.0
		for _, bar := range g.Bars {
			most = max(most, bar.Value)
		}
		for _, bar := range g.Bars {
			width, fill := 0.0, "#9aa5b1"
			if most > 0 {
				width = (chartWidth - barLeft - barRight) * bar.Value / most
			}
			if bar.Highlight {
				fill = colour(1)
			}
			fmt.Fprintf(&b, `<text x="%d" y="%d" text-anchor="end">%s</text>`, barLeft-8, y+11, escape(bar.Name))
			fmt.Fprintf(&b, `<rect x="%d" y="%d" width="%.1f" height="%d" fill="%s"/>`, barLeft, y, width, barHeight, fill)
			fmt.Fprintf(&b, `<text x="%.1f" y="%d">%s</text>`+"\n", barLeft+width+6, y+11, escape(bar.Label))
			y += barStep
		}
	}
	return writeFramed(w, title, y+10, b.String())
}
