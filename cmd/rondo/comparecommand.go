package main

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/rondokv/rondo/cmd/rondo/cli"
	"github.com/rondokv/rondo/migrate/compare"
)

func newCompareServers(p cli.Process) *cobra.Command {
	var sourceFlags, targetFlags endpointFlags
	var o compare.Options
	var skip bool
	cmd := &cobra.Command{
		Use:   "compare SOURCE-URL TARGET-URL",
		Short: "Compare the keys and functions of two servers",
		Long: `Compare the keys of all databases, and the function libraries, of two servers. Each may be Redis, Valkey, a Redis Cluster or Rondo.
Nothing is written, and large keys are read by pages. Stop the writes first: a key that is written meanwhile may be reported.

The exit status is 0 if nothing differs, and 1 if something differs or after an error.`,
		Example: "  rondo compare redis://old:6379 redis://rondo:6379",
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) != 2 {
				return errors.New("give two URLs, as in: rondo compare redis://old:6379 redis://rondo:6379")
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			ctx := cmd.Context()
			source, err := sourceFlags.open(ctx, p, args[0])
			if err != nil {
				return err
			}
			defer source.Close()
			target, err := targetFlags.open(ctx, p, args[1])
			if err != nil {
				return err
			}
			defer target.Close()
			line := cli.NewProgressLine(p.Err)
			line.Say(fmt.Sprintf("Source: %s\nTarget: %s", source, target))
			o.Progress = func(done, total int64) { line.Show("comparing", cli.Percent(done, total)) }
			if skip {
				o.Skip = printSkipped(line)
			}
			report, err := compare.Run(ctx, source, target, o)
			line.End()
			if err != nil {
				return fmt.Errorf("the comparison stopped after %d keys: %w", report.Keys, err)
			}
			if err := report.Write(p.Out); err != nil || !report.Differs() {
				return err
			}
			return cli.ExitStatus(1)
		},
	}
	sourceFlags.bind(cmd, "", "source")
	targetFlags.bind(cmd, "to", "target")
	bindSelection(cmd, &o.Selection)
	cmd.Flags().BoolVar(&o.Merged, "merge", false, "ignore the keys and function libraries that only the target has")
	cmd.Flags().BoolVar(&skip, "skip-unsupported", false, "list the missing keys whose types the target lacks, and do not count them as differences")
	cmd.Flags().BoolVar(&o.Strict, "strict", false, "also compare the state of consumer groups that a snapshot holds and replication does not carry")
	return cmd
}
