package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"strings"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/rondokv/rondo/engine"
)

// Process is the part of the process that commands may use.
type Process struct {
	Env []string
	In  io.Reader // nil: no input
	Out io.Writer // results
	Err io.Writer // logs and errors

	NodeFile string // the configuration file of this machine's node, which need not exist
}

// Variable returns the value of an environment variable; empty if it is not set.
func (p Process) Variable(name string) string {
	for _, pair := range p.Env {
		if value, ok := strings.CutPrefix(pair, name+"="); ok {
			return value
		}
	}
	return ""
}

// Execute runs one command line of a program, and returns the exit status.
func (p Process) Execute(ctx context.Context, root *cobra.Command, args []string) int {
	root.SetOut(p.Out)
	root.SetErr(p.Err)
	root.SetArgs(args)
	err := root.ExecuteContext(ctx)
	if err == nil {
		return 0
	}
	if answer := ExitStatus(0); errors.As(err, &answer) {
		return int(answer)
	}
	return PrintError(p.Err, root.Name(), err)
}

// PrintError prints the error that ends the process, and returns the exit status.
func PrintError(stderr io.Writer, program string, err error) int {
	for line := range strings.SplitSeq(explain(err), "\n") {
		_, _ = fmt.Fprintf(stderr, "%s: %s\n", program, line) // stderr is closed: there is nowhere to report it
	}
	if f := (*Failure)(nil); errors.As(err, &f) {
		return f.Status
	}
	return 1
}

// Failure is an error that ends the process with another status than 1.
type Failure struct {
	Status int
	Err    error
}

// Error implements error.
func (f *Failure) Error() string { return f.Err.Error() }

// Unwrap returns the error.
func (f *Failure) Unwrap() error { return f.Err }

// ExitStatus ends the process with a status, and prints nothing more.
type ExitStatus int

// Error implements error.
func (e ExitStatus) Error() string { return fmt.Sprintf("exit status %d", int(e)) }

// explain returns the text that an operator sees of an error that ends the process. Most errors need no change.
func explain(err error) string {
	if known := explainStore(err); known != "" {
		return known
	}
	if errors.Is(err, os.ErrPermission) {
		return err.Error() + " (is the directory or file of another user?)"
	}
	return err.Error()
}

// explainStore removes the package's name from an error of the store: the rest is written for operators.
func explainStore(err error) string {
	for _, known := range []error{engine.ErrLocked, engine.ErrForeign, engine.ErrTruncatedLog, engine.ErrCorrupt, engine.ErrNewerFormat} {
		if errors.Is(err, known) {
			return strings.TrimPrefix(err.Error(), "engine: ")
		}
	}
	return ""
}

// ExitInterrupted is the exit status that shells report for a command that was ended by SIGINT.
const ExitInterrupted = 130

// StopOnSignal returns a context that the first SIGINT or SIGTERM ends. The second one ends the process at once. That loses no
// acknowledged write, since the kernel already has it.
func StopOnSignal(parent context.Context) (ctx context.Context, stop func()) {
	ctx, cancel := context.WithCancel(parent)
	signals := make(chan os.Signal, 2)
	signal.Notify(signals, syscall.SIGINT, syscall.SIGTERM)
	done := make(chan struct{})
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		select {
		case <-signals:
		case <-done:
			return
		}
		cancel()
		select {
		case <-signals:
			os.Exit(ExitInterrupted)
		case <-done:
		}
	}()
	return ctx, func() {
		signal.Stop(signals)
		close(done)
		<-ended
		cancel()
	}
}
