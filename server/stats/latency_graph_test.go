package stats

import (
	"strings"
	"testing"
	"time"
)

func TestLatencyGraph(t *testing.T) {
	start := time.Unix(1797571267, 0)
	for name, c := range map[string]struct {
		series latencySeries
		want   string
	}{
		"proportional bars": {
			latencySeries{worst: 900, samples: []latencySample{{start.Unix() - 3700, 100}, {start.Unix() - 61, 500}, {start.Unix(), 1}}}, `
command - high 500 ms, low 1 ms (highest since the last reset: 900 ms)
1h1m40s ago  100 ms |==========
   1m1s ago  500 ms |==================================================
     0s ago    1 ms |=
`},
		"zero latency, and a clock that was set back": {
			latencySeries{samples: []latencySample{{start.Unix() + 5, 0}}}, `
command - high 0 ms, low 0 ms (highest since the last reset: 0 ms)
0s ago  0 ms |
`},
	} {
		if got := "\n" + c.series.graph(EventCommand, start); got != c.want {
			t.Errorf("%s:%swant%s", name, got, c.want)
		}
	}
}

func TestLatencyGraphOfFullSeries(t *testing.T) {
	var m LatencyMonitor
	start := time.Unix(1797571267, 0)
	if _, ok := m.Graph(EventCommand, start); ok {
		t.Error("a graph without samples")
	}
	for i := range 2 * latencySamples {
		m.Add(EventCommand, start.Add(time.Duration(i)*time.Hour), time.Duration(i)*time.Second)
	}
	graph, _ := m.Graph(EventCommand, start.AddDate(1, 0, 0))
	if n := strings.Count(graph, "\n"); n != 1+latencySamples {
		t.Errorf("%d lines, want a header and %d samples", n, latencySamples)
	}
	for _, line := range strings.Split(graph, "\n")[1:] {
		if len(line) > 80 {
			t.Fatalf("%d columns: %s", len(line), line)
		}
	}
}
