package main

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/rondokv/rondo/bench"
	"github.com/rondokv/rondo/bench/benchreport"
	"github.com/rondokv/rondo/conf"
)

// usersBench is the command line of rondo-bench users.
type usersBench struct {
	o    bench.UsersOptions
	json string
	page benchPage
}

func newBenchUsers() *cobra.Command {
	b := &usersBench{o: bench.DefaultUsersOptions()}
	cmd := &cobra.Command{
		Use:   "users",
		Short: "Measure a light user's latency beside another user's batch job",
		Long: `Start three nodes. One user sends 500 GETEX a second to all forwarding ports,
while another user runs "redis-benchmark -c 50 -P 100 -t set" at the first node.
Print the first user's latency from each command's scheduled start, and the
second user's throughput.

The batch job writes one key, and then random keys. Each job runs with default
settings, and with the rule rate= for its user. The rondo of --against runs only
with default settings.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return b.run(cmd) },
	}
	f, o := cmd.Flags(), &b.o
	f.SortFlags = false
	f.StringVar(&o.Rondo, "rondo", "", "rondo to measure (default the rondo beside this program)")
	f.StringVar(&o.Against, "against", "", "another rondo to compare with, such as one of an earlier commit")
	f.StringVar(&o.RedisBenchmark, "redis-benchmark", o.RedisBenchmark, "redis-benchmark that runs the batch job")
	f.IntVar(&o.Rate, "rate", o.Rate, "commands a second of the batch user, in the steps that limit it")
	f.IntVar(&o.Rounds, "rounds", o.Rounds, "how often each step runs; medians are printed")
	conf.DurationVar(f, &o.Duration, "duration", o.Duration, "length of a step")
	f.StringVar(&o.TempDir, "temp-dir", "", "directory for the servers' data")
	f.StringVar(&b.json, "json", "", "file to write all samples to")
	b.page.addFlags(cmd)
	return cmd
}

func (b *usersBench) run(cmd *cobra.Command) (err error) {
	o := b.o
	o.Progress = cmd.ErrOrStderr()
	o.Rondo, err = programPath(o.Rondo)
	if err != nil {
		return err
	}
	page, err := b.page.forTable(cmd, benchreport.UsersName, true)
	if err != nil {
		return err
	}
	r, err := bench.MeasureUsers(cmd.Context(), o)
	if err != nil {
		return err
	}
	block := benchreport.UsersBlock(r, page.commit)
	_, err = fmt.Fprintf(cmd.OutOrStdout(), "\n%s", block.Text)
	return errors.Join(err, bench.WriteJSON(b.json, r), page.writeBlock(block))
}
