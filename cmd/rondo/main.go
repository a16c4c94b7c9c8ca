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
//	rondo version
//
// Under the name redis-server or valkey-server, it takes the arguments of that program, and runs a node.
//
// It parses the command line, handles signals and prints results. Other packages do the work.
//
// The exit status is 0 after a stop that was asked for, 1 after an error, and 130 if a second signal cut the stop short. rondo admin
// advise and ring status --check have further ones.
package main

import (
	"context"
	"os"
	"path/filepath"

	"github.com/rondokv/rondo/cmd/rondo/cli"
	"github.com/rondokv/rondo/cmd/rondo/dropin"
)

func main() {
	ctx, stop := cli.StopOnSignal(context.Background())
	code := runAs(ctx, os.Args, cli.Process{Env: os.Environ(), In: os.Stdin, Out: os.Stdout, Err: os.Stderr, NodeFile: cli.PackageFile})
	stop()
	os.Exit(code)
}

// runAs chooses the program by the name in argv[0].
func runAs(ctx context.Context, argv []string, p cli.Process) int {
	image := dropin.FindImage()
	if name := filepath.Base(argv[0]); name == "redis-server" || name == "valkey-server" {
		return runRedisServer(ctx, argv[1:], image, p)
	}
	if err := image.LeaveRoot(p.Variable("RONDO_DIR")); err != nil {
		return cli.PrintError(p.Err, "rondo", err)
	}
	return run(ctx, argv[1:], p)
}

// run executes one command line and returns the exit status.
func run(ctx context.Context, args []string, p cli.Process) int {
	return p.Execute(ctx, newRoot(p), args)
}
