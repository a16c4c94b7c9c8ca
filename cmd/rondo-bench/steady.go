package main

import (
	"cmp"
	"errors"
	"fmt"
	"os"

	"github.com/spf13/cobra"

	"github.com/rondokv/rondo/bench"
	"github.com/rondokv/rondo/bench/benchreport"
	"github.com/rondokv/rondo/bench/load"
	"github.com/rondokv/rondo/conf"
)

// steadyBench is the command line of rondo-bench steady.
type steadyBench struct {
	o    bench.SteadyOptions
	runs []string
	json string
	page benchPage
}

func newBenchSteady() *cobra.Command {
	b := &steadyBench{o: bench.DefaultSteadyOptions()}
	cmd := &cobra.Command{
		Use:   "steady",
		Short: "Measure the p99 at fixed rates, with data larger than memory",
		Long: `Load more data than fits in memory, and send GET and SET at fixed rates. Print
the latency from each command's scheduled start, and the CPU time and disk bytes
for each command. --page also draws the p99 against the rate.

Each server's memory limit includes the page cache, as in a container. That
needs Linux, root and memory cgroups. To run without Kvrocks, pass --kvrocks=.

--run selects the servers, the data, and the defaults of --memory and --rates:
  RUN    SERVERS          DATA    VALUES  MEMORY  RATES            LAST STEP
  node   1 node, Kvrocks  3 GB    1 KB    512mb   2500,5000,10000
  cloud  1 node, Kvrocks  2.4 GB  300 B   256mb   2500,5000,10000  only SET
  large  3 nodes          1.2 GB  8 KB    320mb   500,1000,2000    only SET
  join   3 nodes          1 GB    1 KB    320mb   500,1000,2000    a node joins

The run cloud also limits the disk to 3,000 operations and 125 MB a second.
Error replies are counted. A wrong or missing value ends the run with status 1.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return b.run(cmd) },
	}
	f, o := cmd.Flags(), &b.o
	f.SortFlags = false
	f.StringSliceVar(&b.runs, "run", []string{string(bench.SteadyNode), string(bench.SteadyLarge), string(bench.SteadyJoin)}, "measurements: node, cloud, large, join")
	f.IntSliceVar(&o.Rates, "rates", nil, "commands a second, for all nodes together; each rate has a zipfian and a uniform step")
	conf.DurationVar(f, &o.Duration, "duration", o.Duration, "length of a step")
	f.Float64Var(&o.Scale, "scale", o.Scale, "factor for the number of keys; it does not change --memory")
	f.Var((*sizeFlag)(&o.Memory), "memory", "memory of each server, including the page cache")
	conf.DurationVar(f, &o.IdleLimit, "idle-limit", o.IdleLimit, "longest wait for the compactions after the load")
	f.StringVar(&o.Rondo, "rondo", "", "rondo to measure (default the rondo beside this program)")
	f.StringVar(&o.Against, "against", "", "another rondo to compare with, such as one of an earlier commit")
	f.StringArrayVar(&o.RondoArgs, "rondo-arg", nil, "further argument of every node; may be given again")
	f.StringVar(&o.Kvrocks, "kvrocks", "", "kvrocks to compare with; empty for none (default $KVROCKS, or kvrocks on PATH)")
	f.StringVar(&o.TempDir, "temp-dir", "", "directory for the servers' data; it must be on a disk")
	f.StringVar(&b.json, "json", "", "file to write the results to")
	b.page.addFlags(cmd)
	return cmd
}

// options returns the options of each run. It checks them all before the first run starts.
func (b *steadyBench) options(cmd *cobra.Command) (all []bench.SteadyOptions, err error) {
	o := b.o
	o.Progress = cmd.ErrOrStderr()
	if o.Rondo, err = programPath(o.Rondo); err != nil {
		return nil, err
	}
	if !cmd.Flags().Changed("kvrocks") {
		o.Kvrocks = cmp.Or(os.Getenv("KVROCKS"), "kvrocks")
	}
	for _, run := range b.runs {
		o.Run = bench.SteadyRun(run)
		if err := o.Validate(); err != nil {
			return nil, err
		}
		all = append(all, o)
	}
	return all, load.Expect(len(all) > 0, "run", `""`, "node, cloud, large or join")
}

// run prints the table of each run as soon as that run ends, even if the run failed halfway.
func (b *steadyBench) run(cmd *cobra.Command) error {
	all, err := b.options(cmd)
	if err != nil {
		return err
	}
	var reports []bench.SteadyReport
	for _, o := range all {
		standard := len(o.RondoArgs) == 0 && (o.Kvrocks != "" || !o.Run.HasKvrocks())
		page, err := b.page.forTable(cmd, benchreport.SteadyName(o.Run), standard)
		if err != nil {
			return err
		}
		r, err := bench.MeasureSteady(cmd.Context(), o)
		if len(r.Systems) == 0 {
			return err
		}
		reports = append(reports, r)
		block := benchreport.SteadyBlock(r, page.commit)
		_, printErr := fmt.Fprintf(cmd.OutOrStdout(), "\n## %s\n\n%s", r.Run, block.Text)
		if err := errors.Join(err, printErr, bench.WriteJSON(b.json, reports)); err != nil {
			return err
		}
		if err := page.writeBlock(block); err != nil {
			return err
		}
	}
	return nil
}
