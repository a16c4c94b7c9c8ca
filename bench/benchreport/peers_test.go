package benchreport

import (
	"strings"
	"testing"
	"time"

	"github.com/rondokv/rondo/bench/rival"
)

func peerResults() []rival.Result {
	round := func(micros time.Duration, paced rival.Step) rival.Round {
		cpu := func(factor time.Duration) rival.Step { return rival.Step{CPU: factor * micros * time.Microsecond} }
		return rival.Round{Read: cpu(1), Write: cpu(2), Increment: cpu(3), Paced: paced}
	}
	quick, behind := rival.Step{P99: 5 * time.Millisecond}, rival.Step{P99: 2 * time.Second, Unsent: 1500, Failed: 4}
	return []rival.Result{
		{
			Title: "Rondo", Version: "Rondo 1", Day: "day 2", WarmUp: 30 * time.Second, Steady: true,
			Rounds: []rival.Round{round(90, quick), round(40, quick), round(50, quick)},
		},
		{Title: "Slow", Version: "Other 2", Day: "day 1", WarmUp: time.Minute, Rounds: []rival.Round{round(200, behind)}},
	}
}

func TestPeersBlock(t *testing.T) {
	b, err := PeersBlock(peerResults())
	if err != nil {
		t.Fatal(err)
	}
	var svg strings.Builder
	if err := b.Draw(&svg, b.Title); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{
		"Measured on day 1 and day 2: ; Rondo 1, Other 2.\n",
		"| Rondo | 50.0 (40.0-90.0) | 100 (80.0-180) | 150 (120-270) | 5.00 (5.00-5.00) | 0 | 30 |\n| Slow |",
		"| 2000 (2000-2000), fell behind | 4 | 60, not steady |\n",
		`width="120.0" height="14" fill="#d1495b"/><text x="336.0" y="41">50.0 us<`, // a quarter of the longest bar
		`width="480.0" height="14" fill="#9aa5b1"/><text x="696.0" y="61">200 us<`,
	} {
		if all := b.Text + svg.String(); !strings.Contains(all, want) {
			t.Errorf("no %q in\n%s", want, all)
		}
	}
}

func TestPeersFailoverBlock(t *testing.T) {
	b, err := PeersFailoverBlock([]rival.Result{
		{Title: "Rondo", Kill: rival.Failover{Pause: time.Second}, Freeze: rival.Failover{Pause: 2 * time.Second, HealthyPause: time.Second / 4}},
		{Title: "Other", Kill: rival.Failover{Pause: 6 * time.Second, Lost: 7}, Freeze: rival.Failover{Pause: 8 * time.Second, Lost: 9}},
	})
	if err != nil {
		t.Fatal(err)
	}
	if want := "| Rondo | 1.00 | 2.00 | 0.25 | 0 | 0 |\n| Other | 6.00 | 8.00 | No such clients | 7 | 9 |\n"; !strings.HasSuffix(b.Text, want) {
		t.Errorf("no %q in\n%s", want, b.Text)
	}
	var svg strings.Builder
	if err := b.Draw(&svg, b.Title); err != nil {
		t.Fatal(err)
	}
	if bars := strings.Count(svg.String(), " s</text>"); bars != 5 {
		t.Errorf("the chart has %d bars, want one for each of the 5 pauses", bars)
	}
}

func TestPeersBlockRefusesUnlikeResults(t *testing.T) {
	options, machines := peerResults(), peerResults()
	options[1].Options.Turn, machines[1].Machine = time.Second, "another"
	for i, results := range [][]rival.Result{nil, options, machines} {
		if _, err := PeersBlock(results); err == nil {
			t.Errorf("case %d has no error", i)
		}
	}
}
