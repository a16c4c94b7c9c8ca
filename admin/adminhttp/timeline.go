package adminhttp

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/rondokv/rondo/admin/adminapi"
	"github.com/rondokv/rondo/cluster/member"
	"github.com/rondokv/rondo/cluster/view/ask"
	"github.com/rondokv/rondo/engine"
	"github.com/rondokv/rondo/internal/stdx"
	"github.com/rondokv/rondo/server/stats"
)

const (
	pointEvery = 30 * time.Second
	keptPoints = int(time.Hour / pointEvery)
	// timelineBody makes ask.Stats return a NodeTimeline.
	timelineBody = "timeline"
)

// Timeline is the last hour of the members that are up, for the charts of the console.
type Timeline struct {
	NowMs    int64          `json:"now_ms"` // by this node's clock
	StepMs   int64          `json:"step_ms"`
	LimitsNs []int64        `json:"limits_ns"` // of Point.Latency, as in adminapi.Latency
	Nodes    []NodeTimeline `json:"nodes"`
}

// NodeTimeline has the points of one node, oldest first.
type NodeTimeline struct {
	ID     string  `json:"id"`
	Points []Point `json:"points"`
}

// Point has a node's figures for one step. Requests and Latency are nil if the step has no adminapi.Baseline.
type Point struct {
	TimeMs      int64    `json:"time_ms"` // the end of the step: a multiple of StepMs, so that the points of all nodes line up
	MemoryBytes int64    `json:"memory_bytes"`
	DiskBytes   int64    `json:"disk_bytes"`
	Requests    *float64 `json:"requests,omitempty"` // per second
	Latency     []int64  `json:"latency,omitempty"`
}

// Timeline asks all members for their points. The result is shared, so do not change it.
func (api *API) Timeline(ctx context.Context) Timeline {
	return api.watched.timeline.get(ctx, gatheredFor, func() Timeline {
		nodes, _ := gather(api, ask.Stats, []byte(timelineBody), api.watched.recorder.timeline(api.node.Store), func(n NodeTimeline) string { return n.ID })
		return Timeline{NowMs: time.Now().UnixMilli(), StepMs: pointEvery.Milliseconds(), LimitsNs: latencyOf(new(stats.Snapshot)).LimitsNs, Nodes: nodes}
	})
}

// recorder keeps a node's latest points in memory.
type recorder struct {
	stop context.CancelFunc
	done sync.WaitGroup

	mu     sync.Mutex
	points []Point // at most keptPoints
}

func (r *recorder) start(sample func() adminapi.NodeStats) {
	ctx, stop := context.WithCancel(context.Background())
	r.stop = stop
	r.done.Go(func() {
		var before adminapi.NodeStats
		for {
			// The second keeps a timer that fires early by the wall clock from recording a step twice.
			next := time.Now().Add(pointEvery + time.Second).Truncate(pointEvery)
			if stdx.Sleep(ctx, time.Until(next)) != nil {
				return
			}
			now := sample()
			if !now.Starting {
				r.add(pointOf(next, before, now))
			}
			before = now
		}
	})
}

func (r *recorder) close() {
	r.stop()
	r.done.Wait()
}

func (r *recorder) add(p Point) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.points = slices.DeleteFunc(r.points, func(old Point) bool { return old.TimeMs >= p.TimeMs }) // the clock was set back
	if len(r.points) == keptPoints {
		r.points = slices.Delete(r.points, 0, 1)
	}
	r.points = append(r.points, p)
}

func (r *recorder) all() []Point {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.points)
}

// timeline returns the points under the id of the node's store.
func (r *recorder) timeline(store *engine.Store) NodeTimeline {
	id, _, _ := store.Identity()
	return NodeTimeline{ID: member.HexID(id), Points: r.all()}
}

func pointOf(at time.Time, before, now adminapi.NodeStats) Point {
	p := Point{TimeMs: at.UnixMilli(), MemoryBytes: now.MemoryBytes, DiskBytes: now.DiskBytes}
	if base, ok := adminapi.Baseline(before, now); ok {
		p.Requests = new(float64(now.Commands-base.Commands) / (now.UptimeSeconds - base.UptimeSeconds))
		p.Latency = now.Latency.Since(base.Latency).Counts
	}
	return p
}
