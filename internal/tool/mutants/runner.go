package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// runner runs single seeds and stories, each in a process of its own.
type runner struct {
	root    string        // of the module
	limit   time.Duration // for one process
	journal *journal
}

// simViolation is the line in which the simulator names a violated invariant.
var simViolation = regexp.MustCompile(`(?m)^seed \d+: ([^:\n]+):`)

// seed returns the invariant that a seed violates, or "" if the seed is clean.
func (r *runner) seed(ctx context.Context, v version, flags []string, seed uint64) (string, error) {
	key := fmt.Sprintf("%s %s %s %d", v.simulator.hash, v.active, flags, seed)
	invariant, known := r.journal.get(key)
	if known {
		return invariant, nil
	}
	args := []string{v.simulator.path, "-seed", strconv.FormatUint(seed, 10), "-seeds", "1", "-shrink=false"}
	out, status, err := r.execute(ctx, v, ".", append(args, flags...))
	if err != nil {
		return "", fmt.Errorf("seed %d: %w", seed, err)
	}
	if status != 0 {
		match := simViolation.FindSubmatch(out)
		if status != 1 || match == nil {
			return "", fmt.Errorf("seed %d: exit status %d without a violation: %s", seed, status, clip(string(out)))
		}
		invariant = string(match[1])
	}
	return invariant, r.journal.put(key, invariant)
}

// story reports whether a story passes. It is an error if the test neither passes nor fails.
func (r *runner) story(ctx context.Context, v version, s *story) (bool, error) {
	pattern := "^" + strings.ReplaceAll(regexp.QuoteMeta(s.test), "/", "$/^") + "$"
	out, status, err := r.execute(ctx, v, s.pkg, []string{v.story.path, "-test.v", "-test.run", pattern})
	switch {
	case err != nil:
		return false, fmt.Errorf("story %s: %w", s, err)
	case status == 0 && bytes.Contains(out, []byte("--- PASS: "+s.test+" (")):
		return true, nil
	case status != 0 && bytes.Contains(out, []byte("--- FAIL: "+s.test+" (")):
		return false, nil
	}
	return false, fmt.Errorf("story %s is missing, skipped or unfinished: %s", s, clip(string(out)))
}

// execute runs a command line in a directory of the module, and returns its output and exit status.
func (r *runner) execute(ctx context.Context, v version, dir string, args []string) ([]byte, int, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, r.limit, fmt.Errorf("not finished within -limit %v", r.limit))
	defer cancel()
	cmd := exec.CommandContext(ctx, args[0], args[1:]...)
	cmd.Dir = filepath.Join(r.root, dir)
	// The other cores have mutants of their own. Heaps are small, so a lazy collector is cheap.
	cmd.Env = append(os.Environ(), activeVariable+"="+v.active, "GOMAXPROCS=1", "GOGC=400")
	out, err := cmd.CombinedOutput()
	var exit *exec.ExitError
	switch {
	case ctx.Err() != nil:
		return nil, 0, context.Cause(ctx)
	case errors.As(err, &exit):
		return out, exit.ExitCode(), nil
	}
	return out, 0, err
}
