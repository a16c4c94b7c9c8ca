package bench

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/rondokv/rondo/bench/load"
	"github.com/rondokv/rondo/bench/raw"
)

// clusterClient loads a system with the requests of one cell. What run returns with raw.ErrReplies was measured, but is void.
type clusterClient struct {
	run   func(span time.Duration) (Sample, error)
	close func()
}

// connect opens the connections of a turn, which have the cell's level.
func (l *clusterLoad) connect(ctx context.Context, cell ClusterCell) (clusterClient, error) {
	if err := l.route(ctx); err != nil {
		return clusterClient{}, err
	}
	if l.o.Driver == GoRedis {
		return l.connectGoRedis(ctx, cell)
	}
	return l.connectRaw(ctx, cell)
}

// connectRaw uses the raw client: each connection is to one node and asks for keys of that node alone, so a pipeline is never split.
func (l *clusterLoad) connectRaw(ctx context.Context, cell ClusterCell) (clusterClient, error) {
	addrs := l.addrs()
	if cell.Command == IncrHot && l.slots != nil {
		addrs = []string{addrs[l.slots.of[keySlot([]byte(hotKey))]]}
	}
	client, err := raw.Dial(addrs, l.o.Clients)
	if err != nil {
		return clusterClient{}, err
	}
	if l.system.levels {
		setLevel := slices.Repeat([]raw.Requests{new(requests).compile("CONSISTENCY " + cell.Level)}, len(addrs))
		// Each connection fires once at first, and then there is nothing left to send.
		if _, err := client.Send(ctx, raw.Load{Requests: setLevel, Pipeline: 1, Count: int64(l.o.Clients)}); err != nil {
			client.Close()
			return clusterClient{}, fmt.Errorf("set the level: %w", err)
		}
	}
	reqs := l.requests(cell.Command)
	run := func(span time.Duration) (Sample, error) {
		res, err := client.Send(ctx, raw.Load{Requests: reqs, Pipeline: cell.Pipeline, Span: span})
		return rawSample(res), err
	}
	return clusterClient{run, client.Close}, nil
}

// connectGoRedis uses go-redis, as an application would: it splits a pipeline by nodes and waits for all parts.
func (l *clusterLoad) connectGoRedis(ctx context.Context, cell ClusterCell) (clusterClient, error) {
	o := load.Options{
		Addrs: slices.Clone(l.addrs()), Clients: l.o.Clients, Pipeline: cell.Pipeline,
		Keys: l.o.Keys, KeyPrefix: keyPrefix, ValueMin: l.o.ValueSize, ValueMax: l.o.ValueSize,
	}.WithDefaults()
	if l.system.levels {
		o.Topology, o.Level = load.Cluster, cell.Level
	}
	if cell.Command == Get {
		o.ReadRatio = 1
	}
	t, err := load.Dial(ctx, o)
	run := func(span time.Duration) (Sample, error) {
		o.Duration = span
		r, err := load.Drive(ctx, o, t)
		if err == nil && r.ErrorCount()+r.Misses > 0 {
			err = fmt.Errorf("%w: errors %s, missing keys %d", raw.ErrReplies, load.ErrorList(r.Errors), r.Misses)
		}
		return sampleOf(r), err
	}
	return clusterClient{run, func() { _ = t.Close() }}, err // by then the measurement is over
}

// sampleOf has the figures that a go-redis load knows.
func sampleOf(r load.Report) Sample {
	return Sample{Operations: r.All.Count, Elapsed: r.Elapsed, Throughput: r.Throughput, Latency: r.All}
}
