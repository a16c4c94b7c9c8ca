package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"testing"

	"github.com/rondokv/rondo/bench/disk"
	"github.com/rondokv/rondo/cmd/rondo/cli"
	"github.com/rondokv/rondo/internal/machine"
	"github.com/rondokv/rondo/test/testenv"
)

// diskArgs measure the rondo that TestMain has built. The test fails if data is left behind.
func diskArgs(t *testing.T, args ...string) []string {
	t.Helper()
	if runtime.GOOS != "linux" {
		t.Skip("measuring needs Linux")
	}
	temp := t.TempDir()
	t.Cleanup(func() {
		if left, _ := os.ReadDir(temp); len(left) != 0 {
			t.Errorf("%v left behind", left)
		}
	})
	return append([]string{
		"disk", "--servers", "rondo", "--keys", "500", "--gets", "100", "--sets", "100", "--clients", "4", "--rounds", "2",
		"--idle", "1ms", "--idle-limit", "2ms", "--temp-dir", temp, "--rondo", os.Getenv("RONDO_BIN"),
	}, args...)
}

func TestBenchDisk(t *testing.T) {
	dir := t.TempDir()
	page, samples := filepath.Join(dir, "page.md"), filepath.Join(dir, "samples.json")
	const pageText = "<!-- begin disk cold -->\ncomplete figures\n<!-- end disk cold -->\n"
	if err := os.WriteFile(page, []byte(pageText), 0o644); err != nil {
		t.Fatal(err)
	}
	args := diskArgs(t, "--run", "cold", "--only", "get/16", "--json", samples, "--profile", dir, "--page", page)
	code, out, errs := command(t, args...)
	if code != 0 || !strings.Contains(out, "| GET P=16 | 200 |") {
		t.Fatalf("exit status %d: %s%s", code, out, errs)
	}
	var reports []disk.Report
	text, err := os.ReadFile(samples)
	if err == nil {
		err = json.Unmarshal(text, &reports)
	}
	if err != nil || len(reports) != 1 || len(reports[0].Results) != 2 {
		t.Fatalf("%v: %s", err, text)
	}
	for _, r := range reports[0].Results {
		if len(r.Samples[0]) != 2 {
			t.Errorf("%s: %d rounds", r.Command, len(r.Samples[0]))
		}
		for _, s := range r.Samples[0] {
			if s.Latency.Count != r.Operations || s.CPU <= s.Deferred || s.RSS == 0 || s.PeakRSS == 0 || s.Disk == 0 {
				t.Errorf("%s: %+v", r.Command, s)
			}
		}
	}
	if profile, err := os.ReadFile(filepath.Join(dir, "cold-uniform-get-16.pprof")); err != nil || len(profile) == 0 {
		t.Errorf("a profile of %d bytes: %v", len(profile), err)
	}
	if got, err := os.ReadFile(page); err != nil || string(got) != pageText {
		t.Errorf("a partial measurement changed the page to %q: %v", got, err)
	}
}

func TestBenchInACgroup(t *testing.T) {
	cache := []string{
		"cache", "--run", "small", "--systems", "rondo", "--keys", "100", "--requests", "100", "--duration", "1ms", "--temp-dir", t.TempDir(),
	}
	for _, args := range [][]string{cache, diskArgs(t, "--only", "load", "--rounds", "1")} {
		// The wrapper records the server's cgroups and arguments.
		wrapper := filepath.Join(t.TempDir(), "rondo")
		script := fmt.Sprintf("#!/bin/sh\necho $(cat /proc/self/cgroup) \"$@\" >\"$0.seen\"\nexec %q \"$@\"\n", os.Getenv("RONDO_BIN"))
		if err := os.WriteFile(wrapper, []byte(script), 0o755); err != nil {
			t.Fatal(err)
		}
		code, out, errs := command(t, append(args, "--cgroup", "--memory", "1gb", "--rondo", wrapper)...)
		if err := machine.CheckMemoryCgroup(); err != nil {
			testenv.SkipPart(t, args[0]+" in a cgroup", err.Error())
			if code != 1 || !strings.Contains(errs, "needs Linux, root") {
				t.Errorf("%s without cgroups: exit status %d: %s%s", args[0], code, out, errs)
			}
			continue
		}
		if code != 0 || !strings.Contains(out, "the page cache") {
			t.Fatalf("%s: exit status %d: %s%s", args[0], code, out, errs)
		}
		seen, err := os.ReadFile(wrapper + ".seen")
		if err != nil || !regexp.MustCompile(`/rondo-\d+ .*--memory.limit.805306368`).Match(seen) {
			t.Errorf("%s: want a cgroup and a memory.limit of 768mb, got %q, %v", args[0], seen, err)
		}
	}
}

// cancelOnWrite stands for a Ctrl-C after the first line of progress.
type cancelOnWrite context.CancelFunc

func (c cancelOnWrite) Write(b []byte) (int, error) {
	c()
	return len(b), nil
}

func TestBenchDiskCleansUpWhenInterrupted(t *testing.T) {
	args := diskArgs(t)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	p := cli.Process{Out: io.Discard, Err: cancelOnWrite(cancel)}
	if code := p.Execute(ctx, newBench(), args); code != 1 {
		t.Errorf("exit status %d", code)
	}
}
