package rival

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"strconv"
	"time"

	"github.com/rondokv/rondo/bench"
	"github.com/rondokv/rondo/bench/load"
	"github.com/rondokv/rondo/internal/proc"
)

// The load that every system gets.
const (
	Clients   = 48
	ValueSize = 1000 // bytes
	PacedRate = 1000 // reads and writes a second, while latency is measured
	KillRate  = 500  // writes a second in a failure test
)

// Options set the length of a measurement. Only results with equal options are comparable.
type Options struct {
	Keys       int64         `json:"keys"`
	Rounds     int           `json:"rounds"`
	Turn       time.Duration `json:"turn_ns"`              // of each of a round's four steps
	WarmUp     time.Duration `json:"warm_up_ns,omitempty"` // replaces System.WarmUp, unless it is 0
	KillWrites int64         `json:"kill_writes"`          // the writes of each failure test
}

// DefaultOptions returns the options of the published figures.
func DefaultOptions() Options {
	return Options{Keys: 20_000, Rounds: 3, Turn: 8 * time.Second, KillWrites: 25 * KillRate}
}

// Validate reports the first option that makes no sense.
func (o Options) Validate() error {
	return cmp.Or(
		load.Expect(o.Keys > 0, "keys", o.Keys, "1 or more"),
		load.Expect(o.Rounds > 0, "rounds", o.Rounds, "1 or more"),
		load.Expect(o.Turn > 0, "turn", o.Turn, "a positive time"),
		load.Expect(o.WarmUp == 0 || o.WarmUp >= time.Second, "warm-up", o.WarmUp, "1s or more"),
		load.Expect(o.KillWrites >= faultShare, "kill-writes", o.KillWrites, fmt.Sprint(faultShare, " or more")),
	)
}

// Result holds the figures of one system, from either Measure or MeasureFailovers.
type Result struct {
	Title   string  `json:"title"`
	Version string  `json:"version"`
	Day     string  `json:"day"`
	Machine string  `json:"machine"`
	Options Options `json:"options"`

	WarmUp time.Duration `json:"warm_up_ns"`
	Steady bool          `json:"steady"` // false if the limit ended the warm-up
	Rounds []Round       `json:"rounds"`

	Kill   Failover `json:"kill,omitzero"`
	Freeze Failover `json:"freeze,omitzero"`
}

func newResult(s System, o Options) Result {
	return Result{Title: s.Title, Day: time.Now().Format(time.DateOnly), Machine: proc.Machine(), Options: o}
}

// Round holds the figures of one round.
type Round struct {
	Read      Step `json:"read"`
	Write     Step `json:"write"`
	Increment Step `json:"increment"`
	Paced     Step `json:"paced"` // half reads and half writes, at PacedRate
}

// Step holds the figures of one turn.
type Step struct {
	CPU    time.Duration `json:"cpu_ns"` // of all servers, for one successful operation
	P99    time.Duration `json:"p99_ns"`
	Done   int64         `json:"done"`
	Failed int64         `json:"failed"`
	Unsent int64         `json:"unsent"` // operations that were due, but found no free client
}

// Measure measures the CPU time and the latency of a system.
func Measure(ctx context.Context, s System, o Options, tempDir string, progress io.Writer) (Result, error) {
	r := newResult(s, o)
	r.Options.KillWrites = 0 // it does not affect these figures
	version, err := onCluster(ctx, s, o, tempDir, progress, func(ctx context.Context, m *measurement) error { return m.costs(ctx, s, &r) })
	r.Version = version
	return r, err
}

// onCluster starts a system in a new directory below tempDir, calls run, and stops the system. After a failure the directory is kept for its logs.
func onCluster(ctx context.Context, s System, o Options, tempDir string, progress io.Writer, run func(context.Context, *measurement) error) (version string, _ error) {
	return bench.InWorkDir(ctx, o, tempDir, func(ctx context.Context, o Options, dir string) (string, error) {
		c, err := newCluster(dir)
		if err != nil {
			return "", err
		}
		defer c.stop()
		m := newMeasurement(o, c)
		began := time.Now()
		m.logf = func(format string, args ...any) {
			_, _ = fmt.Fprintf(progress, "%s, %s: %s\n", s.Name, time.Since(began).Round(time.Second), fmt.Sprintf(format, args...))
		}
		m.logf("starting three nodes")
		m.store, err = s.Start(ctx, c)
		if err != nil {
			return "", err
		}
		version, err := m.store.Version(ctx)
		if err != nil {
			return "", fmt.Errorf("ask for the version: %w", err)
		}
		return version, run(ctx, m)
	})
}

type measurement struct {
	Options
	cluster *Cluster
	store   Store
	values  *load.Values
	logf    func(format string, args ...any)
}

func newMeasurement(o Options, c *Cluster) *measurement {
	shape := load.Options{ValueMin: ValueSize, ValueMax: ValueSize, Compressible: 0.5}
	return &measurement{Options: o, cluster: c, values: load.NewValues(shape, load.NewPool(shape), nil)}
}

// costs fills in the figures of the warm-up and of the rounds.
func (m *measurement) costs(ctx context.Context, s System, r *Result) error {
	m.logf("loading %d keys", m.Keys)
	err := forEach(ctx, m.Keys, 0, func(ctx context.Context, n int64) error {
		return retry(ctx, slowAttempt, func(ctx context.Context) error { return m.write(ctx, n) })
	})
	if err != nil {
		return fmt.Errorf("load the keys: %w", err)
	}
	err = retry(ctx, slowAttempt, m.checkCounter)
	if err != nil {
		return err
	}
	r.WarmUp, r.Steady, err = m.warm(ctx, s)
	if err != nil {
		return fmt.Errorf("warm up: %w", err)
	}
	for i := range m.Rounds {
		round, err := m.round(ctx)
		if err != nil {
			return fmt.Errorf("round %d: %w", i+1, err)
		}
		m.logf("round %d of %d: read %d us, write %d us, increment %d us, p99 %s ms", i+1, m.Rounds,
			round.Read.CPU.Microseconds(), round.Write.CPU.Microseconds(), round.Increment.CPU.Microseconds(), load.Millis(round.Paced.P99))
		r.Rounds = append(r.Rounds, round)
	}
	return nil
}

// A warm-up consists of equal windows.
const (
	mostWindows     = 12
	comparedWindows = 3
	steadyWithin    = 0.05
)

// warm loads the system until its cost is steady, or until its limit.
// A system with a JIT compiler always gets the whole limit, because its cost falls in steps with plateaus between them.
func (m *measurement) warm(ctx context.Context, system System) (took time.Duration, ok bool, _ error) {
	window := cmp.Or(m.WarmUp, system.WarmUp) / mostWindows
	var costs []time.Duration
	for len(costs) < mostWindows && (system.JIT || !steady(costs)) {
		s, err := m.window(ctx, window, system.JIT)
		if err != nil {
			return 0, false, err
		}
		costs = append(costs, s.CPU)
		m.logf("warming up, window %d of at most %d: %d us", len(costs), mostWindows, s.CPU.Microseconds())
	}
	return window * time.Duration(len(costs)), steady(costs), nil
}

// window measures one window of a warm-up. At full load on few cores, a JIT compiler's threads wait behind the threads of the requests
// most of the time, and the cost looks steady long before the code is compiled. So such a system first gets only a few clients.
func (m *measurement) window(ctx context.Context, span time.Duration, jit bool) (Step, error) {
	mix := []operation{m.read, m.write, m.increment}
	if jit {
		span /= 5
		_, err := m.step(ctx, load.Options{Duration: 4 * span, Clients: 3}, mix...)
		if err != nil {
			return Step{}, err
		}
	}
	return m.step(ctx, load.Options{Duration: span}, mix...)
}

// steady reports whether the last windows cost about as much as the windows before them.
func steady(costs []time.Duration) bool {
	if len(costs) < 2*comparedWindows {
		return false
	}
	var last, before time.Duration
	for i := len(costs) - comparedWindows; i < len(costs); i++ {
		last, before = last+costs[i], before+costs[i-comparedWindows]
	}
	return math.Abs(float64(last-before)) <= steadyWithin*float64(before)
}

// round measures latency right after the reads, so that the backlog of writes at full speed does not count as latency.
func (m *measurement) round(ctx context.Context) (r Round, err error) {
	for _, turn := range []struct {
		figures *Step
		rate    float64
		mix     []operation
	}{
		{&r.Read, 0, []operation{m.read}},
		{&r.Paced, PacedRate, []operation{m.read, m.write}},
		{&r.Write, 0, []operation{m.write}},
		{&r.Increment, 0, []operation{m.increment}},
	} {
		*turn.figures, err = m.step(ctx, load.Options{Duration: m.Turn, Rate: turn.rate}, turn.mix...)
		if err != nil {
			break
		}
	}
	return r, err
}

// step sends equal shares of the operations to random keys. Without a Rate, clients send as fast as replies arrive.
func (m *measurement) step(ctx context.Context, o load.Options, mix ...operation) (Step, error) {
	before, err := m.cluster.cpu()
	if err != nil {
		return Step{}, cmp.Or(m.cluster.failure(), err)
	}
	ctx, abort := context.WithCancelCause(ctx)
	defer abort(nil)
	report := drive(ctx, o, func(ctx context.Context) error {
		err := attempt(ctx, slowAttempt, func(ctx context.Context) error { return mix[rand.IntN(len(mix))](ctx, rand.Int64N(m.Keys)) })
		if errors.Is(err, errWrongValue) {
			abort(err)
		}
		return err
	})
	after, err := m.cluster.cpu()
	if err = cmp.Or(context.Cause(ctx), m.cluster.failure(), err); err != nil {
		return Step{}, err
	}
	done, failed := report.All.Count, report.ErrorCount()
	if done == 0 {
		return Step{}, fmt.Errorf("no operation succeeded; errors: %s", load.ErrorList(report.Errors))
	}
	if failed > 0 {
		m.logf("%d of %d operations failed: %s", failed, done+failed, load.ErrorList(report.Errors))
	}
	return Step{CPU: (after - before) / time.Duration(done), P99: report.All.P99, Done: done, Failed: failed, Unsent: report.Unsent}, nil
}

// operation sends one request for key number n.
type operation func(ctx context.Context, n int64) error

var errWrongValue = errors.New("the value is missing or wrong")

// stampSize bytes of a value differ in each write, because MongoDB skips a write that changes nothing.
const stampSize = 8

func key(n int64) string { return "user" + strconv.FormatInt(n, 10) }

func (m *measurement) write(ctx context.Context, n int64) error { return m.writeTo(ctx, m.store, n) }

func (m *measurement) writeTo(ctx context.Context, driver Writer, n int64) error {
	value := bytes.Clone(m.values.Of(n))
	binary.LittleEndian.PutUint64(value, rand.Uint64())
	return driver.Set(ctx, key(n), value)
}

func (m *measurement) read(ctx context.Context, n int64) error {
	got, err := m.store.Get(ctx, key(n))
	if err == nil && (len(got) != ValueSize || !bytes.Equal(got[stampSize:], m.values.Of(n)[stampSize:])) {
		return fmt.Errorf("read %s: %w", key(n), errWrongValue)
	}
	return err
}

func (m *measurement) increment(ctx context.Context, n int64) error {
	_, err := m.store.Increment(ctx, "count"+key(n))
	return err
}

// checkCounter fails unless increments count, since a driver that did nothing would look cheap.
func (m *measurement) checkCounter(ctx context.Context) error {
	first, err := m.store.Increment(ctx, "checked")
	if err != nil {
		return err
	}
	second, err := m.store.Increment(ctx, "checked")
	if err == nil && second != first+1 {
		return fmt.Errorf("two increments returned %d and %d", first, second)
	}
	return err
}
