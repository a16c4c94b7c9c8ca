package main

import (
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/rondokv/rondo/bench"
	"github.com/rondokv/rondo/bench/benchreport"
	"github.com/rondokv/rondo/conf"
)

// cacheBench is the command line of rondo-bench cache.
type cacheBench struct {
	o        bench.CacheOptions
	runs     []string
	memories []string
	json     string
	page     benchPage
}

func newBenchCache() *cobra.Command {
	b := &cacheBench{}
	cmd := &cobra.Command{
		Use:   "cache",
		Short: "Measure Rondo as a cache beside Redis and memcached",
		Long: `Start each system in turn, fill it, and send it the same requests: GET, and SET
after a miss. Print the hits, the CPU time for a request, the resident memory,
the bytes written and the p99 of a read.

--run selects the comparisons, and the defaults of most other flags:
  large     equal memory; a working set of 3 GB in values of 10 KB
  small     equal memory; values of 100 bytes that all fit
  policies  each cache holds 2 million keys in database 1, under LRU and LFU

--page draws hits against memory. It needs --run large, --systems redis,rondo and
at least two --memories.

The exit status is 1 if a request fails or a comparison is unfair. In the run
"policies", it is also 1 if Rondo's hits are over one point below Redis's.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return b.run(cmd) },
	}
	f, o := cmd.Flags(), &b.o
	f.SortFlags = false
	f.StringSliceVar(&b.runs, "run", []string{string(bench.CacheLarge), string(bench.CacheSmall)}, "comparisons: large, small, policies")
	f.StringSliceVar(&o.Systems, "systems", nil, "systems to measure: redis, memcached, extstore, rondo, cluster")
	f.StringSliceVar(&o.Policies, "policies", nil, "eviction policies: allkeys-lru, allkeys-lfu, allkeys-random")
	f.StringVar(&o.Rondo, "rondo", "", "rondo to measure (default the rondo beside this program)")
	f.StringArrayVar(&o.RondoArgs, "rondo-arg", nil, "further argument of every node; may be given again")
	f.StringVar(&o.Redis, "redis", "redis-server", "redis-server to compare with")
	f.StringVar(&o.Memcached, "memcached", "memcached", "memcached to compare with")
	f.Var((*sizeFlag)(&o.Memory), "memory", "memory.limit of a node, for which the other servers are sized too")
	f.StringSliceVar(&b.memories, "memories", nil, "repeat each run with these values of --memory, such as 128mb,1gb")
	f.BoolVar(&o.Cgroup, "cgroup", false, cgroupUsage)
	f.Var((*sizeFlag)(&o.Disk), "disk", "large, small: maxmemory of a node, and the size of extstore's file")
	f.Int64Var(&o.Held, "held", 0, "policies: keys that each cache holds")
	f.Int64Var(&o.Keys, "keys", 0, "keys of the working set")
	f.IntVar(&o.ValueSize, "value-size", 0, "bytes of a value")
	conf.DurationVar(f, &o.TTL, "ttl", 0, "expiry of each key; with -1s, keys do not expire")
	f.Int64Var(&o.Requests, "requests", 0, "keys that are read; the first quarter is not counted")
	conf.DurationVar(f, &o.Duration, "duration", 0, "spread the requests over at least this time")
	f.IntVar(&o.Clients, "clients", 0, "connections")
	f.IntVar(&o.Batch, "batch", 0, "keys that a connection reads at once, with MGET")
	f.StringVar(&o.TempDir, "temp-dir", "", "directory for the servers' data")
	f.StringVar(&b.json, "json", "", "file to write the results to")
	b.page.addFlags(cmd)
	cmd.MarkFlagsMutuallyExclusive("memory", "memories")
	return cmd
}

// options returns the options of each run. It checks them all before the first run starts.
func (b *cacheBench) options(cmd *cobra.Command) (all []bench.CacheOptions, err error) {
	o := b.o
	o.Progress = cmd.ErrOrStderr()
	if o.Rondo, err = programPath(o.Rondo); err != nil {
		return nil, err
	}
	if len(b.runs) == 0 {
		return nil, o.Validate() // names the runs
	}
	memories, err := b.memorySizes()
	if err != nil {
		return nil, err
	}
	for _, run := range b.runs {
		for _, memory := range memories {
			o.Run, o.Memory = bench.CacheRun(run), memory
			if err := o.Validate(); err != nil {
				return nil, err
			}
			all = append(all, o)
		}
	}
	return all, nil
}

// memorySizes returns --memories in rising order, or else --memory.
func (b *cacheBench) memorySizes() (sizes []int64, err error) {
	if len(b.memories) == 0 {
		return []int64{b.o.Memory}, nil
	}
	for _, text := range b.memories {
		size, err := conf.ParseSize(text)
		if err != nil || size == 0 {
			return nil, fmt.Errorf("--memories %s: expected sizes such as 128mb,1gb", text)
		}
		sizes = append(sizes, size)
	}
	slices.Sort(sizes)
	return sizes, nil
}

// standard reports whether the runs are those that the page shows.
func (b *cacheBench) standard() bool {
	return slices.Equal(b.runs, []string{string(bench.CacheLarge)}) && slices.Equal(b.o.Systems, []string{"redis", "rondo"}) &&
		len(b.memories) > 1 && len(b.o.Policies) == 0 && len(b.o.RondoArgs) == 0
}

// run prints the table of each run as soon as that run ends, even if the run failed halfway.
func (b *cacheBench) run(cmd *cobra.Command) error {
	all, err := b.options(cmd)
	if err != nil {
		return err
	}
	page, err := b.page.forTable(cmd, "cache", b.standard())
	if err != nil {
		return err
	}
	var reports []bench.CacheReport
	var verdict error
	for _, o := range all {
		r, err := bench.MeasureCache(cmd.Context(), o)
		if len(r.Results) > 0 {
			reports = append(reports, r)
			_, printErr := fmt.Fprintf(cmd.OutOrStdout(), "\n## %s\n\n%s", r.Run, r.Markdown())
			err = errors.Join(err, printErr, bench.WriteJSON(b.json, reports))
		}
		verdict = errors.Join(verdict, r.Check())
		if err != nil {
			return errors.Join(verdict, err)
		}
	}
	if verdict != nil || !b.standard() {
		return verdict
	}
	return page.writeBlock(benchreport.CacheBlock(reports, page.commit))
}
