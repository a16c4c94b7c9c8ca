package chart

import (
	"encoding/xml"
	"fmt"
	"io"
	"math"
	"strconv"
	"strings"
)

// Panel is one or more curves with a vertical axis of their own.
type Panel struct {
	Title  string
	Unit   string // label of the vertical axis
	Curves []Curve
	Log    bool    // the axis is logarithmic; what is not above 0 is drawn at its foot
	Target float64 // gets a dashed horizontal line; 0 = none
}

// Curve is a line through values, with a gap where one is not a number. Those of all curves of a chart lie at the same places of the
// horizontal axis.
type Curve struct {
	Name   string // for the legend; empty = none
	Values []float64
}

// tick is a text at a place of the horizontal axis, 0 to 1.
type tick struct {
	at   float64
	text string
}

// picture is a chart of any kind.
type picture struct {
	title  string
	unit   string // label of the horizontal axis
	dots   bool   // each value gets a dot
	panels []Panel
	at     []float64 // where the values lie on the horizontal axis, 0 to 1
	ticks  []tick
	marks  []tick // vertical lines through all panels
}

// The measures of a chart, in pixels.
const (
	chartWidth, panelHeight = 760, 150
	left, right, top        = 60, 20, 26
	header, footer          = 30, 40
	gridLines               = 4
	legendStep              = 110
)

// colour returns that of the i-th curve of a panel.
func colour(i int) string {
	return []string{"#1f6fb2", "#d1495b", "#3a8f5c", "#8a6bbf"}[i%4]
}

// writeFramed puts a title above the body. It gives the chart a background of its own, so that it is readable on a dark page too.
func writeFramed(w io.Writer, title string, bodyHeight int, body string) error {
	var b strings.Builder
	height := header + bodyHeight
	fmt.Fprintf(&b, `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 %d %d" font-family="sans-serif" font-size="12" fill="#333">`+"\n", chartWidth, height)
	fmt.Fprintf(&b, `<rect width="%d" height="%d" fill="#fff"/>`+"\n", chartWidth, height)
	fmt.Fprintf(&b, `<text x="%d" y="22" font-size="15" font-weight="bold">%s</text>`+"\n", left, escape(title))
	fmt.Fprintf(&b, `<g transform="translate(0 %d)">`+"\n%s</g></svg>\n", header, body)
	if _, err := io.WriteString(w, b.String()); err != nil {
		return fmt.Errorf("write the chart: %w", err)
	}
	return nil
}

func (p *picture) write(w io.Writer) error {
	var b strings.Builder
	bottom := len(p.panels) * panelHeight
	for i := range p.panels {
		p.drawPanel(&b, &p.panels[i], i*panelHeight)
	}
	const centred = `<text x="%.0f" y="%d" text-anchor="middle">%s</text>` + "\n"
	for _, t := range p.ticks {
		fmt.Fprintf(&b, centred, across(t.at), bottom+8, escape(t.text))
	}
	fmt.Fprintf(&b, centred, across(0.5), bottom+28, escape(p.unit))
	return writeFramed(w, p.title, bottom+footer, b.String())
}

// across is the pixel of a place of the horizontal axis.
func across(at float64) float64 { return left + (chartWidth-left-right)*at }

func (p *picture) drawPanel(b *strings.Builder, panel *Panel, y int) {
	bottom, span := float64(y+panelHeight-10), float64(panelHeight-10-top)
	fmt.Fprintf(b, `<text x="%d" y="%d" font-weight="bold">%s</text>`+"\n", left, y+16, escape(panel.Title))
	fmt.Fprintf(b, `<text transform="translate(16 %.0f) rotate(-90)" text-anchor="middle">%s</text>`+"\n", bottom-span/2, escape(panel.Unit))
	axis := panel.axis()
	for _, v := range axis.lines {
		at := bottom - span*axis.place(v)
		fmt.Fprintf(b, `<path d="M%d %.1fH%d" stroke="#ddd"/><text x="%d" y="%.1f" text-anchor="end">%s</text>`+"\n",
			left, at, chartWidth-right, left-6, at+4, strconv.FormatFloat(v, 'g', 6, 64))
	}
	for _, m := range p.marks {
		x := across(m.at)
		fmt.Fprintf(b, `<path d="M%.1f %dV%.1f" stroke="#999" stroke-dasharray="4 3"/><text x="%.1f" y="%d" fill="#666">%s</text>`+"\n",
			x, y+top, bottom, x+4, y+top+10, escape(m.text))
	}
	if panel.Target > 0 {
		at := bottom - span*axis.place(panel.Target)
		fmt.Fprintf(b, `<path d="M%d %.1fH%d" stroke="#333" stroke-dasharray="4 3"/><text x="%d" y="%.1f">target</text>`+"\n",
			left, at, chartWidth-right, chartWidth/2, at-4)
	}
	for i, c := range panel.Curves {
		if c.Name != "" {
			x := chartWidth - right - legendStep*(len(panel.Curves)-i)
			fmt.Fprintf(b, `<path d="M%d %dh20" stroke="%s" stroke-width="2"/><text x="%d" y="%d">%s</text>`+"\n", x, y+12, colour(i), x+25, y+16, escape(c.Name))
		}
		p.drawCurve(b, c, colour(i), func(v float64) float64 { return bottom - span*axis.place(v) })
	}
}

// drawCurve draws each value at the pixel row that down returns.
func (p *picture) drawCurve(b *strings.Builder, c Curve, colour string, down func(float64) float64) {
	var line strings.Builder
	pen := 'M'
	for i, v := range c.Values {
		if math.IsNaN(v) {
			pen = 'M'
			continue
		}
		x, y := across(p.at[i]), down(v)
		fmt.Fprintf(&line, "%c%.1f %.1f", pen, x, y)
		pen = 'L'
		if p.dots {
			fmt.Fprintf(b, `<circle cx="%.1f" cy="%.1f" r="3" fill="%s"/>`+"\n", x, y, colour)
		}
	}
	fmt.Fprintf(b, `<path fill="none" stroke="%s" stroke-width="1.5" d="%s"/>`+"\n", colour, line.String())
}

// axis is a vertical axis: where it begins and ends, and where its grid lines are.
type axis struct {
	least, most float64
	log         bool
	lines       []float64
}

func (p *Panel) axis() axis {
	least, most := math.Inf(1), 0.0
	if p.Target > 0 {
		least, most = p.Target, p.Target
	}
	for _, c := range p.Curves {
		for _, v := range c.Values {
			if v > 0 { // and thus a number
				least, most = min(least, v), max(most, v)
			}
		}
	}
	if !p.Log || most == 0 {
		a := axis{most: roundUp(most)}
		for i := range gridLines + 1 {
			a.lines = append(a.lines, a.most*float64(i)/gridLines)
		}
		return a
	}
	first, last := math.Floor(math.Log10(least)), math.Ceil(math.Log10(most))
	last = max(last, first+1)
	a := axis{least: math.Pow(10, first), most: math.Pow(10, last), log: true}
	for e := first; e <= last; e++ {
		a.lines = append(a.lines, math.Pow(10, e))
	}
	return a
}

// place is where a value lies on the axis, 0 to 1.
func (a axis) place(v float64) float64 {
	if !a.log {
		return v / a.most
	}
	return math.Log(max(v, a.least)/a.least) / math.Log(a.most/a.least)
}

// roundUp returns the least 1, 2, 4 or 8 times a power of ten that is not below v.
func roundUp(v float64) float64 {
	if v <= 0 {
		return 1
	}
	unit := math.Pow(10, math.Floor(math.Log10(v)))
	for _, n := range []float64{1, 2, 4, 8} {
		if n*unit >= v {
			return n * unit
		}
	}
	return 10 * unit
}

// escape makes text fit for XML.
func escape(text string) string {
	var b strings.Builder
	_ = xml.EscapeText(&b, []byte(text)) // into a strings.Builder, which cannot fail
	return b.String()
}
