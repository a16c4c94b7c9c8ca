package main

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"os/exec"

	"github.com/spf13/cobra"

	"github.com/rondokv/rondo/bench"
	"github.com/rondokv/rondo/bench/disk"
	"github.com/rondokv/rondo/bench/load"
	"github.com/rondokv/rondo/conf"
)

const cgroupUsage = "make --memory a hard limit that includes the page cache; memory.limit is 75% of it; needs root"

// diskBench is the command line of rondo-bench disk.
type diskBench struct {
	o             disk.Options
	runs          []string
	distributions []string
	servers       string
	json          string
	page          benchPage
}

func newBenchDisk() *cobra.Command {
	b := &diskBench{o: disk.DefaultOptions()}
	cmd := &cobra.Command{
		Use:   "disk",
		Short: "Measure a standalone node beside Kvrocks, with data larger than memory",
		Long: `Start Rondo and Apache Kvrocks, load more data than fits in their memory, and
print the CPU time for an operation, throughput, latency, memory and disk space.
The CPU time includes the flushes and compactions that follow the requests.

--run selects the measurements:
  base          load, GET and SET on 6 million keys with values of 100 bytes
  matrix        the same for each of --multiples, --value-sizes and --distributions
  cold          base, while the servers' files are dropped from the page cache
  latency       half SET and half GET at a fixed rate
  compressible  JSON values of each of --value-sizes, at the first of --multiples

The defaults that are marked "scaled" apply to --memory 400mb. They grow and
shrink with --memory.

With --cgroup, both servers are sized as in "rondo-bench steady". The run "cold"
then drops no files, because the cgroup limits the page cache.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return b.run(cmd) },
	}
	f, o := cmd.Flags(), &b.o
	f.SortFlags = false
	f.StringSliceVar(&b.runs, "run", []string{string(disk.Base)}, "measurements: base, matrix, cold, latency, compressible")
	f.StringSliceVar(&o.Only, "only", nil, "measure only cells with these words, such as get/16 or 3x/1kb/zipfian; their load always runs")
	f.StringVar(&b.servers, "servers", "both", "servers to measure: rondo, kvrocks, both")
	f.StringVar(&o.Rondo, "rondo", "", "rondo to measure (default the rondo beside this program)")
	f.StringArrayVar(&o.Set, "set", nil, "further setting of Rondo, such as cache.rows=32mb; may be given again")
	f.StringVar(&o.Kvrocks, "kvrocks", "", "kvrocks to compare with (default $KVROCKS, or kvrocks on PATH)")
	f.Var((*sizeFlag)(&o.Memory), "memory", "memory.limit of Rondo, for which the caches of Kvrocks are sized too")
	f.BoolVar(&o.Cgroup, "cgroup", false, cgroupUsage)
	f.Var((*sizeFlag)(&o.KvrocksCache), "kvrocks-cache", "block cache of Kvrocks (default 240mb, scaled)")
	f.Var((*sizeFlag)(&o.KvrocksWriteBuffer), "kvrocks-write-buffer", "size of a write buffer of Kvrocks (default 64mb, scaled)")
	f.IntVar(&o.Rounds, "rounds", o.Rounds, "how often the data is loaded and measured; latency has one round")
	f.IntVar(&o.Clients, "clients", o.Clients, "connections")
	f.Int64Var(&o.Keys, "keys", 0, "keys of base and cold (default 6000000, scaled)")
	f.Int64Var(&o.Gets, "gets", 0, "operations of a GET cell; twice as many with a pipeline, fewer with larger values (default 250000, scaled)")
	f.Int64Var(&o.Sets, "sets", 0, "operations of a SET cell; fewer with larger values (default 4000000, scaled)")
	f.IntSliceVar(&o.Multiples, "multiples", o.Multiples, "matrix: sizes of the data, as multiples of --memory")
	f.IntSliceVar(&o.ValueSizes, "value-sizes", o.ValueSizes, "matrix: bytes of a value")
	f.StringSliceVar(&b.distributions, "distributions", []string{string(load.Uniform), string(load.Zipfian)}, "matrix: how keys are chosen")
	f.IntVar(&o.Rate, "rate", o.Rate, "latency: operations a second")
	conf.DurationVar(f, &o.LatencyTime, "latency-time", o.LatencyTime, "latency: length of the measurement")
	f.IntVar(&o.LatencyMultiple, "latency-multiple", o.LatencyMultiple, "latency: size of the data, as a multiple of --memory")
	conf.DurationVar(f, &o.Idle.For, "idle", o.Idle.For, "a cell ends when the server has been idle for this long")
	conf.DurationVar(f, &o.Idle.Limit, "idle-limit", o.Idle.Limit, "longest wait for the server to be idle")
	f.StringVar(&o.Profile, "profile", "", "directory for Rondo's CPU profile of each cell in the last round")
	f.StringVar(&o.TempDir, "temp-dir", "", "directory for the servers' data")
	f.StringVar(&b.json, "json", "", "file to write all samples to")
	b.page.addFlags(cmd)
	return cmd
}

// options returns the options of each run. It checks them all first, so that a late run does not fail after an hour.
func (b *diskBench) options(cmd *cobra.Command) (all []disk.Options, err error) {
	o := b.o
	o.Progress, o.Distributions = cmd.ErrOrStderr(), nil
	for _, d := range b.distributions {
		o.Distributions = append(o.Distributions, load.Distribution(d))
	}
	if o.Rondo, err = programPath(o.Rondo); err != nil && b.servers != "kvrocks" {
		return nil, err
	}
	o.Kvrocks = cmp.Or(o.Kvrocks, os.Getenv("KVROCKS"), "kvrocks")
	switch b.servers {
	case "rondo":
		o.Kvrocks = ""
	case "kvrocks":
		o.Rondo = ""
	case "both":
	default:
		return nil, fmt.Errorf("--servers %s: expected rondo, kvrocks or both", b.servers)
	}
	for _, run := range b.runs {
		o.Run = disk.Run(run)
		if err := o.Check(); errors.Is(err, exec.ErrNotFound) {
			return nil, fmt.Errorf("%w; name the programs with --rondo and --kvrocks, or leave one out with --servers", err)
		} else if err != nil {
			return nil, err
		}
		all = append(all, o)
	}
	return all, load.Expect(len(all) > 0, "run", `""`, "base, matrix, cold, latency or compressible")
}

// run publishes the report of each run as soon as that run ends.
func (b *diskBench) run(cmd *cobra.Command) error {
	all, err := b.options(cmd)
	if err != nil {
		return err
	}
	pages := make([]benchPage, len(all))
	for i, o := range all {
		complete := len(o.Only) == 0 && o.Rondo != "" && (o.Kvrocks != "" || o.Run == disk.Latency)
		if pages[i], err = b.page.forTable(cmd, "disk "+string(o.Run), complete); err != nil {
			return err
		}
	}
	var reports []disk.Report
	for i, o := range all {
		r, err := disk.Measure(cmd.Context(), o)
		if err != nil {
			return err
		}
		if o.Rondo != "" {
			r.Servers[0].Version = pages[i].version(r.Servers[0].Version)
		}
		reports = append(reports, r)
		if _, err := fmt.Fprintf(cmd.OutOrStdout(), "\n## %s\n\n%s%s", r.Run, r.Markdown(), r.RoundsMarkdown()); err != nil {
			return err
		}
		text := r.Markdown()
		if r.Run == disk.Base {
			text += r.RoundsMarkdown()
		}
		if err := errors.Join(bench.WriteJSON(b.json, reports), pages[i].write(text)); err != nil {
			return err
		}
	}
	return nil
}

// sizeFlag is a number of bytes, such as 128mb.
type sizeFlag int64

func (s *sizeFlag) Type() string { return "size" }

func (s *sizeFlag) String() string {
	if *s == 0 {
		return "0" // the help then prints no default
	}
	return conf.FormatSize(int64(*s))
}

func (s *sizeFlag) Set(text string) error {
	n, err := conf.ParseSize(text)
	*s = sizeFlag(n)
	return err
}
