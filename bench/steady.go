package bench

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"github.com/rondokv/rondo/bench/load"
	"github.com/rondokv/rondo/bench/raw"
	"github.com/rondokv/rondo/internal/machine"
	"github.com/rondokv/rondo/internal/proc"
)

const (
	// steadyClients is how many commands may be under way for each node.
	steadyClients = 48
	// steadyGrace is how long after the end of a step its overdue commands are still sent.
	steadyGrace = time.Second
	// steadyIdle is how long a node must be idle after the load. Rondo flushes after 3 to 4 idle seconds.
	steadyIdle = 5 * time.Second
)

// SteadyReport is the outcome of MeasureSteady.
type SteadyReport struct {
	Run     SteadyRun      `json:"run"`
	Date    string         `json:"date"`
	Machine string         `json:"machine"`
	Setup   string         `json:"setup"`
	Systems []SteadySystem `json:"systems"` // Rondo is the first; all have the same steps
}

// SteadySystem has the figures of one server or cluster.
type SteadySystem struct {
	Name    string         `json:"name"`
	Version string         `json:"version"`
	Results []SteadyResult `json:"results"`
}

// SteadyResult has the figures of one step. Costs are sums over all nodes. SteadyLoad has no rate and no latency.
type SteadyResult struct {
	Step SteadyStep `json:"step"`
	Rate int        `json:"rate,omitzero"`
	Sample
	ReadPerOp    float64 `json:"read_bytes_per_op"` // from the disk, not from the page cache
	WrittenPerOp float64 `json:"written_bytes_per_op"`

	Unsent int64  `json:"unsent,omitzero"` // commands that were dropped because the servers fell behind; the true latency is then higher
	Errors int64  `json:"errors,omitzero"` // error replies
	Error  string `json:"error,omitempty"` // the first error reply
}

// MeasureSteady loads one system after another with more data than memory, and sends GET and SET at fixed rates. Error replies are
// counted, but a wrong or missing value ends the run. After an error, the report has the systems that were measured before it.
func MeasureSteady(ctx context.Context, o SteadyOptions) (SteadyReport, error) {
	return InWorkDir(ctx, o.withDefaults(), o.TempDir, measureSteady)
}

func measureSteady(ctx context.Context, o SteadyOptions, work string) (SteadyReport, error) {
	report := SteadyReport{
		Run: o.Run, Date: time.Now().Format(time.DateOnly), Machine: proc.Machine(),
		Setup: fmt.Sprintf("%d keys with %d-byte values; %s MB for each server, including the page cache; up to %s of rest after the load; steps of %s",
			o.data().Keys, o.data().ValueSize, megabytes(o.Memory), o.IdleLimit, o.Duration),
	}
	if disk := o.Run.plan().disk; disk != (machine.Disk{}) {
		report.Setup += fmt.Sprintf("; a disk of %d operations and %s MB a second", disk.OperationsPerSecond, megabytes(disk.BytesPerSecond))
	}
	pool := load.NewPool(load.Options{Seed: seed, ValueMax: o.data().ValueSize, Compressible: 0.5})
	for _, server := range o.servers() {
		t := steadyTurn{o: o, server: server, dir: filepath.Join(work, server.Name), pool: pool}
		if err := t.run(ctx); err != nil {
			return report, fmt.Errorf("%s: %w", server.Name, err)
		}
		report.Systems = append(report.Systems, SteadySystem{Name: server.Name, Version: t.system.version, Results: t.results})
	}
	return report, nil
}

// steadyTurn measures one system.
type steadyTurn struct {
	o      SteadyOptions
	server Server
	dir    string
	pool   []byte

	system  *system
	results []SteadyResult
}

func (t *steadyTurn) run(ctx context.Context) (err error) {
	if err := t.start(ctx); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, t.system.kill()) }()
	if err := t.measure(SteadyResult{Step: SteadyLoad}, func(*SteadyResult) (Sample, error) { return t.fill(ctx) }); err != nil {
		return fmt.Errorf("load: %w", err)
	}
	for _, step := range t.o.steps() {
		if err := t.send(ctx, step); err != nil {
			return fmt.Errorf("%s at %d a second: %w", step.Step, step.Rate, err)
		}
	}
	return nil
}

func (t *steadyTurn) start(ctx context.Context) (err error) {
	if nodes := t.o.Run.plan().nodes; nodes > 1 {
		c := rondoCluster{name: t.server.Name, path: t.server.Path, nodes: nodes, args: t.o.nodeArgs(), memory: t.o.Memory}
		t.system, err = c.start(ctx, t.dir)
		return err
	}
	t.system = &system{name: t.server.Name, memory: t.o.Memory}
	if disk := t.o.Run.plan().disk; disk != (machine.Disk{}) {
		disk.Dir = filepath.Dir(t.dir)
		t.system.disk = disk
	}
	return t.system.startAlone(ctx, t.server, t.dir)
}

// addNode starts a node that joins the cluster. It does not wait for the node's partitions.
func (t *steadyTurn) addNode(ctx context.Context) error {
	n := t.system.nodeOf(RondoServer(t.server.Name, t.server.Path, append(t.o.nodeArgs(), "--join", t.system.entry())...), t.dir)
	if err := n.start(ctx); err != nil {
		return err
	}
	t.system.nodes = append(t.system.nodes, &n)
	return nil
}

// fill sets each key, and waits for the compactions that follow.
func (t *steadyTurn) fill(ctx context.Context) (Sample, error) {
	l := clusterLoad{o: ClusterOptions{Options: t.o.data()}, system: t.system, pool: t.pool, keyed: true}
	t.logf("loading %d keys", l.o.Keys)
	begin := time.Now()
	if err := l.fill(ctx); err != nil {
		return Sample{}, err
	}
	took, deadline := time.Since(begin), time.Now().Add(t.o.IdleLimit)
	t.logf("loaded in %.0f s; waiting up to %s for compactions", took.Seconds(), t.o.IdleLimit)
	for i, n := range t.system.nodes {
		_, busy, err := Settle(ctx, n.PID(), Quiet{For: steadyIdle, Limit: time.Until(deadline)})
		if err != nil {
			return Sample{}, err
		}
		if busy {
			t.logf("node %d may still be compacting", i+1)
		}
	}
	return Sample{Operations: l.o.Keys, Elapsed: took, Throughput: float64(l.o.Keys) / took.Seconds()}, nil
}

// send measures one step at its rate.
func (t *steadyTurn) send(ctx context.Context, step SteadyResult) error {
	if step.Step == SteadyJoining {
		if err := t.addNode(ctx); err != nil {
			return err
		}
	}
	l := raw.Load{
		Pipeline: 1, Interval: time.Second / time.Duration(step.Rate), Tick: time.Millisecond,
		Count: max(int64(float64(step.Rate)*t.o.Duration.Seconds()), 1), Span: t.o.Duration + steadyGrace,
	}
	addrs := []string{t.system.entry()}
	if t.system.levels {
		router, err := newSteadyRouter(ctx, t.system)
		if err != nil {
			return err
		}
		l.Router, addrs = router, router.slots.addrs
	}
	l.Requests = slices.Repeat([]raw.Requests{newSteadyMix(step.Step, t.o.data(), t.pool, uint64(len(t.results)))}, len(addrs))
	client, err := raw.Dial(addrs, steadyClients*t.o.Run.plan().nodes*len(addrs))
	if err != nil {
		return err
	}
	defer client.Close()
	return t.measure(step, func(r *SteadyResult) (Sample, error) {
		res, err := client.Run(ctx, l)
		r.Unsent = l.Count - res.Done
		r.Errors, r.Error = res.Errors()
		return rawSample(res), errors.Join(err, res.CheckValues())
	})
}

// measure runs work, adds its costs to r, and appends r to the results.
func (t *steadyTurn) measure(r SteadyResult, work func(*SteadyResult) (Sample, error)) error {
	before, err := t.system.usage()
	if err != nil {
		return err
	}
	if r.Sample, err = t.system.metered(func() (Sample, error) { return work(&r) }); err != nil {
		return err
	}
	after, err := t.system.usage()
	if err != nil {
		return err
	}
	ops := float64(max(r.Operations, 1))
	r.ReadPerOp, r.WrittenPerOp = float64(after.Read-before.Read)/ops, float64(after.Written-before.Written)/ops
	t.results = append(t.results, r)
	if r.Rate > 0 {
		t.logf("%-7s %6d/s: p99 %s ms, %d errors, %d unsent; the client used %.0f %% of a core",
			r.Step, r.Rate, load.Millis(r.Latency.P99), r.Errors, r.Unsent, 100*r.ClientBusy)
	}
	return nil
}

func (t *steadyTurn) logf(format string, args ...any) {
	logf(t.o.Progress, "%s  %-7s  %s", t.o.Run, t.server.Name, fmt.Sprintf(format, args...))
}
