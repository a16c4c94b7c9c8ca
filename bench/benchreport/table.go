package benchreport

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/rondokv/rondo/bench/chart"
)

// table is a Markdown table. Its first row is the header.
type table [][]string

func (t *table) add(cells ...string) { *t = append(*t, cells) }

func (t table) String() string {
	var b strings.Builder
	for i, row := range t {
		fmt.Fprintf(&b, "| %s |\n", strings.Join(row, " | "))
		if i == 0 {
			b.WriteString(strings.Repeat("|---", len(row)) + "|\n")
		}
	}
	return b.String()
}

// heading is the paragraph before a table.
type heading struct{ day, machine, versions, setup string }

func (h heading) String() string {
	return fmt.Sprintf("Measured on %s: %s; %s.\nSetup: %s.\n\n", h.day, h.machine, h.versions, h.setup)
}

// system is a program in a comparison.
type system struct{ name, version string }

// comparing completes the heading of a table that shows some systems side by side. The first is Rondo, at a commit. groups names the groups of figures.
func (h heading) comparing(systems []system, commit, groups string) heading {
	var names, programs []string
	for _, s := range systems {
		names, programs = append(names, s.name), append(programs, s.name+" "+s.version)
	}
	programs[0] = Version(programs[0], commit)
	h.versions = strings.Join(programs, ", ")
	if len(names) > 1 {
		h.setup += ". " + groups + " show " + strings.Join(names, ", then ")
	}
	return h
}

// Version adds the commit, if it is known, to the version that Rondo reported.
func Version(reported, commit string) string {
	if commit == "" {
		return reported
	}
	return fmt.Sprintf("%s (commit %s)", reported, commit)
}

// The indexes of the servers in a comparison.
const (
	redis = iota
	rondo
)

func versions(commit string, of func(server int) string) string {
	return "Rondo " + Version(of(rondo), commit) + ", Redis " + of(redis)
}

func bothCurves() []chart.Curve { return []chart.Curve{redis: {Name: "Redis"}, rondo: {Name: "Rondo"}} }

// pairOrder ends the setup of a table with pairs.
const pairOrder = ". Pairs show Rondo, then Redis"

// pair is a cell with a figure of both servers.
func pair(format func(server int) string) string { return format(rondo) + ", " + format(redis) }

// figure prints a number with about three significant places.
func figure(v float64) string {
	decimals := 2
	if v >= 100 {
		decimals = 0
	} else if v >= 10 {
		decimals = 1
	}
	return strconv.FormatFloat(v, 'f', decimals, 64)
}

func ms(d time.Duration) float64 { return float64(d) / float64(time.Millisecond) }
