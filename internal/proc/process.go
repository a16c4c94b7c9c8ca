package proc

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"time"
)

// Options say how to start a process.
type Options struct {
	// Log is a file to append the output to. It gets each of stdout and stderr that the command does not redirect itself.
	Log string
	// OwnGroup puts the process into its own process group, so that Ctrl-C at a terminal reaches only the parent.
	OwnGroup bool
	// OnParentDeath is the signal that Linux sends to the process when the thread that started it ends. The default is SIGKILL.
	OnParentDeath syscall.Signal
}

// Process is a child process. Its methods may be called concurrently.
type Process struct {
	cmd  *exec.Cmd
	done chan struct{}
	err  error // set before done is closed
}

// Start starts cmd. The caller must not call cmd.Wait.
func Start(cmd *exec.Cmd, o Options) (*Process, error) {
	if o.Log != "" {
		log, err := os.OpenFile(o.Log, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
		if err != nil {
			return nil, err
		}
		defer func() { _ = log.Close() }() // the child has its own descriptor
		if cmd.Stdout == nil {
			cmd.Stdout = log
		}
		if cmd.Stderr == nil {
			cmd.Stderr = log
		}
	}
	cmd.SysProcAttr = attributes(o)
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	p := &Process{cmd: cmd, done: make(chan struct{})}
	go func() {
		p.err = cmd.Wait()
		close(p.done)
	}()
	return p, nil
}

// PID returns the process id.
func (p *Process) PID() int { return p.cmd.Process.Pid }

// Done is closed when the process has exited.
func (p *Process) Done() <-chan struct{} { return p.done }

// Exited reports whether the process has exited.
func (p *Process) Exited() bool {
	select {
	case <-p.done:
		return true
	default:
		return false
	}
}

// Wait waits for the exit, and returns nil if its status was 0.
func (p *Process) Wait() error {
	<-p.done
	return p.err
}

// Status waits for the exit and describes it, such as "exit status 0" or "signal: killed".
func (p *Process) Status() string {
	<-p.done
	return p.cmd.ProcessState.String()
}

// Signal sends a signal to the process.
func (p *Process) Signal(s os.Signal) error { return p.cmd.Process.Signal(s) }

// Kill sends SIGKILL and waits for the exit.
func (p *Process) Kill() {
	_ = p.cmd.Process.Kill() // fails only if the process has exited
	<-p.done
}

// ErrKilled means that Stop had to kill the process.
var ErrKilled = errors.New("the process did not stop after SIGTERM and was killed")

// Stop sends SIGTERM and returns the result of Wait. After timeout it kills the process and returns ErrKilled.
func (p *Process) Stop(timeout time.Duration) error {
	_ = p.Signal(syscall.SIGTERM) // fails only if the process has exited
	_ = p.Resume()                // a paused process does not handle signals
	select {
	case <-p.done:
		return p.err
	case <-time.After(timeout):
		p.Kill()
		return fmt.Errorf("%w (timeout %v)", ErrKilled, timeout)
	}
}

const pollInterval = 5 * time.Millisecond

// Await polls ready until it returns true. It returns an error if the process exits or ctx ends first.
func (p *Process) Await(ctx context.Context, ready func() bool) error {
	for !ready() {
		select {
		case <-p.done:
			return fmt.Errorf("ended before it was ready: %s", p.Status())
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(pollInterval):
		}
	}
	return nil
}

// Tail returns the last lines of a log for an error message, or the reason why the log cannot be read.
func Tail(log string, lines int) string {
	const maxBytes = 64 << 10
	f, err := os.Open(log)
	if err != nil {
		return err.Error()
	}
	defer func() { _ = f.Close() }()     // it was only read
	_, _ = f.Seek(-maxBytes, io.SeekEnd) // fails for a shorter file, which is read from its start
	b, err := io.ReadAll(f)
	if err != nil {
		return err.Error()
	}
	all := strings.Split(strings.TrimSpace(string(b)), "\n")
	return strings.Join(all[max(0, len(all)-lines):], "\n")
}
