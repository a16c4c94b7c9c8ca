// Command rondo-bench puts load on a server, and measures Rondo beside other servers. "make bench" builds and runs it.
//
// It is a program of its own, so that rondo links no benchmark. Its subcommands start the rondo in the same directory, or that of --rondo.
package main

import (
	"context"
	"os"

	"github.com/rondokv/rondo/cmd/rondo/cli"
)

func main() {
	ctx, stop := cli.StopOnSignal(context.Background())
	code := cli.Process{Out: os.Stdout, Err: os.Stderr}.Execute(ctx, newBench(), os.Args[1:])
	stop()
	os.Exit(code)
}
