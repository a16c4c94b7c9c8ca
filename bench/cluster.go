package bench

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"time"

	"github.com/rondokv/rondo/bench/load"
	"github.com/rondokv/rondo/bench/raw"
	"github.com/rondokv/rondo/internal/proc"
)

// MeasureCluster starts a Rondo cluster and what it is compared with, loads each over all its slots, and prints what an
// operation costs all processes of a system together. In each round every cell of every system has a turn, the systems next
// to each other, in the opposite order every other round.
//
// Unlike Compare it neither pins nor freezes anybody: nodes that stand still would be taken for dead. What a system does in the
// background between its turns is measured and printed apart.
func MeasureCluster(ctx context.Context, o ClusterOptions, out io.Writer) (ClusterReport, error) {
	r, err := InWorkDir(ctx, o.withDefaults(), o.TempDir, measureCluster)
	if err != nil {
		return r, err
	}
	return r, o.publish(r, out)
}

// What systems are called in the table.
const (
	redisName   = "redis"
	againstName = "against"
	rondoName   = "rondo"
)

func measureCluster(ctx context.Context, o ClusterOptions, work string) (r ClusterReport, err error) {
	var loads []*clusterLoad
	defer func() {
		for _, l := range loads {
			err = errors.Join(err, l.system.end())
		}
	}()
	add := func(s *system, err error) error {
		if err == nil {
			loads = append(loads, newClusterLoad(o, s))
		}
		return err
	}
	if o.Redis != "" {
		err = add(startReplicated(ctx, o, redisName, filepath.Join(work, redisName)))
	}
	if err == nil && o.Against != "" {
		err = add(startRondo(ctx, o, againstName, o.Against, filepath.Join(work, againstName)))
	}
	if err == nil {
		err = add(startRondo(ctx, o, rondoName, o.Rondo, filepath.Join(work, rondoName)))
	}
	if err != nil {
		return r, err
	}
	for _, l := range loads {
		if err := l.fill(ctx); err != nil {
			return r, fmt.Errorf("%s: load: %w", l.system.name, err)
		}
	}
	if err := rounds(ctx, o, loads); err != nil {
		return r, err
	}
	r = newClusterReport(o, loads)
	rondo := loads[len(loads)-1]
	if o.RedisBenchmark != "" {
		if r.OneSlot, err = rondo.oneSlot(ctx); err != nil {
			return r, err
		}
	}
	for _, l := range loads {
		if o.Profile == "" || l.system.name == redisName {
			continue
		}
		profiles, err := l.profile(ctx)
		if err != nil {
			return r, fmt.Errorf("%s: %w", l.system.name, err)
		}
		r.Profiles = append(r.Profiles, profiles...)
	}
	return r, nil
}

// rounds gives every system its turns. The order of cells and systems is turned about every other round.
func rounds(ctx context.Context, o ClusterOptions, loads []*clusterLoad) error {
	cells := o.cells()
	for round := range o.Rounds {
		for _, j := range Turns(len(cells), round) {
			for _, i := range Turns(len(loads), round) {
				if err := loads[i].turns(ctx, cells[j]); err != nil {
					return fmt.Errorf("%s: %s: %w", loads[i].system.name, cells[j], err)
				}
			}
		}
		logf(o.Progress, "round %d of %d done", round+1, o.Rounds)
	}
	return nil
}

// clusterLoad is one system under measurement.
type clusterLoad struct {
	o      ClusterOptions
	system *system
	slots  *slotMap  // nil: all keys are at the entry
	keys   [][]int64 // by the slot map's addresses
	pool   []byte
	keyed  bool // the fill shuffles the keys, and each value follows from its key
	cells  []ClusterCellReport

	seen   bool // a turn has ended
	last   proc.CPUTimes
	idle   time.Duration // CPU between turns
	writes int64         // SETs in turns
	voided int           // turns that were had again
}

func newClusterLoad(o ClusterOptions, s *system) *clusterLoad {
	l := &clusterLoad{o: o, system: s, pool: load.NewPool(load.Options{Seed: seed, ValueMax: o.ValueSize})}
	for _, c := range o.cells() {
		if s.levels || c.Level == o.lastLevel(c.Cell) {
			l.cells = append(l.cells, ClusterCellReport{ClusterCell: c})
		}
	}
	return l
}

// route learns which key is whose.
func (l *clusterLoad) route(ctx context.Context) error {
	if !l.system.levels {
		return nil
	}
	m, err := askSlots(ctx, l.system.entry())
	if err != nil {
		return err
	}
	if l.slots == nil || !l.slots.same(m) {
		l.slots, l.keys = m, m.split(keyPrefix, l.o.Keys)
	}
	return nil
}

// addrs are where connections go, in turn.
func (l *clusterLoad) addrs() []string {
	if l.slots == nil {
		return []string{l.system.entry()}
	}
	return l.slots.addrs
}

// requests makes what is sent to each of the addresses.
func (l *clusterLoad) requests(c Command) []raw.Requests {
	all := make([]raw.Requests, len(l.addrs()))
	for i := range all {
		all[i] = l.nodeRequests(c, i)
	}
	return all
}

// nodeRequests ask for the keys of node i.
func (l *clusterLoad) nodeRequests(c Command, i int) *requests {
	r := newRequests(c, l.o.Options, l.pool)
	if l.slots != nil {
		r.subset = l.keys[i]
	}
	return r
}

// fill sets every key once: node by node, for each connection takes its keys from its node's list. A node whose replies were
// not all good gets its keys again.
func (l *clusterLoad) fill(ctx context.Context) error {
	begin := time.Now()
	for i := 0; ; i++ {
		if err := l.route(ctx); err != nil {
			return err
		}
		if i >= len(l.addrs()) {
			break
		}
		for try := 1; ; try++ {
			err := l.fillNode(ctx, i)
			if err == nil {
				break
			}
			if try == turnTries || !errors.Is(err, raw.ErrReplies) {
				return err
			}
			logf(l.o.Progress, "%s: the load of node %d is repeated: %v", l.system.name, i+1, err)
		}
	}
	logf(l.o.Progress, "%-8s loaded %d keys in %.1f s", l.system.name, l.o.Keys, time.Since(begin).Seconds())
	return nil
}

// fillNode sets the keys of one of the addresses.
func (l *clusterLoad) fillNode(ctx context.Context, i int) error {
	r, count := l.nodeRequests(Set, i), l.o.Keys
	if l.slots != nil {
		count = int64(len(l.keys[i]))
	}
	r.ordered = true
	if l.keyed {
		order := load.NewPermutation(count, seed+1) // with seed, the popular keys would be the oldest
		r.keyed, r.scatter = true, &order
	}
	client, err := raw.Dial(l.addrs()[i:i+1], l.o.Clients)
	if err != nil {
		return err
	}
	defer client.Close()
	res, err := client.Run(ctx, raw.Load{Requests: []raw.Requests{r}, Pipeline: clusterFillDepth, Count: count})
	if err == nil && res.Moved > 0 {
		err = fmt.Errorf("%w: %d keys were not set, but sent elsewhere", raw.ErrReplies, res.Moved)
	}
	return errors.Join(err, res.Check())
}

// clusterFillDepth is the pipeline that fills the key space.
const clusterFillDepth = 16

// turns measures a cell once. A turn in which a reply was an error is void and has to be had again: on a busy machine a
// node may be taken for dead for a moment, its slots go to another, and connections are told so.
func (l *clusterLoad) turns(ctx context.Context, cell ClusterCell) error {
	at := slices.IndexFunc(l.cells, func(r ClusterCellReport) bool { return r.ClusterCell == cell })
	if at < 0 {
		return nil // a system without levels is measured once a round, beside the last level
	}
	report := &l.cells[at]
	for try := 1; ; try++ {
		sample, err := l.turn(ctx, cell)
		if err == nil {
			report.Samples = append(report.Samples, sample)
			return nil
		}
		if try == turnTries || !errors.Is(err, raw.ErrReplies) {
			return err
		}
		l.voided++
		logf(l.o.Progress, "%s: %s: a turn is void: %v", l.system.name, cell, err)
	}
}

// turnTries is how often a turn is tried.
const turnTries = 5

// turn is one turn of a cell.
func (l *clusterLoad) turn(ctx context.Context, cell ClusterCell) (Sample, error) {
	before, err := cpuOf(pids(l.system.nodes))
	if err != nil {
		return Sample{}, err
	}
	if l.seen {
		l.idle += before.Sub(l.last).Total
	}
	client, err := l.connect(ctx, cell)
	if err != nil {
		return Sample{}, err
	}
	defer client.close()
	if l.o.WarmUp > 0 {
		if _, err := client.run(l.o.WarmUp); err != nil && !errors.Is(err, raw.ErrReplies) {
			return Sample{}, err
		}
	}
	sample, err := l.system.metered(func() (Sample, error) { return client.run(l.o.Duration) })
	var after error
	l.last, after = cpuOf(pids(l.system.nodes))
	l.seen = true
	if cell.Command == Set {
		l.writes += sample.Operations
	}
	return sample, errors.Join(err, after)
}
