package bench

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/rondokv/rondo/bench/load"
	"github.com/rondokv/rondo/bench/raw"
)

// Probe puts the loads of Compare on a server that its caller runs: 50 raw connections, 100-byte values. Each key always gets the
// same random value, so that it can be verified. One goroutine at a time uses Run.
type Probe struct {
	o    Options
	pool []byte
	runs uint64 // so that no burst repeats the keys of an earlier one, which the server has cached
}

// NewProbe returns a Probe. All of them have the same keys and values.
func NewProbe() *Probe {
	o := DefaultCompareOptions().Options
	return &Probe{o: o, pool: load.NewPool(load.Options{Seed: seed, ValueMax: o.ValueSize})}
}

// Burst is one load of a Probe.
type Burst struct {
	Addr   string // IPv4 address and port
	PID    int
	Cell                 // of Set, Get or GetMiss
	Keys   int64         // key numbers 0 to Keys-1
	Span   time.Duration // of requests on uniformly chosen keys; 0 = each key from First on once
	First  int64
	Settle time.Duration // longest wait afterwards for the server to be quiet; its work meanwhile counts in Sample.CPUPerOp
}

// Entry returns key number n and its value.
func (p *Probe) Entry(n int64) (key, value string) {
	return string(load.AppendKey(nil, keyPrefix, n)), string(load.NewValues(load.Options{ValueMin: p.o.ValueSize}, p.pool, nil).Of(n))
}

// Run sends a burst. A reply that the cell does not expect is an error.
func (p *Probe) Run(ctx context.Context, b Burst) (Sample, error) {
	if err := cmp.Or(
		load.Expect(b.Command == Set || b.Command == Get || b.Command == GetMiss, "command", b.Command, "set, get or get_miss"),
		load.Expect(b.Pipeline > 0 && b.Pipeline <= load.MaxPipeline, "pipeline", b.Pipeline, "1 to 100000"),
		load.Expect(b.First >= 0 && b.First < b.Keys && b.Keys <= load.MaxKeys, "keys", b.Keys, "more than first, up to 1e12"),
	); err != nil {
		return Sample{}, err
	}
	client, err := raw.Dial([]string{b.Addr}, p.o.Clients)
	if err != nil {
		return Sample{}, err
	}
	defer client.Close()
	s, err := metered(func() (Sample, error) {
		res, err := client.Send(ctx, p.load(b))
		return rawSample(res), err
	}, b.PID)
	if err != nil {
		return s, fmt.Errorf("%s: %w", b.Cell, err)
	}
	later, _, err := Settle(ctx, b.PID, Quiet{For: quietFor, Limit: b.Settle})
	s.CPUPerOp += perOp(later, s.Operations)
	return s, err
}

func (p *Probe) load(b Burst) raw.Load {
	o := p.o
	o.Keys = b.Keys
	p.runs++
	r := newRequests(b.Command, o, p.pool)
	r.keyed, r.rng = true, rand.New(rand.NewPCG(seed, p.runs))
	l := raw.Load{Requests: []raw.Requests{r}, Pipeline: b.Pipeline, Span: b.Span}
	if b.Span <= 0 {
		r.ordered, r.at, l.Count = true, b.First, b.Keys-b.First
	}
	return l
}
