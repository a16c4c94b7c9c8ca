package bench

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/redis/go-redis/v9/logging"

	"github.com/rondokv/rondo/bench/load"
	"github.com/rondokv/rondo/internal/stdx"
)

// OutageOptions describe a run in which a node dies. Start from DefaultOutageOptions.
type OutageOptions struct {
	Rondo string `json:"-"` // path of the rondo to measure
	Nodes int    `json:"nodes"`

	Clients   int           `json:"clients"`
	Rate      float64       `json:"rate"`       // commands/s, half of them GETs, whatever the replies do
	Keys      int64         `json:"keys"`       // all loaded at first
	ValueSize int           `json:"value_size"` // bytes
	Duration  time.Duration `json:"duration_ns"`
	Killed    time.Duration `json:"killed_ns"`  // when in the run a node is killed
	Started   time.Duration `json:"started_ns"` // when it is started again

	TempDir  string    `json:"-"`
	Progress io.Writer `json:"-"`
}

// DefaultOutageOptions returns those of a run of a minute on three nodes.
func DefaultOutageOptions() OutageOptions {
	return OutageOptions{
		Nodes: 3, Clients: 50, Rate: 2000, Keys: 100_000, ValueSize: 100,
		Duration: time.Minute, Killed: 15 * time.Second, Started: 35 * time.Second,
	}
}

// Validate reports the first option that makes no sense.
func (o OutageOptions) Validate() error {
	switch {
	case o.Rondo == "":
		return load.Expect(false, "rondo", `""`, "the path of a rondo")
	case o.Nodes < 3:
		return load.Expect(false, "nodes", o.Nodes, "3 or more: two of three copies have to stay")
	case o.Killed <= 0 || o.Started <= o.Killed || o.Duration <= o.Started:
		return load.Expect(false, "duration", fmt.Sprintf("%s, killed at %s, started at %s", o.Duration, o.Killed, o.Started), "times that follow each other")
	}
	return o.load().Validate()
}

// load is what the clients do.
func (o OutageOptions) load(addrs ...string) load.Options {
	return load.Options{
		Addrs: addrs, Topology: load.Cluster, Clients: o.Clients, Rate: o.Rate, ReadRatio: 0.5, Keys: o.Keys,
		ValueMin: o.ValueSize, ValueMax: o.ValueSize, Duration: o.Duration, Progress: o.Progress,
	}.WithDefaults()
}

// OutageReport is the outcome of MeasureOutage.
type OutageReport struct {
	Options OutageOptions `json:"options"`
	Version string        `json:"version"`
	Run     load.Report   `json:"run"` // its Seconds are the curves
}

// MeasureOutage starts a cluster, loads it in an open loop through a cluster client, and kills one of the nodes as kill -9 does. Later
// the node comes back.
func MeasureOutage(ctx context.Context, o OutageOptions) (OutageReport, error) {
	return InWorkDir(ctx, o, o.TempDir, measureOutage)
}

func measureOutage(ctx context.Context, o OutageOptions, work string) (r OutageReport, err error) {
	s, err := startRondo(ctx, ClusterOptions{Nodes: o.Nodes}, rondoName, o.Rondo, work)
	if err != nil {
		return r, err
	}
	defer func() { err = errors.Join(err, s.end()) }()
	var addrs []string
	for _, n := range s.nodes {
		addrs = append(addrs, n.addr())
	}
	clients := o.load(addrs...)
	if _, err := load.Fill(ctx, clients, cmp.Or(o.Progress, io.Discard)); err != nil {
		return r, err
	}
	t, err := load.Dial(ctx, clients)
	if err != nil {
		return r, err
	}
	defer func() { _ = t.Close() }() // the measurement is over

	logging.Disable() // go-redis prints a line for each try to reach the dead node
	defer logging.Enable()
	ctx, cancel := context.WithCancelCause(ctx)
	var fate sync.WaitGroup
	fate.Go(func() {
		if err := s.killAndRevive(ctx, o); err != nil {
			cancel(err)
		}
	})
	run, err := load.Drive(ctx, clients, t)
	cause := context.Cause(ctx)
	cancel(nil)
	fate.Wait()
	if err = errors.Join(err, cause); err == nil {
		victim := s.nodes[len(s.nodes)-1]
		_, err = ask(victim.addr(), "PING") // without the node, the curves show something else
		err = victim.explain("no answer from the restarted node of", err)
	}
	return OutageReport{Options: o, Version: s.version, Run: run}, err
}

// killAndRevive kills the last node and starts it again, each in its time.
func (s *system) killAndRevive(ctx context.Context, o OutageOptions) error {
	begin, victim := time.Now(), s.nodes[len(s.nodes)-1]
	if err := stdx.Sleep(ctx, o.Killed); err != nil {
		return err
	}
	victim.Kill()
	if err := stdx.Sleep(ctx, o.Started-time.Since(begin)); err != nil {
		return err
	}
	return victim.explain("start again a node of", victim.launch())
}
