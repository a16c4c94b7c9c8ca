// Command rondo-bench puts load on a server, and measures Rondo beside other servers. "make bench" builds and runs it.
//
// It is a program of its own, so that rondo links no benchmark. Its subcommands start the rondo in the same directory, or that of --rondo.
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/rondokv/rondo/bench"
	"github.com/rondokv/rondo/bench/load"
	"github.com/rondokv/rondo/cmd/rondo/cli"
	"github.com/rondokv/rondo/cmd/rondo/help"
	"github.com/rondokv/rondo/conf"
	"github.com/rondokv/rondo/migrate/endpoint"
)

func main() {
	ctx, stop := cli.StopOnSignal(context.Background())
	code := cli.Process{Out: os.Stdout, Err: os.Stderr}.Execute(ctx, newBench(), os.Args[1:])
	stop()
	os.Exit(code)
}

func newBench() *cobra.Command {
	o := load.DefaultOptions()
	fill, useTLS := false, false
	var secure endpoint.Options
	cmd := &cobra.Command{
		Use:   "rondo-bench",
		Short: "Put load on a server and report throughput and latency",
		Long: `Put load on a server that speaks the Redis protocol and report throughput and
latency. "rondo-bench compare" starts servers itself and puts them side by side.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			o.Progress = cmd.ErrOrStderr()
			if cmd.Flags().Changed("requests") && !cmd.Flags().Changed("duration") {
				o.Duration = 0
			}
			if useTLS || secure != (endpoint.Options{}) {
				var err error
				if o.TLS, err = secure.TLSConfig(); err != nil {
					return err
				}
			}
			run := load.Run
			if fill {
				run = load.Fill
			}
			_, err := run(cmd.Context(), o, cmd.OutOrStdout())
			return err
		},
	}
	f := cmd.Flags()
	f.SortFlags = false
	f.StringSliceVar(&o.Addrs, "addr", o.Addrs, "host:port to connect to; several for a cluster or for forward")
	f.StringVar((*string)(&o.Topology), "topology", string(o.Topology), "how to find a key's node: single, cluster, forward")
	f.StringVar(&o.Username, "user", o.Username, "user to authenticate as")
	f.StringVar(&o.Password, "password", o.Password, "password to authenticate with")
	f.BoolVar(&useTLS, "tls", false, "connect with TLS; each of the next four flags implies it")
	f.StringVar(&secure.CA, "cacert", "", "PEM file of the authority that signed the server's certificate (default: the system's)")
	f.StringVar(&secure.Cert, "cert", "", "PEM file of a client certificate")
	f.StringVar(&secure.Key, "key", "", "PEM file of the private key of --cert")
	f.BoolVar(&secure.Insecure, "insecure", false, "do not verify the server's certificate")
	f.StringVar(&o.Level, "level", "", "consistency level of every connection (default the server's)")
	f.IntVar(&o.DB, "db", o.DB, "database number")
	f.IntVar(&o.Protocol, "protocol", o.Protocol, "RESP version, 2 or 3")
	f.IntVar(&o.Clients, "clients", o.Clients, "connections")
	f.IntVar(&o.Pipeline, "pipeline", o.Pipeline, "commands sent before replies are awaited")
	f.Int64Var(&o.Requests, "requests", o.Requests, "stop after so many commands; 0 is no limit")
	conf.DurationVar(f, &o.Duration, "duration", o.Duration, "stop after so long")
	f.Float64Var(&o.Rate, "rate", o.Rate, "commands a second in all, whatever the replies do; 0 is as fast as replies come")
	conf.DurationVar(f, &o.Timeout, "timeout", o.Timeout, "longest wait for the replies of one pipeline")
	f.Float64Var(&o.ReadRatio, "read-ratio", o.ReadRatio, "share of GETs, 0 to 1; the rest are SETs")
	f.Int64Var(&o.Keys, "keys", o.Keys, "number of different keys")
	f.StringVar(&o.KeyPrefix, "key-prefix", o.KeyPrefix, "text before a key's number")
	f.StringVar((*string)(&o.Distribution), "distribution", string(o.Distribution), "how keys are chosen: uniform, zipfian")
	f.Float64Var(&o.ZipfExponent, "zipf", o.ZipfExponent, "exponent of zipfian")
	f.IntVar(&o.ValueMin, "value-min", o.ValueMin, "shortest value in bytes")
	f.IntVar(&o.ValueMax, "value-max", o.ValueMax, "longest value in bytes")
	f.Float64Var(&o.Compressible, "compressible", o.Compressible, "share of a value that is repeated text, 0 to 1")
	f.Uint64Var(&o.Seed, "seed", o.Seed, "seed of all random choices")
	f.BoolVar(&o.LoadFirst, "load-first", o.LoadFirst, "set every key once before the measurement")
	f.BoolVar(&fill, "load", false, "set every key once and measure nothing else")
	cmd.AddCommand(newCompare(), newBenchCluster(), newBenchDisk(), newBenchSteady(), newBenchCache(), newBenchUsers(), newBenchReport())
	help.Install(cmd)
	return cmd
}

func newCompare() *cobra.Command {
	o := bench.DefaultCompareOptions()
	redis, rondo, against := "redis-server", "", ""
	var rondoArgs []string
	cmd := &cobra.Command{
		Use:   "compare",
		Short: "Run Redis and Rondo in turn under the same load and print both",
		Long: `Run redis-server (append-only file, synced every second) and Rondo in turn,
in directories of their own, under the same load, and print throughput, latency,
CPU time of the server for each command, memory, and the ratio to Redis.

With --against another rondo, such as one built from an earlier commit, takes its
turns between the two with the same arguments, and Rondo's ratio to it is
printed as well: what a change costs, with the machine's noise cancelled out.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			path, err := programPath(rondo)
			if err != nil {
				return err
			}
			o.Progress = cmd.ErrOrStderr()
			if redis != "" {
				o.Servers = append(o.Servers, bench.RedisServer("redis", redis))
			}
			if against != "" {
				o.Against = againstName
				o.Servers = append(o.Servers, bench.RondoServer(againstName, against, rondoArgs...))
			}
			o.Servers = append(o.Servers, bench.RondoServer("rondo", path, rondoArgs...))
			_, err = bench.Compare(cmd.Context(), o, cmd.OutOrStdout())
			return err
		},
	}
	f := cmd.Flags()
	f.SortFlags = false
	f.StringVar(&redis, "redis", redis, "redis-server to compare with; empty for none")
	f.StringVar(&rondo, "rondo", rondo, "rondo to measure (default the rondo beside this program)")
	f.StringVar(&against, "against", "", "another rondo to compare with, such as one of an earlier commit")
	f.StringArrayVar(&rondoArgs, "rondo-arg", nil, "further argument of rondo server, such as --durability=always; may be given again")
	f.IntVar(&o.Rounds, "rounds", o.Rounds, "how often each server has its turn; medians are printed")
	f.StringSliceVar(&o.Only, "only", nil, "measure only these, such as set/16 or hgetall")
	f.IntVar(&o.Clients, "clients", o.Clients, "connections")
	f.Int64Var(&o.Keys, "keys", o.Keys, "number of different keys; a tenth of it of hashes and of sets, a hundredth of 10 KB values")
	f.IntVar(&o.ValueSize, "value-size", o.ValueSize, "bytes of a value")
	f.Int64Var(&o.Requests, "requests", o.Requests, "commands of one measurement; 0: duration decides")
	conf.DurationVar(f, &o.Duration, "duration", o.Duration, "length of one measurement")
	f.IntVar(&o.ServerCore, "server-core", o.ServerCore, "processor core of the server; -1 is any")
	f.IntVar(&o.ClientCore, "client-core", o.ClientCore, "processor core of the client; -1 is any")
	f.StringVar((*string)(&o.Driver), "driver", string(o.Driver), "client that makes the load: raw, redis-benchmark")
	f.StringVar(&o.Profile, "profile", "", "directory to keep CPU profiles of each rondo and cell in; they are taken after the rounds")
	f.StringVar(&o.TempDir, "temp-dir", o.TempDir, "directory for the servers' data")
	f.StringVar(&o.JSONPath, "json", o.JSONPath, "file to write all samples to")
	return cmd
}

// againstName is the name of the other build in the table.
const againstName = "against"

// programPath returns the path of the rondo to measure: by default the rondo beside this program. It does not search PATH, whose rondo
// may be an older release.
func programPath(path string) (string, error) {
	if path != "" {
		return path, nil
	}
	self, err := os.Executable()
	if err != nil {
		return "", fmt.Errorf("find this program: %w; name the rondo to measure with --rondo", err)
	}
	path = filepath.Join(filepath.Dir(self), "rondo")
	if _, err := os.Stat(path); err != nil {
		return "", fmt.Errorf("there is no rondo to measure at %s: run make build, or name one with --rondo", path)
	}
	return path, nil
}

func newBenchCluster() *cobra.Command {
	o := bench.DefaultClusterOptions()
	o.Redis, o.RedisBenchmark = "redis-server", "redis-benchmark"
	var page benchPage
	var workloads workloadFlags
	cmd := &cobra.Command{
		Use:   "cluster",
		Short: "Start a cluster, load it over all its slots, and print what an operation costs all nodes",
		Long: `Start a cluster of Rondo on loopback, load it through its cluster port over
all slots at each level, and print the CPU time of all nodes together for each
operation, with throughput and latency. A redis-server with replicas and an
append-only file gets its turns in the same rounds, when there is one.

With --against another rondo, such as one built from an earlier commit, gets its
turns as well and Rondo's ratio to it is printed. With --profile the CPU
profiles of all nodes are kept, and what they say is printed.

With --workloads it measures what applications send through the forwarding
ports: scripts, MULTI, MGET and queues, on 20000 keys unless --keys is given. It
prints the CPU time and the messages for each unit of work. Then it delays the
links between the nodes, and prints the round trips and the rate.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) (err error) {
			if o.Rondo, err = programPath(o.Rondo); err != nil {
				return err
			}
			o.Progress = cmd.ErrOrStderr()
			for name, path := range map[string]*string{"redis": &o.Redis, "redis-benchmark": &o.RedisBenchmark} {
				if _, err := exec.LookPath(*path); *path != "" && err != nil && !cmd.Flags().Changed(name) {
					_, _ = fmt.Fprintf(o.Progress, "%s is not installed: measured without\n", *path) // a closed stderr is no reason to stop
					*path = ""
				}
			}
			if len(workloads.names) > 0 || cmd.Flags().Changed("delay") {
				return workloads.measure(cmd, o, page)
			}
			return measureCluster(cmd, o, page)
		},
	}
	f := cmd.Flags()
	f.SortFlags = false
	f.StringVar(&o.Rondo, "rondo", o.Rondo, "rondo to measure (default the rondo beside this program)")
	f.StringVar(&o.Against, "against", "", "another rondo to compare with, such as one of an earlier commit")
	f.StringArrayVar(&o.RondoArgs, "rondo-arg", nil, "further argument of rondo server, such as --durability=always; may be given again")
	f.StringVar(&o.Redis, "redis", o.Redis, "redis-server to run beside it with replicas; empty for none")
	f.StringVar(&o.RedisBenchmark, "redis-benchmark", o.RedisBenchmark, "redis-benchmark to run once with --cluster; empty for none")
	f.IntVar(&o.Nodes, "nodes", o.Nodes, "nodes of a cluster")
	workloads.addFlags(cmd)
	f.StringSliceVar(&o.Levels, "levels", o.Levels, "consistency levels")
	f.IntSliceVar(&o.Pipelines, "pipelines", o.Pipelines, "commands sent before replies are awaited")
	f.StringSliceVar(&o.Only, "only", nil, "measure only these, such as quorum/set/16 or get; incr_hot (one key for all clients) and transfer (a script on two keys) run only if named")
	f.IntVar(&o.Rounds, "rounds", o.Rounds, "how often each cell has its turn; medians are printed")
	conf.DurationVar(f, &o.Duration, "duration", o.Duration, "length of a turn")
	conf.DurationVar(f, &o.WarmUp, "warm-up", o.WarmUp, "load before each turn that is not counted")
	f.IntVar(&o.Clients, "clients", o.Clients, "connections")
	f.Int64Var(&o.Keys, "keys", o.Keys, "number of different keys")
	f.IntVar(&o.ValueSize, "value-size", o.ValueSize, "bytes of a value")
	f.StringVar((*string)(&o.Driver), "driver", string(o.Driver), "client that makes the load: raw, go-redis (which splits pipelines by nodes)")
	f.StringVar(&o.Profile, "profile", "", "directory to keep CPU profiles of all nodes in; they are taken after the rounds")
	f.StringVar(&o.TempDir, "temp-dir", o.TempDir, "directory for the servers' data")
	f.StringVar(&o.JSONPath, "json", o.JSONPath, "file to write all samples to")
	page.addFlags(cmd)
	return cmd
}

func measureCluster(cmd *cobra.Command, o bench.ClusterOptions, page benchPage) error {
	standard := o.Redis != "" && o.Against == "" && len(o.Only) == 0 && len(o.RondoArgs) == 0 && o.Nodes == bench.DefaultClusterOptions().Nodes
	page, err := page.forTable(cmd, "cluster", standard)
	if err != nil {
		return err
	}
	r, err := bench.MeasureCluster(cmd.Context(), o, cmd.OutOrStdout())
	if err != nil || !standard {
		return err
	}
	rondo := &r.Systems[len(r.Systems)-1]
	rondo.Version = page.version(rondo.Version)
	return page.write(r.Markdown())
}

// workloadFlags are the flags with which rondo-bench cluster measures application workloads instead of single commands.
type workloadFlags struct {
	names []string
	delay time.Duration
}

func (w *workloadFlags) addFlags(cmd *cobra.Command) {
	f := cmd.Flags()
	f.StringSliceVar(&w.names, "workloads", nil, "measure application workloads: all, or some of "+strings.Join(bench.Workloads(), ", "))
	conf.DurationVar(f, &w.delay, "delay", bench.DefaultWorkloadOptions().Delay, "round trip between nodes in the second part of --workloads; 0 skips that part")
}

func (w *workloadFlags) measure(cmd *cobra.Command, cluster bench.ClusterOptions, page benchPage) error {
	if len(w.names) == 0 {
		return errors.New("--delay needs --workloads, such as --workloads all")
	}
	for _, name := range []string{"only", "levels", "pipelines", "driver"} {
		if cmd.Flags().Changed(name) {
			return fmt.Errorf("--%s cannot be combined with --workloads", name)
		}
	}
	o := bench.WorkloadOptions{ClusterOptions: cluster, Delay: w.delay}
	if !slices.Equal(w.names, []string{"all"}) {
		o.Only = w.names
	}
	if !cmd.Flags().Changed("keys") {
		o.Keys = bench.DefaultWorkloadOptions().Keys
	}
	standard := o.Redis != "" && o.Against == "" && len(o.Only) == 0 && len(o.RondoArgs) == 0 && o.Delay > 0
	page, err := page.forTable(cmd, fmt.Sprintf("workloads %d", o.Nodes), standard)
	if err != nil {
		return err
	}
	r, err := bench.MeasureWorkloads(cmd.Context(), o, cmd.OutOrStdout())
	if err != nil {
		return err
	}
	rondo := &r.Systems[len(r.Systems)-1]
	rondo.Version = page.version(rondo.Version)
	return page.write(r.Markdown())
}
