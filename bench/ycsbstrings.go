package bench

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync/atomic"

	"github.com/redis/go-redis/v9"

	"github.com/rondokv/rondo/bench/load"
	"github.com/rondokv/rondo/bench/raw"
	"github.com/rondokv/rondo/bench/ycsb"
)

// choices are the ways to choose keys that a command is measured with. No key is popular where each is used once.
func (c Command) choices() []ycsb.Choice {
	if c == GetMiss || c == Del || c.creates() {
		return []ycsb.Choice{ycsb.Uniform}
	}
	return []ycsb.Choice{ycsb.Uniform, ycsb.Zipfian}
}

// StringCells is the number of commands on strings, with each choice of keys.
func (o YCSBOptions) StringCells() (n int) {
	for _, c := range stringCommands() {
		n += len(c.choices())
	}
	return n
}

// stringOptions describe the keys and values of the commands on strings, which are those of Compare.
func (o YCSBOptions) stringOptions() CompareOptions {
	return CompareOptions{Options: Options{Keys: o.Keys, Clients: o.Clients, Progress: o.Progress}, ServerCore: o.ServerCore}.withDefaults()
}

// deletes bounds the keys that the turns of DEL take, with their warm-ups.
func (o YCSBOptions) deletes() int64 {
	return int64(o.Rounds) * (int64((1+ycsbWarmUp)*o.Rate*o.StringDuration.Seconds()) + 2)
}

// measureStrings gives new servers the commands on strings. All cells share them: at a fixed rate a cell leaves little behind,
// and the same at each server. No cell after DEL uses the keys that it takes.
func measureStrings(ctx context.Context, o YCSBOptions, sides []*ycsbSide) (cells []YCSBCell, err error) {
	for _, s := range sides {
		if err := s.startStrings(ctx); err != nil {
			return nil, fmt.Errorf("%s: %w", s.server.Name, err)
		}
	}
	for _, c := range stringCommands() {
		for _, choice := range c.choices() {
			cell := YCSBCell{Workload: strings.ToUpper(string(c)), Choice: choice, Rate: o.Rate}
			cell, err := measureYCSBCell(ctx, o, sides, cell, func(s *ycsbSide) openTurn { return s.stringTurn(c, choice) })
			if err != nil {
				return nil, err
			}
			for i, r := range cell.Results {
				if r.Misses > 0 {
					return nil, fmt.Errorf("%s: %s: %w: %d of %d are not what the cell expects", sides[i].server.Name, c, raw.ErrReplies, r.Misses, r.Count)
				}
			}
			cells = append(cells, cell)
		}
	}
	return cells, nil
}

// startStrings replaces the server by one that holds small and large strings, and freezes it.
func (s *ycsbSide) startStrings(ctx context.Context) error {
	if err := s.end(); err != nil {
		return err
	}
	o := s.o.stringOptions()
	s.pool = load.NewPool(load.Options{Seed: seed, ValueMax: largeSize})
	filler := side{Host: s.Host, o: &o, pool: s.pool, loaded: map[string]bool{}}
	defer filler.leave()
	err := filler.start(ctx)
	s.Host = filler.Host
	if err != nil {
		return err
	}
	if err := errors.Join(filler.enter(ctx, Cell{Get10K, 1}), s.proc.thaw()); err != nil {
		return err
	}
	if err := s.connect(ctx); err != nil {
		return err
	}
	return s.proc.freeze()
}

func (s *ycsbSide) stringTurn(c Command, choice ycsb.Choice) openTurn {
	space := s.o.stringOptions().row(c).space
	o := load.Options{Keys: space.keys, Distribution: load.Distribution(choice), ValueMax: space.valueSize}.WithDefaults()
	once := &eachOnce{keys: space.keys, order: load.NewPermutation(space.keys, o.Seed)}
	return openTurn{rate: s.o.Rate, span: s.o.StringDuration, newDoer: func(_ int, rng *rand.Rand) load.Doer {
		s.streams++
		rng = rand.New(rand.NewPCG(rng.Uint64(), s.streams))
		w := &stringWorker{client: s.target.Client(0), command: c, space: space, keys: load.NewChooser(o, rng), values: load.NewValues(o, s.pool, rng)}
		if c == Del || c.creates() {
			w.keys = once
		}
		return w
	}}
}

// eachOnce is a chooser that workers share, and that repeats no key before it has used all.
type eachOnce struct {
	order load.Permutation
	keys  int64
	taken atomic.Int64
}

func (e *eachOnce) Next() int64 { return e.order.Apply(e.taken.Add(1) % e.keys) }

// stringWorker sends one command on strings. A reply that its cell does not expect counts as a miss.
type stringWorker struct {
	client  redis.UniversalClient
	command Command
	space   keySpace
	keys    load.Chooser
	values  *load.Values
}

func (w *stringWorker) Do(ctx context.Context, n int, b *load.Batch) {
	for range n {
		k, expected, err := w.send(ctx, string(load.AppendKey(make([]byte, 0, 64), w.space.prefix, w.keys.Next())))
		if err != nil && !errors.Is(err, redis.Nil) {
			b.Errs = append(b.Errs, err)
			continue
		}
		b.Done[k]++
		if !expected {
			b.Misses++
		}
	}
}

func (w *stringWorker) send(ctx context.Context, key string) (k load.Kind, expected bool, err error) {
	write := func(want any, args ...any) (load.Kind, bool, error) {
		got, err := w.client.Do(ctx, args...).Result()
		return load.Writes, got == want, err
	}
	switch w.command {
	case Get, Get10K:
		v, err := w.client.Get(ctx, key).Result()
		return load.Reads, len(v) == w.space.valueSize, err
	case GetMiss:
		err := w.client.Get(ctx, key).Err()
		return load.Reads, errors.Is(err, redis.Nil), err
	case SetEx:
		return write("OK", "SET", key, w.values.Next(), "EX", longTTL)
	case SetNXEx:
		return write("OK", "SET", key, w.values.Next(), "NX", "EX", longTTL)
	case IncrNew:
		return write(int64(1), "INCR", key)
	case Expire:
		return write(int64(1), "EXPIRE", key, longTTL)
	case Del:
		return write(int64(1), "DEL", key)
	}
	return write("OK", "SET", key, w.values.Next())
}
