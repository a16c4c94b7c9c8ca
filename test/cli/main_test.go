//go:build blackbox

package cli

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rondokv/rondo/test/harness"
)

// patience limits every wait for a process. Only a failing test reaches it.
const patience = time.Minute

func TestMain(m *testing.M) { os.Exit(harness.Main(m)) }

// rondo returns the path of the binary under test.
func rondo() string { return os.Getenv("RONDO_BIN") }

// command runs rondo to its end. The only RONDO_ variables that it sees are those in env. Any goroutine may call it.
func command(t *testing.T, env []string, args ...string) (code int, out, errs string) {
	return runProgram(t, rondo(), env, args...)
}

func runProgram(t *testing.T, program string, env []string, args ...string) (code int, out, errs string) {
	ctx, cancel := context.WithTimeout(t.Context(), 10*patience) // rondo-bench may have to compile pprof
	defer cancel()
	var stdout, stderr bytes.Buffer
	cmd := exec.CommandContext(ctx, program, args...)
	inherited := slices.DeleteFunc(os.Environ(), func(pair string) bool { return strings.HasPrefix(pair, "RONDO_") })
	cmd.Env = slices.Concat(inherited, env)
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	err := cmd.Run()
	code = cmd.ProcessState.ExitCode()
	if code < 0 { // it did not start, or was killed
		fmt.Fprintln(&stderr, err)
	}
	return code, stdout.String(), stderr.String()
}
