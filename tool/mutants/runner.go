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
	root  string        // of the module
	limit time.Duration // for one process
}

// simViolation is the line in which the simulator names a violated invariant.
var simViolation = regexp.MustCompile(`(?m)^seed \d+: ([^:\n]+):`)

// errSkipped means that the plan of a seed lacks the word of the flag -plan.
var errSkipped = errors.New("the simulator skipped the seed")

// seed returns the invariant that a seed violates, or "" if the seed is clean.
func (r *runner) seed(ctx context.Context, v version, flags []string, seed uint64) (string, error) {
	args := []string{v.program, "-seed", strconv.FormatUint(seed, 10), "-seeds", "1", "-shrink=false"}
	out, status, err := r.execute(ctx, v, ".", append(args, flags...))
	if err != nil {
		return "", fmt.Errorf("seed %d: %w", seed, err)
	}
	if status == 0 && bytes.Contains(append([]byte("\n"), out...), []byte("\n0 seeds from ")) {
		return "", errSkipped
	}
	if status == 0 {
		return "", nil
	}
	match := simViolation.FindSubmatch(out)
	if status != 1 || match == nil {
		return "", fmt.Errorf("seed %d: exit status %d without a violation: %s", seed, status, clip(string(out)))
	}
	return string(match[1]), nil
}

// story reports whether a story passes. It is an error if the test neither passes nor fails.
func (r *runner) story(ctx context.Context, v version, s *story) (bool, error) {
	pattern := "^" + strings.ReplaceAll(regexp.QuoteMeta(s.test), "/", "$/^") + "$"
	out, status, err := r.execute(ctx, v, s.pkg, []string{v.program, "-test.v", "-test.run", pattern})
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

// clip returns the beginning of a command's output as one line.
func clip(text string) string {
	const most = 600
	text = strings.Join(strings.Fields(text), " ")
	if len(text) > most {
		text = text[:most] + " ..."
	}
	return text
}
