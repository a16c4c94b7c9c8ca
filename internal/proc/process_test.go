package proc

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// shell starts a script, and waits until it has printed "ready".
func shell(t *testing.T, script string) *Process {
	t.Helper()
	log := filepath.Join(t.TempDir(), "log")
	p, err := Start(exec.Command("sh", "-c", script), Options{Log: log})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(p.Kill)
	if err := p.Await(t.Context(), func() bool { return Tail(log, 1) == "ready" }); err != nil {
		t.Fatal(err)
	}
	return p
}

func TestStop(t *testing.T) {
	p := shell(t, "echo ready >&2; exec sleep 600")
	if err := p.Pause(); err != nil && !errors.Is(err, errors.ErrUnsupported) {
		t.Fatal(err)
	}
	if err := p.Stop(time.Minute); errors.Is(err, ErrKilled) || p.Status() != "signal: terminated" {
		t.Errorf("a paused process: %v, %s", err, p.Status())
	}
	p = shell(t, "trap '' TERM; echo ready; exec sleep 600")
	if err := p.Stop(time.Millisecond); !errors.Is(err, ErrKilled) || !p.Exited() {
		t.Errorf("a process that ignores SIGTERM: %v", err)
	}
}

func TestAwaitSeesTheExit(t *testing.T) {
	p, err := Start(exec.Command("sh", "-c", "exit 3"), Options{})
	if err != nil {
		t.Fatal(err)
	}
	if err := p.Await(t.Context(), func() bool { return false }); err == nil || !strings.HasSuffix(err.Error(), "exit status 3") {
		t.Errorf("got %v", err)
	}
}

func TestTail(t *testing.T) {
	log := filepath.Join(t.TempDir(), "log")
	for _, filler := range []int{0, 100_000} {
		if err := os.WriteFile(log, []byte(strings.Repeat("x\n", filler)+"a\nb\nc\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		if got := Tail(log, 2); got != "b\nc" {
			t.Errorf("after %d lines: %q", filler, got)
		}
	}
}
