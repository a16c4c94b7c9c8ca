package harness

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"time"

	"github.com/rondokv/rondo/internal/proc"
)

const (
	readyWithin = 60 * time.Second
	stopWithin  = 60 * time.Second
)

// cleanEnvironment is the environment of this process without settings of a
// node, which would be taken for those of the node under test.
// RONDO_CORES stays, so that any test can run with the sizes of a large machine.
func cleanEnvironment() []string {
	return slices.DeleteFunc(os.Environ(), func(kv string) bool {
		return strings.HasPrefix(kv, "RONDO_") && !strings.HasPrefix(kv, "RONDO_CORES=")
	})
}

// startProcess starts a server. It appends the command line and the server's output to the file logPath.
func startProcess(logPath string, env []string, argv ...string) (*proc.Process, error) {
	log, err := os.OpenFile(logPath, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		return nil, err
	}
	_, err = fmt.Fprintf(log, "\n--- %s\n", strings.Join(argv, " "))
	if err := errors.Join(err, log.Close()); err != nil {
		return nil, err
	}
	cmd := exec.Command(argv[0], argv[1:]...)
	cmd.Env = append(cleanEnvironment(), env...)
	return proc.Start(cmd, proc.Options{Log: logPath})
}

// await polls ready until it returns true, the process exits, or time is up.
func await(p *proc.Process, what string, ready func() bool) error {
	ctx, cancel := context.WithTimeout(context.Background(), readyWithin)
	defer cancel()
	err := p.Await(ctx, ready)
	if errors.Is(err, context.DeadlineExceeded) {
		return fmt.Errorf("no %s within %v", what, readyWithin)
	}
	return err
}

// logTail is the end of a server's output, for a failed test.
func logTail(path string) string { return proc.Tail(path, 40) }
