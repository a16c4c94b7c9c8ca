package bench

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/rondokv/rondo/bench/delay"
	"github.com/rondokv/rondo/bench/load"
	"github.com/rondokv/rondo/bench/workload"
)

// MeasureWorkloads runs application workloads on a Rondo cluster, and prints the cost of each unit of work.
//
// The first part measures CPU and messages. The systems take turns as in MeasureCluster. The second part starts new clusters with delaying
// proxies between their nodes, and measures round trips and the rate. The parts are separate because proxies change how messages are batched.
func MeasureWorkloads(ctx context.Context, o WorkloadOptions, out io.Writer) (WorkloadReport, error) {
	o.Options = o.or(DefaultWorkloadOptions().Options)
	o.ClusterOptions = o.withDefaults()
	r, err := InWorkDir(ctx, o, o.TempDir, measureWorkloads)
	if err != nil {
		return r, err
	}
	return r, o.publish(r, out)
}

func measureWorkloads(ctx context.Context, o WorkloadOptions, work string) (WorkloadReport, error) {
	r := newWorkloadReport(o)
	direct := workloadPart{o: o, dir: filepath.Join(work, "direct")}
	err := direct.run(ctx, r.Systems)
	if err == nil && o.Delay > 0 {
		delayed := workloadPart{o: o, dir: filepath.Join(work, "delayed"), network: delay.NewNetwork()}
		defer delayed.network.Close()
		err = delayed.run(ctx, r.Systems)
	}
	return r, err
}

// workloadPart is one of the two parts of MeasureWorkloads.
type workloadPart struct {
	o       WorkloadOptions
	dir     string
	network *delay.Network // nil in the first part
	sides   []*workloadSide
}

// run starts the systems, fills in their reports, and stops the systems.
func (p *workloadPart) run(ctx context.Context, reports []WorkloadSystem) (err error) {
	defer func() {
		for _, s := range p.sides {
			err = errors.Join(err, s.clients.Close(), s.system.end())
		}
	}()
	for i := range reports {
		if p.network != nil && reports[i].Name == redisName { // Redis does not wait for its replicas
			continue
		}
		if err := p.add(ctx, &reports[i]); err != nil {
			return fmt.Errorf("%s: %w", reports[i].Name, err)
		}
	}
	if p.network != nil {
		if err := p.round(ctx, 0, p.countTrips); err != nil {
			return err
		}
		p.network.SetRoundTrip(p.o.Delay)
	}
	for round := range p.o.Rounds {
		if err := p.round(ctx, round, p.sample); err != nil {
			return err
		}
		logf(p.o.Progress, "%s links: round %d of %d done", filepath.Base(p.dir), round+1, p.o.Rounds)
	}
	if p.network != nil || p.o.Profile == "" {
		return nil
	}
	return p.round(ctx, 0, p.profile)
}

func (p *workloadPart) add(ctx context.Context, report *WorkloadSystem) error {
	s, addrs, err := p.start(ctx, report.Name)
	if err != nil {
		return err
	}
	report.Version = s.version
	clients := workload.NewClients(workload.Options{Addrs: addrs, Clients: p.o.Clients, Keys: p.o.Keys, ValueSize: p.o.ValueSize})
	p.sides = append(p.sides, &workloadSide{s, clients, report})
	return clients.Prepare(ctx)
}

// start starts a system, and returns the addresses for its clients.
func (p *workloadPart) start(ctx context.Context, name string) (s *system, addrs []string, err error) {
	dir := filepath.Join(p.dir, name)
	if name == redisName {
		if s, err = startReplicated(ctx, ClusterOptions{Redis: p.o.Redis, Nodes: 3}, name, dir); err != nil {
			return nil, nil, err
		}
		return s, []string{s.entry()}, nil
	}
	c := rondoCluster{name: name, path: p.o.Rondo, nodes: p.o.Nodes, args: p.o.RondoArgs, network: p.network}
	if name == againstName {
		c.path = p.o.Against
	}
	if s, err = c.start(ctx, dir); err != nil {
		return nil, nil, err
	}
	for _, n := range s.nodes {
		addrs = append(addrs, n.forward())
	}
	return s, addrs, nil
}

// round gives each system a turn with each workload, in the opposite order every other round.
func (p *workloadPart) round(ctx context.Context, round int, turn func(context.Context, *workloadSide, workload.Workload) error) error {
	all := chosenWorkloads(p.o)
	for _, j := range Turns(len(all), round) {
		for _, i := range Turns(len(p.sides), round) {
			if err := turn(ctx, p.sides[i], all[j]); err != nil {
				return fmt.Errorf("%s: %s: %w", p.sides[i].system.name, all[j].Name, err)
			}
		}
	}
	return nil
}

func (p *workloadPart) sample(ctx context.Context, s *workloadSide, w workload.Workload) error {
	if p.o.WarmUp > 0 {
		if _, err := s.measure(ctx, w, p.o.WarmUp); err != nil {
			return err
		}
	}
	sample, err := s.measure(ctx, w, p.o.Duration)
	if r := s.report.result(w.Name); p.network == nil {
		r.Samples = append(r.Samples, sample)
	} else {
		r.Delayed = append(r.Delayed, sample)
	}
	return err
}

const (
	// tripDelay is far above the time that a request spends in the nodes.
	tripDelay = 20 * time.Millisecond
	// tripUnits is how many units each node gets for a count of round trips.
	tripUnits = 7
)

// countTrips finds out how much a delay slows a lone request. The difference leaves out the time for CPU and disk.
func (p *workloadPart) countTrips(ctx context.Context, s *workloadSide, w workload.Workload) (err error) {
	var took [2]time.Duration
	for i, trip := range [2]time.Duration{0, tripDelay} {
		p.network.SetRoundTrip(trip)
		if took[i], err = s.clients.RequestTime(ctx, w, tripUnits*p.o.Nodes); err != nil {
			return err
		}
	}
	s.report.result(w.Name).RoundTrips = float64(max(took[1]-took[0], 0)) / float64(tripDelay)
	return nil
}

// profile writes a CPU profile of each Rondo node.
func (p *workloadPart) profile(ctx context.Context, s *workloadSide, w workload.Workload) error {
	if s.system.name == redisName {
		return nil
	}
	work := func() error {
		_, err := s.clients.Run(ctx, w, p.o.Duration)
		return err
	}
	for i, n := range s.system.nodes {
		inner, file := work, filepath.Join(p.o.Profile, fmt.Sprintf("%s-%s-node%d.pprof", w.Name, s.system.name, i+1))
		work = func() error { return profileDuring(n.admin(), file, inner) }
	}
	return work()
}

// WorkloadOptions describe a measurement of application workloads. Start from DefaultWorkloadOptions.
//
// Only has names of Workloads. Levels, Pipelines, Driver and RedisBenchmark are ignored. Redis has two replicas, whatever Nodes says.
type WorkloadOptions struct {
	ClusterOptions
	// Delay is the time of a round trip between nodes in the second part of the measurement. With 0 there is no second part.
	Delay time.Duration
}

// DefaultWorkloadOptions returns the standard measurement, without programs: as DefaultClusterOptions, but with 20,000 keys and a delay of 1 ms.
func DefaultWorkloadOptions() WorkloadOptions {
	o := WorkloadOptions{ClusterOptions: DefaultClusterOptions(), Delay: time.Millisecond}
	o.Keys = 20_000
	return o
}

// Workloads returns the names of the application workloads.
// If it were inlined, the compiler would compile the client of go-redis again for each caller.
//
//go:noinline
func Workloads() (names []string) {
	for _, w := range workload.All() {
		names = append(names, w.Name)
	}
	return names
}

func chosenWorkloads(o WorkloadOptions) []workload.Workload {
	return slices.DeleteFunc(workload.All(), func(w workload.Workload) bool { return len(o.Only) > 0 && !slices.Contains(o.Only, w.Name) })
}

// maxDelay keeps a transaction of many round trips within a node's timeouts.
const maxDelay = 100 * time.Millisecond

// Validate reports the first option that makes no sense.
func (o WorkloadOptions) Validate() error {
	for _, name := range o.Only {
		if !slices.Contains(Workloads(), name) {
			return load.Expect(false, "workload", name, "one of "+strings.Join(Workloads(), ", "))
		}
	}
	o.Only = nil
	return cmp.Or(o.ClusterOptions.Validate(), load.Expect(o.Delay >= 0 && o.Delay <= maxDelay, "delay", o.Delay, "0 to "+maxDelay.String()))
}
