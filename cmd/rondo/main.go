// Command rondo runs a Rondo node and the tools around it.
//
//	rondo server        a node
//	rondo dev           a cluster on this machine, to try things
//	rondo status        the health of a cluster
//	rondo admin ...     look at a running node and its ring
//	rondo cert ...      create the certificates and configuration of a secure cluster
//	rondo backup ...    list, verify and prune the backups in a repository
//	rondo check URL     report what would change if a running Redis moved to Rondo
//	rondo import ...    copy a running Redis, or its files, into Rondo
//	rondo compare ...   compare the keys of two servers
//	rondo export FILE   write all data to an RDB file
//	rondo config ...    check, print, import and document settings
//	rondo bench ...     put load on a server
//	rondo version
//
// It parses the command line, handles signals and prints results. Other packages do the work.
//
// The exit status is 0 after a stop that was asked for, 1 after an error, and 130 if a second signal cut the stop short. rondo admin
// advise and ring status --check have further ones.
package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
)

func main() {
	ctx, stop := stopOnSignal(context.Background())
	code := run(ctx, os.Args[1:], process{env: os.Environ(), in: os.Stdin, out: os.Stdout, err: os.Stderr, nodeFile: packageFile})
	stop()
	os.Exit(code)
}

// process is the part of the process that commands may use.
type process struct {
	env []string
	in  io.Reader // nil: no input
	out io.Writer // results
	err io.Writer // logs and errors

	nodeFile string // the configuration file of this machine's node, which need not exist
}

// variable returns the value of an environment variable; empty if it is not set.
func (p process) variable(name string) string {
	for _, pair := range p.env {
		if value, ok := strings.CutPrefix(pair, name+"="); ok {
			return value
		}
	}
	return ""
}

// run executes one command line and returns the exit status.
func run(ctx context.Context, args []string, p process) int {
	root := newRoot(p)
	root.SetArgs(args)
	err := root.ExecuteContext(ctx)
	if err == nil {
		return 0
	}
	if answer := exitStatus(0); errors.As(err, &answer) {
		return int(answer)
	}
	return printError(p.err, err)
}

// printError prints the error that ends the process, and returns the exit status.
func printError(stderr io.Writer, err error) int {
	for line := range strings.SplitSeq(explain(err), "\n") {
		_, _ = fmt.Fprintf(stderr, "rondo: %s\n", line) // stderr is closed: there is nowhere to report it
	}
	if f := (*failure)(nil); errors.As(err, &f) {
		return f.status
	}
	return 1
}

// failure is an error that ends the process with another status than 1.
type failure struct {
	status int
	err    error
}

// Error implements error.
func (f *failure) Error() string { return f.err.Error() }

// Unwrap returns the error.
func (f *failure) Unwrap() error { return f.err }

// errHelp makes a command without a subcommand fail after it has printed its help.
var errHelp = errors.New("a command is missing; see above")
