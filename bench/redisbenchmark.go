package bench

import (
	"bytes"
	"context"
	"encoding/csv"
	"errors"
	"fmt"
	"net"
	"os/exec"
	"path/filepath"
	"strconv"
	"time"

	"github.com/rondokv/rondo/bench/load"
	"github.com/rondokv/rondo/internal/proc"
)

// redisBenchmark sends n requests of a cell to addr with the tool at path, which is pinned to a core.
func (o Options) redisBenchmark(ctx context.Context, path, addr string, cell Cell, n int64, core int, extra ...string) (Sample, error) {
	host, port, err := net.SplitHostPort(addr)
	if err != nil {
		return Sample{}, err
	}
	test := string(cell.Command)
	if cell.Command == Ping {
		test = "ping_mbulk"
	}
	out, err := runPinned(ctx, exec.Command(path, append(extra, "-h", host, "-p", port, "-c", strconv.Itoa(o.Clients),
		"-d", strconv.Itoa(o.ValueSize), "-r", strconv.FormatInt(o.Keys, 10), "-P", strconv.Itoa(cell.Pipeline),
		"-n", strconv.FormatInt(n, 10), "-t", test, "--csv")...), core)
	if err != nil {
		return Sample{}, err
	}
	sample, err := parseRedisBenchmark(csvOf(out))
	if err != nil {
		return sample, err
	}
	sample.Operations, sample.Latency.Count = n, n
	sample.Elapsed = time.Duration(float64(n) / sample.Throughput * float64(time.Second))
	return sample, nil
}

// oneSlotSpan is about how long each run of redis-benchmark takes.
const oneSlotSpan = 2 * time.Second

// oneSlot runs redis-benchmark --cluster for each of its cells, at the level of a new connection. The tool makes up one key tag a
// node, so the load is on as many slots as there are nodes: it shows how far a few partitions get, and not what a cluster costs.
func (l *clusterLoad) oneSlot(ctx context.Context) ([]OneSlotReport, error) {
	var all []OneSlotReport
	for _, c := range l.cells {
		if c.Level != l.o.lastLevel(c.Cell) {
			continue
		}
		n := int64(oneSlotSpan.Seconds()*c.Median.Throughput) + 1
		s, err := l.system.metered(func() (Sample, error) {
			return l.o.redisBenchmark(ctx, l.o.RedisBenchmark, l.system.entry(), c.Cell, n, -1, "--cluster")
		})
		if err != nil {
			return nil, fmt.Errorf("%s: %w", c.Cell, err)
		}
		all = append(all, OneSlotReport{Cell: c.Cell, Sample: s})
	}
	return all, nil
}

// csvOf drops what redis-benchmark says of the cluster before and between its rows.
func csvOf(out []byte) []byte {
	var rows []byte
	for line := range bytes.Lines(out) {
		if bytes.HasPrefix(line, []byte(`"`)) {
			rows = append(rows, line...)
		}
	}
	return rows
}

// runPinned runs cmd to its end and returns what it printed.
func runPinned(ctx context.Context, cmd *exec.Cmd, core int) ([]byte, error) {
	var stdout, stderr bytes.Buffer
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	p, err := proc.StartPinned(cmd, core, "")
	if err != nil {
		return nil, fmt.Errorf("start %s: %w", cmd.Path, err)
	}
	select {
	case <-p.Done():
		if err := p.Wait(); err != nil {
			return nil, fmt.Errorf("%s: %w: %s", filepath.Base(cmd.Path), err, bytes.TrimSpace(stderr.Bytes()))
		}
		return stdout.Bytes(), nil
	case <-ctx.Done():
		p.Kill()
		return nil, ctx.Err()
	}
}

// parseRedisBenchmark reads the last row of redis-benchmark's --csv output:
// "test","rps","avg_latency_ms","min_latency_ms","p50_latency_ms",
// "p95_latency_ms","p99_latency_ms","max_latency_ms". It has no p99.9.
func parseRedisBenchmark(out []byte) (Sample, error) {
	var s Sample
	rows, err := csv.NewReader(bytes.NewReader(out)).ReadAll()
	if err != nil {
		return s, fmt.Errorf("redis-benchmark: %w", err)
	}
	if len(rows) < 2 {
		return s, errors.New("redis-benchmark: no result row")
	}
	got := map[string]float64{}
	for i, name := range rows[0] {
		v, err := strconv.ParseFloat(rows[len(rows)-1][i], 64)
		if err != nil && name != "test" {
			return s, fmt.Errorf("redis-benchmark: column %s: %w", name, err)
		}
		got[name] = v
	}
	ms := func(name string) time.Duration {
		return time.Duration(got[name+"_latency_ms"] * float64(time.Millisecond))
	}
	s.Throughput = got["rps"]
	if s.Throughput <= 0 {
		return s, fmt.Errorf("redis-benchmark: no throughput in columns %v", rows[0])
	}
	s.Latency = load.Latency{Mean: ms("avg"), P50: ms("p50"), P99: ms("p99"), Max: ms("max")}
	return s, nil
}
