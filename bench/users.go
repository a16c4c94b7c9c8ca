package bench

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/rondokv/rondo/bench/load"
	"github.com/rondokv/rondo/bench/raw"
	"github.com/rondokv/rondo/conf"
	"github.com/rondokv/rondo/internal/proc"
	"github.com/rondokv/rondo/internal/stdx"
)

const (
	usersNodes   = 3
	lightRequest = "GETEX <key> EX 3600"
	// The light user sends lightRate commands a second on lightKeys keys, and has at most lightClients under way.
	lightRate, lightKeys, lightClients = 500, 1000, 150
	// The batch user writes one key, or any of batchKeys keys.
	batchUser, batchKeys = "batch", 1_000_000
	// batchLead is how long the batch job runs before the measurement, so that the node's limits have settled.
	batchLead = time.Second
	// clusterLead is how long a new cluster rests, so that its first background work is not measured.
	clusterLead = 3 * time.Second
)

// UsersOptions describe a run of MeasureUsers. Start from DefaultUsersOptions.
type UsersOptions struct {
	Rondo          string // program
	Against        string // another rondo, which gets no step with a rate; empty = none
	RedisBenchmark string // program

	Rate     int // of the batch user, in the steps that limit it
	Rounds   int
	Duration time.Duration // of a step

	TempDir  string    // parent of the servers' directories; empty = the system's
	Progress io.Writer // a line a step; nil = none
}

// DefaultUsersOptions returns the usual options, without a rondo.
func DefaultUsersOptions() UsersOptions {
	return UsersOptions{RedisBenchmark: "redis-benchmark", Rate: 2000, Rounds: 3, Duration: 5 * time.Second}
}

// Validate returns an error if an option is wrong, or a program is missing.
func (o UsersOptions) Validate() error {
	err := cmp.Or(
		load.Expect(o.Rate > 0, "rate", o.Rate, "1 or more"),
		load.Expect(o.Rounds > 0, "rounds", o.Rounds, "1 or more"),
		load.Expect(o.Duration >= 100*time.Millisecond, "duration", o.Duration, "100ms or more"),
	)
	for _, program := range []string{o.Rondo, cmp.Or(o.Against, o.Rondo), o.RedisBenchmark} {
		_, missing := exec.LookPath(program)
		err = cmp.Or(err, missing)
	}
	return err
}

// BatchJob is what the batch user does in a step.
type BatchJob struct {
	Keys int `json:"keys"` // that it writes; 0: there is no job
	Rate int `json:"rate"` // the user's rule rate=; 0: none
}

// UsersReport is the outcome of MeasureUsers.
type UsersReport struct {
	Date    string        `json:"date"`
	Machine string        `json:"machine"`
	Setup   string        `json:"setup"`
	Systems []UsersSystem `json:"systems"` // Rondo is the first
}

// UsersSystem has the figures of one program.
type UsersSystem struct {
	Name    string        `json:"name"`
	Version string        `json:"version"`
	Results []UsersResult `json:"results"`

	path string
}

// UsersResult has a sample of both users for each round of one step.
type UsersResult struct {
	Job   BatchJob `json:"job"`
	Light []Sample `json:"light"`
	Batch []Sample `json:"batch"` // only the throughput
}

// Medians returns the median of each figure over the rounds.
func (r UsersResult) Medians() (light, batch Sample) {
	return medianSample(r.Light), medianSample(r.Batch)
}

// MeasureUsers measures the latency of a light user on three nodes, while another user runs a batch job. The programs take turns, and each
// turn has a new cluster.
func MeasureUsers(ctx context.Context, o UsersOptions) (UsersReport, error) {
	return InWorkDir(ctx, o, o.TempDir, measureUsers)
}

func measureUsers(ctx context.Context, o UsersOptions, work string) (UsersReport, error) {
	// The jobs with a rate come first, so that they meet no compactions of the other jobs.
	steps := []UsersResult{{}, {Job: BatchJob{1, o.Rate}}, {Job: BatchJob{batchKeys, o.Rate}}, {Job: BatchJob{Keys: 1}}, {Job: BatchJob{Keys: batchKeys}}}
	report := UsersReport{
		Date: time.Now().Format(time.DateOnly), Machine: proc.Machine(),
		Setup:   fmt.Sprintf("%d nodes, %d GETEX a second; medians of %d runs of %s", usersNodes, lightRate, o.Rounds, o.Duration),
		Systems: []UsersSystem{{Name: "Rondo", path: o.Rondo, Results: steps}},
	}
	if o.Against != "" {
		unlimited := slices.DeleteFunc(slices.Clone(steps), func(r UsersResult) bool { return r.Job.Rate > 0 })
		report.Systems = append(report.Systems, UsersSystem{Name: againstName, path: o.Against, Results: unlimited})
	}
	for round := range o.Rounds {
		for i := range report.Systems {
			s := &report.Systems[i]
			err := usersTurn{o: o, dir: filepath.Join(work, s.Name+strconv.Itoa(round+1))}.run(ctx, s)
			if err != nil {
				return report, fmt.Errorf("%s: %w", s.Name, err)
			}
		}
	}
	return report, nil
}

// usersTurn is one round of one program.
type usersTurn struct {
	o   UsersOptions
	dir string

	cluster *system
	light   *raw.Client // of the default user, with connections to all forwarding ports
}

func (t usersTurn) run(ctx context.Context, s *UsersSystem) (err error) {
	t.cluster, err = rondoCluster{name: s.Name, path: s.path, nodes: usersNodes, args: conf.SharedMemoryFlags(t.dir, usersNodes)}.start(ctx, t.dir)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, t.cluster.kill()) }()
	s.Version = t.cluster.version
	var addrs []string
	for _, n := range t.cluster.nodes {
		addrs = append(addrs, n.forward())
	}
	t.light, err = raw.Dial(addrs, lightClients)
	if err != nil {
		return err
	}
	defer t.light.Close()
	for _, request := range []string{"SET <key> <value>", lightRequest} { // a partition's first transaction needs more messages
		_, err = t.light.Send(ctx, lightLoad(request, lightKeys))
		if err != nil {
			return fmt.Errorf("load: %w", err)
		}
	}
	err = stdx.Sleep(ctx, clusterLead)
	if err != nil {
		return err
	}
	for i := range s.Results {
		r := &s.Results[i]
		light, batch, err := t.step(ctx, r.Job)
		if err != nil {
			return fmt.Errorf("batch job %+v: %w", r.Job, err)
		}
		r.Light, r.Batch = append(r.Light, light), append(r.Batch, batch)
		logf(t.o.Progress, "%-7s  batch keys %7d, rate %5d: p50 %s ms, p99 %s ms; %.0f SETs a second",
			s.Name, r.Job.Keys, r.Job.Rate, load.Millis(light.Latency.P50), load.Millis(light.Latency.P99), batch.Throughput)
	}
	return nil
}

// lightLoad returns count requests on the light user's keys, in their order.
func lightLoad(request string, count int64) raw.Load {
	o := Options{Keys: lightKeys, ValueSize: 100}
	r := newRequests(Get, o, load.NewPool(load.Options{Seed: seed, ValueMax: o.ValueSize})).compile(request)
	r.ordered = true
	return raw.Load{Requests: slices.Repeat([]raw.Requests{r}, usersNodes), Pipeline: 1, Count: count}
}

// step measures both users during one job.
func (t usersTurn) step(ctx context.Context, job BatchJob) (light, batch Sample, err error) {
	if job.Keys > 0 {
		p, err := t.startJob(job)
		if err != nil {
			return light, batch, err
		}
		defer p.Kill()
		err = stdx.Sleep(ctx, batchLead)
		if err != nil {
			return light, batch, err
		}
	}
	before, err := t.countSets()
	if err != nil {
		return light, batch, err
	}
	began := time.Now()
	l := lightLoad(lightRequest, int64(lightRate*t.o.Duration.Seconds()))
	l.Interval = time.Second / lightRate
	res, err := t.light.Send(ctx, l)
	if err != nil {
		return light, batch, err
	}
	after, err := t.countSets()
	if err == nil && job.Keys > 0 && after == before {
		err = fmt.Errorf("redis-benchmark has written nothing: %s", proc.Tail(t.jobLog(), logLines))
	}
	return rawSample(res), Sample{Throughput: float64(after-before) / time.Since(began).Seconds()}, err
}

func (t usersTurn) jobLog() string { return filepath.Join(t.dir, "redis-benchmark.log") }

// startJob makes the batch user anew, which ends the connections of the last job. It then starts redis-benchmark at the first node.
func (t usersTurn) startJob(job BatchJob) (*proc.Process, error) {
	first := t.cluster.nodes[0]
	setUser := "ACL SETUSER " + batchUser + " on nopass ~* +@all"
	if job.Rate > 0 {
		setUser += " rate=" + strconv.Itoa(job.Rate)
	}
	for _, command := range []string{"ACL DELUSER " + batchUser, setUser} {
		reply, err := ask(first.forward(), command)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", command, err)
		}
		if strings.HasPrefix(reply, "-") {
			return nil, fmt.Errorf("%s: %s", command, strings.TrimSpace(reply))
		}
	}
	args := []string{
		"-h", nodeHost, "-p", strconv.Itoa(first.ports.First + proc.ForwardDistance), "--user", batchUser, "-a", "any",
		"-c", "50", "-P", "100", "-t", "set", "-n", "2000000000", "--csv",
	}
	if job.Keys > 1 {
		args = append(args, "-r", strconv.Itoa(job.Keys))
	}
	return proc.StartPinned(exec.Command(t.o.RedisBenchmark, args...), -1, t.jobLog())
}

// countSets returns how many SETs the clients of the first node have run.
func (t usersTurn) countSets() (count int64, err error) {
	reply, err := ask(t.cluster.nodes[0].forward(), "INFO commandstats")
	if err == nil {
		_, after, _ := strings.Cut(reply, "cmdstat_set:")
		_, err = fmt.Sscanf(after, "calls=%d", &count)
	}
	if err != nil {
		return 0, fmt.Errorf("count the SETs in INFO commandstats: %w", err)
	}
	return count, nil
}
