package benchreport

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/rondokv/rondo/bench"
	"github.com/rondokv/rondo/bench/load"
)

// fixed are figures as a measurement may give them.
func fixed() Figures {
	command := func(c bench.Command, pipeline int, cpu, ratio float64) bench.CellReport {
		return bench.CellReport{
			Cell: bench.Cell{Command: c, Pipeline: pipeline}, Median: bench.Sample{CPUPerOp: cpu, Throughput: 1e6 / cpu},
			CPURatio: bench.Ratio{Low: ratio, Median: ratio, High: ratio},
		}
	}
	f := Figures{Day: "2026-01-02", Machine: "a machine", Time: 12 * time.Minute, Commit: "abc"}
	f.Commands = bench.CompareReport{Machine: "a machine", Setup: "4 rounds", Servers: []bench.ServerReport{
		{Name: "redis", Version: "7.0.15", Cells: []bench.CellReport{command(bench.Get, 1, 8, 1), command(bench.Get, 16, 2, 1)}},
		{Name: "rondo", Version: "1.2.3", Cells: []bench.CellReport{command(bench.Get, 1, 10, 1.25), command(bench.Get, 16, 1.6, 0.8)}},
	}}
	f.Outage = bench.OutageReport{Options: bench.DefaultOutageOptions(), Run: load.Report{
		All: load.Latency{Count: 5990, Max: 1500 * time.Millisecond}, Errors: map[string]int64{"TIMEOUT": 7, "connection refused": 3},
		Seconds: []load.Second{
			{Throughput: 2000, P50: time.Millisecond, P99: 10 * time.Millisecond, Max: 20 * time.Millisecond}, {Errors: 10}, {Throughput: 1990, P50: time.Millisecond, P99: 100 * time.Millisecond, Max: 1500 * time.Millisecond},
		},
	}}
	return f
}

func written(t *testing.T, f Figures) (page, death string) {
	t.Helper()
	dir := t.TempDir()
	p, err := NewPage(filepath.Join(dir, "figures.md"))
	if err == nil {
		err = f.Write(p)
	}
	if err != nil {
		t.Fatal(err)
	}
	var texts [2]string
	for i, name := range []string{"figures.md", "figures/node-death.svg"} {
		b, err := os.ReadFile(filepath.Join(dir, name))
		if err != nil {
			t.Fatal(err)
		}
		texts[i] = string(b)
	}
	return texts[0], texts[1]
}

func TestPage(t *testing.T) {
	page, death := written(t, fixed())
	for _, want := range []string{
		"| 6000 | 10 (TIMEOUT 7, connection refused 3) | 1500 | 100 |\n",
		"2026-01-02: a machine; Rondo 1.2.3 (commit abc), Redis 7.0.15",
		"| GET | 100, 125 | 1.25x (1.25-1.25) | 625, 500 | 0.80x (0.80-0.80) |\n",
		"](figures/node-death.svg)",
	} {
		if !strings.Contains(page, want) {
			t.Errorf("the page lacks %q", want)
		}
	}
	if strings.Contains(page, "short run") || strings.Contains(page, "\n\n\n") {
		t.Errorf("the page has holes:\n%s", page)
	}
	for _, want := range []string{">killed<", ">started again<", ">failed<", ">slowest<"} {
		if !strings.Contains(death, want) {
			t.Errorf("the picture of a node's death lacks %q", want)
		}
	}
}

func TestShortRunIsCalledOne(t *testing.T) {
	f := fixed()
	f.Time = 30 * time.Second
	if page, _ := written(t, f); !strings.Contains(page, "short run") {
		t.Error("the page does not say that the run was short")
	}
}

// expectInBlock looks for texts in the table and the chart of a block.
func expectInBlock(t *testing.T, b Block, texts ...string) {
	t.Helper()
	var svg strings.Builder
	if err := b.Draw(&svg, b.Title); err != nil {
		t.Fatal(err)
	}
	for _, want := range texts {
		if got := b.Text + svg.String(); !strings.Contains(got, want) {
			t.Errorf("no %q in\n%s", want, got)
		}
	}
}

// rondoAtTop is Rondo's curve of two values that reach the top of the first panel.
const rondoAtTop = `stroke="#d1495b" stroke-width="1.5" d="M60.0 26.0L740.0 26.0"`

func TestClients(t *testing.T) {
	system := func(rate float64, p99 time.Duration, voided int) bench.SystemReport {
		c := bench.ClusterCellReport{Median: bench.Sample{Throughput: rate, Latency: load.Latency{P99: p99}}}
		c.Command = bench.Get
		return bench.SystemReport{Cells: []bench.ClusterCellReport{c}, Voided: voided}
	}
	both := [2]bench.SystemReport{system(10_000, time.Millisecond, 0), system(40_000, 5*time.Millisecond, 1)}
	f := Figures{Section: Clients, Clients: []ClientsRun{{Clients: 3, Systems: both}, {Clients: 2000, Systems: both}}}
	expectInBlock(t, f.blocks()[0], "| GET p99 ms |", "| 2000 | 5.00, 1.00 |", "errors: 2.", ">2000<", ">40<", rondoAtTop)
}

func TestCache(t *testing.T) {
	both := []bench.CacheResult{{Version: "7", Hits: 50, CPU: 20, RSS: 110 << 20}, {Version: "1", Hits: 80, CPU: 70, RSS: 120 << 20, Written: 3}}
	both[redis].Latency.P99, both[rondo].Latency.P99 = time.Millisecond, 9*time.Millisecond
	b := CacheBlock([]bench.CacheReport{
		{Memory: 128 << 20, Setup: "memory.limit 128 MB, 1024 MB on disk", Results: both}, {Memory: 512 << 20, Results: both},
	}, "abc")
	expectInBlock(t, b, "Rondo 1 (commit abc), Redis 7.\nSetup: 1024 MB", "| 512 | 80.0, 50.0 | 70.0, 20.0 | 120, 110 | 3.0, 0.0 | 9.00, 1.00 |", ">512<", rondoAtTop)
	expectInBlock(t, b, "| Memory without page cache, MB |")
	b = CacheBlock([]bench.CacheReport{{Memory: 128 << 20, Cgroup: true, Setup: "memory 128 MB, each server", Results: both}}, "abc")
	expectInBlock(t, b, "Setup: each server", "| Memory including page cache, MB |", ">Memory including page cache, MB")
}

func TestSteady(t *testing.T) {
	step := func(rate int, p99 time.Duration, unsent int64) bench.SteadyResult {
		return bench.SteadyResult{
			Step: bench.SteadyUniform, Rate: rate, Unsent: unsent, ReadPerOp: 4000, WrittenPerOp: 2000,
			Sample: bench.Sample{Operations: 1000, Throughput: 1000, CPUPerOp: 80, Latency: load.Latency{P99: p99}},
		}
	}
	b := SteadyBlock(bench.SteadyReport{Run: bench.SteadyNode, Systems: []bench.SteadySystem{
		{Name: "Rondo", Version: "1", Results: []bench.SteadyResult{step(1000, time.Millisecond, 0), step(2000, 10*time.Millisecond, 0)}},
		{Name: "Kvrocks", Version: "2", Results: []bench.SteadyResult{step(1000, time.Millisecond, 0), step(2000, 100*time.Millisecond, 5)}},
	}}, "abc")
	expectInBlock(t, b, "Rondo 1 (commit abc), Kvrocks 2.", "| 10.0, over 100 | 80.0, 80.0 | 4.0, 4.0 | 2.0, 2.0 | 0, 0 |",
		`d="M60.0 140.0L740.0 83.0"`, `d="M60 83.0H740" stroke="#333"`)
}

func TestRefused(t *testing.T) {
	dir := t.TempDir()
	for _, path := range []string{filepath.Join(dir, "page"), dir + ".md/", filepath.Join("/dev/null", "page.md")} {
		if _, err := NewPage(path); err == nil {
			t.Errorf("%s is taken for a page", path)
		}
	}
	p, err := NewPage(filepath.Join(dir, "page.md"))
	if err != nil {
		t.Fatal(err)
	}
	f := fixed()
	f.Outage.Run.Seconds = nil
	if err := f.Write(p); !errors.Is(err, errIncomplete) {
		t.Errorf("a page without a part of its figures: %v", err)
	}
}

func TestKeys(t *testing.T) {
	for whole, want := range map[time.Duration]int64{time.Second: 10_000, 5 * time.Minute: 500_000, time.Hour: 1_000_000} {
		if got := keys(whole); got != want {
			t.Errorf("%d keys in %s, want %d", got, whole, want)
		}
	}
}

func TestTurn(t *testing.T) {
	if got := turn(12*time.Minute, commandsPart, 36); got != 4000*time.Millisecond {
		t.Errorf("a turn of the full form takes %s", got)
	}
	if got := turn(time.Second, commandsPart, 36); got != 50*time.Millisecond {
		t.Errorf("the shortest turn is %s", got)
	}
}
