package main

import (
	"bytes"
	"os/exec"
	"strings"
	"testing"

	"github.com/rondokv/rondo/test/sim"
	"github.com/rondokv/rondo/test/testenv"
)

func TestRun(t *testing.T) {
	o, err := parse(strings.Fields("-seeds 6 -seed 10 -ops 100 -workers 2"))
	if err != nil {
		t.Fatal(err)
	}
	var out bytes.Buffer
	if status := run(o, &out); status != 0 {
		t.Fatalf("status %d: %s", status, out.String())
	}
	for _, want := range []string{"6 runs", "6 seeds from 10 on, 0 failed", "checks", "faults", "APPEND"} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("no %q in:\n%s", want, out.String())
		}
	}
}

func TestPlanSkipsSeeds(t *testing.T) {
	for word, want := range map[string]string{"calm": "2 seeds from", "chaos": "0 seeds from"} {
		o, err := parse(strings.Fields("-seeds 2 -ops 10 -profile calm -plan " + word))
		if err != nil {
			t.Fatal(err)
		}
		var out bytes.Buffer
		status := run(o, &out)
		if status != 0 || !strings.Contains(out.String(), want) {
			t.Errorf("-plan %s: status %d: %s", word, status, &out)
		}
	}
}

// TestPrintFailure: whoever looks for the seed that caught a mistake finds it.
func TestPrintFailure(t *testing.T) {
	o, err := parse(strings.Fields("-seeds 100 -seed 40 -shrink=false"))
	if err != nil {
		t.Fatal(err)
	}
	r := sim.Result{Seed: 44, Violation: &sim.Violation{Invariant: "I9 fresh", Detail: "old"}}
	var out bytes.Buffer
	if status := (&tally{failed: []sim.Result{{Seed: 70, Violation: r.Violation}, r}}).print(o, &out, 0); status != 1 {
		t.Errorf("status %d", status)
	}
	for _, want := range []string{"FAILED seed 44: I9 fresh: old", "seeds needed: 5", "-seed 44", "2 failed"} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("no %q in:\n%s", want, out.String())
		}
	}
}

func TestSearchTakesFreshSeeds(t *testing.T) {
	first := func(args string) uint64 {
		o, err := parse(strings.Fields(args))
		if err != nil {
			t.Fatal(err)
		}
		return o.first
	}
	if a, b, given := first("-for 1m"), first("-for 1m"), first("-for 1m -seed 1"); a == b || given != 1 {
		t.Errorf("searches begin at %d and %d, and at %d with -seed 1", a, b, given)
	}
}

func TestProgress(t *testing.T) {
	var out bytes.Buffer
	var all tally
	o := options{first: 7, progress: &out}
	all.add(&sim.Result{Seed: 7, Violation: &sim.Violation{Invariant: "I9 fresh"}}, o, 0)
	all.add(&sim.Result{Seed: 8}, o, progressEvery)
	all.add(&sim.Result{Seed: 9}, o, progressEvery+1)
	if want := "sim: seed 7 fails: I9 fresh\nsim: 2 seeds from 7 on, 1 failed, 15 s\n"; out.String() != want {
		t.Errorf("got %q, want %q", &out, want)
	}
}

func TestParse(t *testing.T) {
	for _, bad := range []string{"-profile wild", "-without flood", "-seeds x", "seven"} {
		if _, err := parse(strings.Fields(bad)); err == nil {
			t.Errorf("%q was taken", bad)
		}
	}
	o, err := parse(strings.Fields("-profile chaos -without crash,skew"))
	if err != nil || o.config.String() != " -profile chaos -without crash,skew" {
		t.Errorf("%q, %v", o.config, err)
	}
}

// TestTraceUnderRace builds the command with and without the race detector and compares the bytes of a seed's trace.
func TestTraceUnderRace(t *testing.T) {
	if testing.Short() {
		t.Skip("builds the command twice")
	}
	var traces [2][]byte
	for i, flags := range [][]string{nil, {"-race"}} {
		binary := t.TempDir() + "/sim"
		build := exec.Command("go", append(append([]string{"build"}, flags...), "-o", binary, ".")...)
		if out, err := build.CombinedOutput(); err != nil {
			if i == 1 && bytes.Contains(out, []byte("-race")) {
				testenv.Missing(t, "the race detector: "+string(out))
			}
			t.Fatalf("%v: %s", err, out)
		}
		out, err := exec.Command(binary, strings.Fields("-seeds 2 -seed 3 -ops 200 -trace")...).Output()
		if err != nil {
			t.Fatal(err)
		}
		// The last line has the real time.
		traces[i] = out[:bytes.LastIndexByte(bytes.TrimSpace(out), '\n')]
	}
	if len(traces[0]) < 100_000 || !bytes.Equal(traces[0], traces[1]) {
		t.Errorf("traces of %d and %d bytes differ", len(traces[0]), len(traces[1]))
	}
}
