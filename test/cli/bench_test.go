//go:build blackbox

package cli

import (
	"encoding/json"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/rondokv/rondo/bench"
	"github.com/rondokv/rondo/internal/machine"
	"github.com/rondokv/rondo/test/harness"
	"github.com/rondokv/rondo/test/testenv"
)

// runBench runs rondo-bench, which finds the rondo under test beside itself.
func runBench(t *testing.T, args ...string) (code int, out, errs string) {
	t.Helper()
	program, err := harness.BuildBench(t.TempDir())
	harness.Must(t, err)
	return runProgram(t, program, nil, args...)
}

func compareArgs(t *testing.T, args ...string) (argv []string, report string) {
	t.Helper()
	if runtime.GOOS != "linux" {
		t.Skip("comparing needs Linux")
	}
	report = filepath.Join(t.TempDir(), "report.json")
	return append([]string{
		"compare", "--against", rondo(), "--only", "get/1", "--rounds", "3", "--keys", "500", "--duration", "20ms",
		"--rondo-arg=--cache.rows=1mb", "--rondo-arg=--cache.blocks=8mb", "--temp-dir", t.TempDir(), "--json", report,
	}, args...), report
}

func readReport(t *testing.T, path string) (r bench.CompareReport) {
	t.Helper()
	text, err := os.ReadFile(path)
	if err == nil {
		err = json.Unmarshal(text, &r)
	}
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func TestCompareAgainstAnotherRondo(t *testing.T) {
	args, path := compareArgs(t, "--redis", "")
	code, out, errs := runBench(t, args...)
	if code != 0 {
		t.Fatalf("exit status %d: %s", code, errs)
	}
	if !strings.Contains(out, "against: version") || !strings.Contains(out, "the reference") || strings.Contains(out, "CPU to against") {
		t.Errorf("the other rondo is not the only reference:\n%s", out)
	}
	r := readReport(t, path)
	if len(r.Servers) != 2 || r.Servers[0].Name != "against" || r.Servers[1].Name != "rondo" {
		t.Fatalf("servers %+v", r.Servers)
	}
	if c := r.Servers[1].Cells[0]; len(c.Samples) != 3 || c.CPURatio.Median <= 0 || c.Median.CPUPerOp <= 0 {
		t.Errorf("%+v", c)
	}
}

func TestCompareAgainstAnotherRondoAndRedis(t *testing.T) {
	testenv.Tool(t, "redis-server")
	args, path := compareArgs(t)
	code, out, errs := runBench(t, args...)
	if code != 0 {
		t.Fatalf("exit status %d: %s", code, errs)
	}
	if !strings.Contains(out, "CPU to against") {
		t.Errorf("no ratio to the other rondo:\n%s", out)
	}
	r := readReport(t, path)
	if len(r.Servers) != 3 || r.Servers[0].Name != "redis" || r.Servers[1].Name != "against" || r.Servers[2].Name != "rondo" {
		t.Fatalf("servers %+v", r.Servers)
	}
	if c := r.Servers[2].Cells[0]; c.CPUAgainst.Median <= 0 || c.ThroughputAgainst.Median <= 0 || c.CPUAgainst == c.CPURatio {
		t.Errorf("%+v", c)
	}
}

func TestCompareProfilesBothBuilds(t *testing.T) {
	dir := t.TempDir()
	args, _ := compareArgs(t, "--redis", "", "--profile", dir)
	code, out, errs := runBench(t, args...)
	if code != 0 {
		t.Fatalf("exit status %d: %s", code, errs)
	}
	for _, name := range []string{"against", "rondo"} {
		if _, err := os.Stat(filepath.Join(dir, "get-1-"+name+".pprof")); err != nil || !strings.Contains(out, name+": profile of get/1") {
			t.Errorf("no profile of %s: %v\n%s", name, err, out)
		}
	}
}

func TestCompareAgainstNothing(t *testing.T) {
	args, _ := compareArgs(t, "--redis", "", "--against", "/nowhere/rondo")
	if code, _, errs := runBench(t, args...); code != 1 || !strings.Contains(errs, "against: ") || !strings.Contains(errs, "/nowhere/rondo") {
		t.Errorf("exit status %d: %s", code, errs)
	}
}

func TestBenchCluster(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("measuring needs Linux")
	}
	path, temp := filepath.Join(t.TempDir(), "report.json"), t.TempDir()
	code, out, errs := runBench(t, "cluster", "--rounds", "2", "--duration", "30ms", "--warm-up", "0", "--keys", "1000",
		"--clients", "6", "--only", "set/16,one/get/1", "--json", path, "--temp-dir", temp)
	if code != 0 {
		t.Fatalf("exit status %d: %s", code, errs)
	}
	var r bench.ClusterReport
	text, err := os.ReadFile(path)
	if err == nil {
		err = json.Unmarshal(text, &r)
	}
	if err != nil {
		t.Fatal(err)
	}
	rondo := r.Systems[len(r.Systems)-1]
	if rondo.Name != "rondo" || len(rondo.Cells) != 3 {
		t.Fatalf("%+v", rondo)
	}
	for _, c := range rondo.Cells {
		if len(c.Samples) != 2 || c.Median.Operations == 0 || c.CPU.Median <= 0 || c.Median.Latency.P50 <= 0 {
			t.Errorf("%s: %+v", c.ClusterCell, c)
		}
	}
	if !strings.Contains(out, "QUORUM") || !strings.Contains(out, "SET P=16") {
		t.Errorf("no table:\n%s", out)
	}
	if left, _ := os.ReadDir(temp); len(left) != 0 {
		t.Errorf("%v left behind", left)
	}
}

func TestBenchWorkloads(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("measuring needs Linux")
	}
	measure := func(args ...string) []bench.WorkloadResult {
		path := filepath.Join(t.TempDir(), "report.json")
		code, _, errs := runBench(t, append([]string{"cluster", "--rounds", "1", "--duration", "30ms", "--warm-up", "0",
			"--keys", "1000", "--clients", "3", "--json", path, "--temp-dir", t.TempDir()}, args...)...)
		var r bench.WorkloadReport
		text, err := os.ReadFile(path)
		if err == nil {
			err = json.Unmarshal(text, &r)
		}
		if code != 0 || err != nil {
			t.Fatalf("exit status %d, %v: %s", code, err, errs)
		}
		return r.Systems[len(r.Systems)-1].Results
	}
	all, syncs := measure("--workloads", "all", "--delay", "0"), 0.0
	for _, r := range all {
		if len(r.Samples) != 1 || r.Samples[0].CPUPerOp <= 0 || r.Samples[0].Messages <= 0 || r.Failed > 0 {
			t.Fatalf("%+v", r)
		}
		syncs += r.Samples[0].Syncs
	}
	if len(all) != len(bench.Workloads()) || syncs == 0 {
		t.Errorf("%d workloads, %v syncs", len(all), syncs)
	}
	// A read at QUORUM asks another node, so no machine can answer it faster than the delay.
	if get := measure("--workloads", "get", "--delay", "30ms", "--redis=")[0]; get.Delayed[0].Latency.P50.Milliseconds() < 29 {
		t.Errorf("the links are not delayed: %+v", get)
	}
}

// A node of a ring is killed under load and comes back. MeasureOutage fails when it does not.
func TestOutage(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("measuring processes needs Linux")
	}
	o := bench.DefaultOutageOptions()
	o.Rondo, o.TempDir, o.Keys, o.Rate, o.Clients = rondo(), t.TempDir(), 1000, 200, 4
	o.Duration, o.Killed, o.Started = 6*time.Second, time.Second, 2*time.Second
	r, err := bench.MeasureOutage(t.Context(), o)
	if err != nil {
		t.Fatal(err)
	}
	if r.Version == "" || r.Run.All.Count == 0 || len(r.Run.Seconds) == 0 {
		t.Errorf("%+v", r)
	}
}

func TestBenchCacheCalibratesTheLimit(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("comparing needs Linux")
	}
	path := filepath.Join(t.TempDir(), "report.json")
	code, out, errs := runBench(t, "cache", "--run", "policies", "--systems", "rondo", "--policies", "allkeys-lru",
		"--held", "5000", "--keys", "25000", "--requests", "10000", "--duration", "1s", "--temp-dir", t.TempDir(), "--json", path)
	if code != 0 || !strings.Contains(out, "| Rondo, standalone | allkeys-lru |") {
		t.Fatalf("exit status %d: %s%s", code, out, errs)
	}
	var reports []bench.CacheReport
	text, err := os.ReadFile(path)
	if err == nil {
		err = json.Unmarshal(text, &reports)
	}
	if err != nil {
		t.Fatal(err)
	}
	// Without eviction the node would hold over 8,000 keys.
	if r := reports[0].Results[0]; r.Keys < 4000 || r.Keys > 6500 || r.Hits < 50 || r.Hits > 75 || r.CPU <= 0 || r.RSS == 0 {
		t.Errorf("%+v", r)
	}
}

func TestBenchSteady(t *testing.T) {
	code, out, errs := runBench(t, "steady", "--run", "join", "--scale", "0.001", "--rates", "200", "--duration", "300ms",
		"--idle-limit", "1ms", "--temp-dir", t.TempDir())
	if err := machine.CheckMemoryCgroup(); err != nil {
		if code != 1 || !strings.Contains(errs, "needs Linux, root") {
			t.Errorf("without cgroups, exit status %d: %s%s", code, out, errs)
		}
		return
	}
	if code != 0 || !strings.Contains(out, "| join | 200 |") {
		t.Errorf("exit status %d: %s%s", code, out, errs)
	}
}
