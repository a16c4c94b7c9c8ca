package main

import (
	"context"
	"os"
	"os/signal"
	"syscall"

	"github.com/spf13/cobra"
)

// onHangup calls fn for every SIGHUP until stop is called, which waits for the last call.
func onHangup(fn func()) (stop func()) {
	hangups := make(chan os.Signal, 1)
	signal.Notify(hangups, syscall.SIGHUP)
	done, ended := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(ended)
		for {
			select {
			case <-hangups:
				fn()
			case <-done:
				return
			}
		}
	}()
	return func() {
		signal.Stop(hangups)
		close(done)
		<-ended
	}
}

// outliveReaders keeps the process running when the reader of its output or log has ended. Such writes then fail, without further
// effect.
func outliveReaders() { signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE) }

// endWithTerminal makes a long-running command stop in order when its terminal closes, or when the reader of its output ends.
func endWithTerminal(cmd *cobra.Command) *cobra.Command {
	run := cmd.RunE
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		outliveReaders()
		if !signal.Ignored(syscall.SIGHUP) { // nohup ignores it
			ctx, cancel := context.WithCancel(cmd.Context())
			defer cancel()
			defer onHangup(cancel)()
			cmd.SetContext(ctx)
		}
		return run(cmd, args)
	}
	return cmd
}
