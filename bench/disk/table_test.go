package disk

import (
	"strings"
	"testing"
	"time"

	"github.com/rondokv/rondo/bench/load"
)

func TestMarkdown(t *testing.T) {
	o := DefaultOptions()
	o.Run, o.Rondo, o.Kvrocks, o.Rounds = Cold, "rondo", "kvrocks", 3
	o = o.scaled()
	rounds := func(size int64, cpus ...float64) (all []Sample) {
		for _, cpu := range cpus {
			all = append(all, Sample{
				CPU: cpu, Throughput: 1e6 / cpu, Latency: load.Latency{P99: 5 * time.Millisecond},
				Read: size * mb, RSS: 2 * size * mb, PeakRSS: 3 * size * mb, Disk: 4 * size * mb,
			})
		}
		return all
	}
	ours, theirs := rounds(100, 10, 40, 20), rounds(110, 20, 20, 50)
	ours[2].PeakRSS, ours[0].Busy, theirs[1].Read = 440*mb, true, 0
	r := newReport(o)
	r.Results = []Result{{o.plan()[0].Cells[1], [][]Sample{ours, theirs}}}
	text := r.Markdown() + r.RoundsMarkdown()
	for _, want := range []string{
		"Keys and values take 663 MB",
		// The median of the ratios, not the ratio of the medians.
		"| GET P=1 | 250000 | 20.0, 20.0 | 0.50x (0.45-1.25) | 50.0, 50.0 | 5.00, 5.00 | 100, 110 | 200, 220 | 300, 330 | 400, 440 |\n",
		"| GET P=1 | 10.0, 20.0 | 40.0, 20.0 | 20.0, 50.0 |\n",
		"was 440 MB, which is 110 % of", "Rondo was still busy", "Kvrocks read nothing",
	} {
		if !strings.Contains(text, want) {
			t.Errorf("no %q in:\n%s", want, text)
		}
	}
	if strings.Contains(text, "Kvrocks was still busy") || strings.Contains(text, "Rondo read nothing") {
		t.Errorf("a note on the wrong server:\n%s", text)
	}
}
