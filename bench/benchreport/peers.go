package benchreport

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/rondokv/rondo/bench"
	"github.com/rondokv/rondo/bench/chart"
	"github.com/rondokv/rondo/bench/rival"
)

const (
	peersName         = "peers"
	peersFailoverName = "peers-failover"
)

// PeersBlock compares the costs of Rondo and other stores. It refuses results of different machines or options.
func PeersBlock(results []rival.Result) (Block, error) {
	head, err := peersHeading(results, func(o rival.Options) string {
		return fmt.Sprintf("3 nodes, 3 copies; %d clients, %d-byte values, %d keys; %d rounds of %s a cell. Cells show the median, then the minimum and the maximum",
			rival.Clients, rival.ValueSize, o.Keys, o.Rounds, o.Turn)
	})
	return Block{
		Name: peersName, Title: "CPU time of three nodes for one operation", Text: head + peerCosts(results),
		Draw: func(w io.Writer, title string) error { return chart.Bars(w, title, peerBars(results)) },
	}, err
}

// PeersFailoverBlock is PeersBlock for the failure tests.
func PeersFailoverBlock(results []rival.Result) (Block, error) {
	head, err := peersHeading(results, func(o rival.Options) string {
		return fmt.Sprintf("3 nodes, 3 copies; %d writes of %d bytes in each test, at %d writes a second", o.KillWrites, rival.ValueSize, rival.KillRate)
	})
	return Block{
		Name: peersFailoverName, Title: "The longest wait of a write after one node fails", Text: head + peerFailovers(results),
		Draw: func(w io.Writer, title string) error { return chart.Bars(w, title, peerPauseBars(results)) },
	}, err
}

func peersHeading(results []rival.Result, setup func(rival.Options) string) (string, error) {
	if len(results) == 0 {
		return "", errors.New("there are no results")
	}
	first := results[0]
	var days, versions []string
	for _, r := range results {
		if r.Options != first.Options || r.Machine != first.Machine {
			return "", fmt.Errorf("%s and %s were measured with different options or on different machines", first.Title, r.Title)
		}
		days, versions = append(days, r.Day), append(versions, r.Version)
	}
	slices.Sort(days)
	return heading{strings.Join(slices.Compact(days), " and "), first.Machine, strings.Join(slices.Compact(versions), ", "), setup(first.Options)}.String(), nil
}

// peerCost is a column of CPU times.
type peerCost struct {
	name string
	step func(rival.Round) rival.Step
}

func peerCostColumns() []peerCost {
	return []peerCost{
		{"Read", func(r rival.Round) rival.Step { return r.Read }},
		{"Write", func(r rival.Round) rival.Step { return r.Write }},
		{"Increment", func(r rival.Round) rival.Step { return r.Increment }},
	}
}

// micros returns the figure of each round.
func (c peerCost) micros(r rival.Result) (values []float64) {
	for _, round := range r.Rounds {
		values = append(values, ms(c.step(round).CPU)*1000)
	}
	return values
}

func peerCosts(results []rival.Result) string {
	t := table{{"System"}}
	for _, c := range peerCostColumns() {
		t[0] = append(t[0], c.name+": CPU us")
	}
	t[0] = append(t[0], fmt.Sprintf("p99 ms at %d requests a second", rival.PacedRate), "Failed requests", "Warm-up s")
	for _, r := range results {
		row := []string{r.Title}
		for _, c := range peerCostColumns() {
			row = append(row, spread(c.micros(r)))
		}
		var failed int64
		for _, round := range r.Rounds {
			failed += round.Read.Failed + round.Write.Failed + round.Increment.Failed + round.Paced.Failed
		}
		warmUp := fmt.Sprintf("%.0f", r.WarmUp.Seconds())
		if !r.Steady {
			warmUp += ", not steady"
		}
		t.add(append(row, peerLatency(r), fmt.Sprint(failed), warmUp)...)
	}
	return t.String()
}

// peerLatency marks a system that ended a round a second behind, because the p99 omits the unsent operations.
func peerLatency(r rival.Result) string {
	var p99 []float64
	note := ""
	for _, round := range r.Rounds {
		p99 = append(p99, ms(round.Paced.P99))
		if round.Paced.Unsent >= rival.PacedRate {
			note = ", fell behind"
		}
	}
	return spread(p99) + note
}

func spread(values []float64) string {
	return fmt.Sprintf("%s (%s-%s)", figure(bench.Quartiles(values).Median), figure(slices.Min(values)), figure(slices.Max(values)))
}

// peerPause is a column of pauses. A pause of 0 means that the system has no such clients.
type peerPause struct {
	name string
	of   func(rival.Result) time.Duration
}

func peerPauseColumns() []peerPause {
	return []peerPause{
		{"Kill", func(r rival.Result) time.Duration { return r.Kill.Pause }},
		{"Freeze, clients of all nodes", func(r rival.Result) time.Duration { return r.Freeze.Pause }},
		{"Freeze, clients of healthy nodes", func(r rival.Result) time.Duration { return r.Freeze.HealthyPause }},
	}
}

func peerFailovers(results []rival.Result) string {
	t := table{{"System"}}
	for _, c := range peerPauseColumns() {
		t[0] = append(t[0], c.name+": pause s")
	}
	t[0] = append(t[0], "Kill: lost writes", "Freeze: lost writes")
	for _, r := range results {
		row := []string{r.Title}
		for _, c := range peerPauseColumns() {
			cell := "No such clients"
			if pause := c.of(r); pause > 0 {
				cell = figure(pause.Seconds())
			}
			row = append(row, cell)
		}
		t.add(append(row, fmt.Sprint(r.Kill.Lost), fmt.Sprint(r.Freeze.Lost))...)
	}
	return t.String()
}

func peerPauseBars(results []rival.Result) (groups []chart.BarGroup) {
	for _, c := range peerPauseColumns() {
		g := chart.BarGroup{Title: c.name}
		for _, r := range results {
			if pause := c.of(r).Seconds(); pause > 0 {
				g.Bars = append(g.Bars, chart.Bar{Name: r.Title, Label: figure(pause) + " s", Value: pause, Highlight: r.Title == "Rondo"})
			}
		}
		groups = append(groups, g)
	}
	return groups
}

func peerBars(results []rival.Result) (groups []chart.BarGroup) {
	for _, c := range peerCostColumns() {
		g := chart.BarGroup{Title: c.name}
		for _, r := range results {
			median := bench.Quartiles(c.micros(r)).Median
			g.Bars = append(g.Bars, chart.Bar{Name: r.Title, Label: figure(median) + " us", Value: median, Highlight: r.Title == "Rondo"})
		}
		groups = append(groups, g)
	}
	return groups
}
