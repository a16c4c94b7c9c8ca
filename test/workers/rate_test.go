//go:build blackbox

package workers

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/rondokv/rondo/test/harness"
)

// TestBullMQRate measures in pairs, so that both queues meet the same machine. It asserts no figure.
func TestBullMQRate(t *testing.T) {
	if testing.Short() {
		t.Skip("make bench-bullmq runs it")
	}
	dir := install(t, "")
	// Each client is a producer and a worker, with connections of their own. A client pipelines the scripts of its concurrent jobs.
	t.Run("pipelined", func(t *testing.T) { compareRates(t, dir, 1, 32) })
	t.Run("connections", func(t *testing.T) { compareRates(t, dir, 32, 1) })
}

func compareRates(t *testing.T, dir string, clients, concurrency int) {
	jobs, ring := harness.Number(t, "BULLMQ_JOBS", 2000, 0), harness.StartRing(t, 3, harness.Options{})
	cpu := func() (sum time.Duration) {
		for _, n := range ring.Nodes {
			sum += n.CPU()
		}
		return sum
	}
	// measure returns jobs a second, and microseconds of all nodes' CPU for a job.
	measure := func(queue string) (rate, cost float64) {
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
		defer cancel()
		cmd := exec.CommandContext(ctx, "node", "bullmq_rate.js", "redis://"+ring.Nodes[0].Forward, queue,
			strconv.Itoa(jobs), strconv.Itoa(clients), strconv.Itoa(concurrency))
		cmd.Dir, cmd.Stderr = dir, t.Output()
		out, err := cmd.StdoutPipe()
		if err == nil {
			err = cmd.Start()
		}
		if err != nil {
			t.Fatal(err)
		}
		var ready string
		var seconds float64
		_, notReady := fmt.Fscanln(out, &ready)
		before := cpu() // connecting is no part of a job
		_, notDone := fmt.Fscanln(out, &seconds)
		if err := errors.Join(notReady, notDone, cmd.Wait()); err != nil {
			t.Fatalf("queue %s: %v", queue, err)
		}
		return float64(jobs) / seconds, float64((cpu() - before).Microseconds()) / float64(jobs)
	}

	const row = "%-6v  %11.0f %11.0f %6.2f  %11.0f %11.0f %6.2f"
	t.Logf("%-6s  %11s %11s %6s  %11s %11s %6s", "round", "jobs/s", "with a tag", "ratio", "CPU µs/job", "with a tag", "ratio")
	var columns [6][]float64
	for round := range harness.Number(t, "ROUNDS", 5, 0) {
		names := [2]string{fmt.Sprintf("plain%d", round), fmt.Sprintf("{tagged%d}", round)}
		var rate, cost [2]float64
		for _, i := range []int{round % 2, 1 - round%2} {
			rate[i], cost[i] = measure(names[i])
		}
		cells := []any{round + 1}
		for i, figure := range []float64{rate[0], rate[1], rate[0] / rate[1], cost[0], cost[1], cost[0] / cost[1]} {
			columns[i], cells = append(columns[i], figure), append(cells, figure)
		}
		t.Logf(row, cells...)
	}
	cells := []any{"median"}
	for _, column := range columns {
		slices.Sort(column)
		cells = append(cells, column[len(column)/2])
	}
	t.Logf(row, cells...)
}
