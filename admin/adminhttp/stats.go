package adminhttp

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/rondokv/rondo/admin/adminapi"
	"github.com/rondokv/rondo/cluster/member"
	"github.com/rondokv/rondo/cluster/view/ask"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/engine"
	"github.com/rondokv/rondo/server"
	"github.com/rondokv/rondo/server/stats"
)

const (
	// answerWithin is how long a member may take to send its stats or its activity. Members that are down are not asked.
	answerWithin = time.Second
	// gatheredFor is how long the answers of the members are reused, so their work does not grow with the viewers of one node.
	gatheredFor = 500 * time.Millisecond
	// ownFor is how long a node reuses its own answer, so its work does not grow with the number of nodes that ask.
	ownFor = 200 * time.Millisecond
)

// cached is a value that is made again when it is old. Callers that come while it is being made share the result.
type cached[T any] struct {
	mu    sync.Mutex
	value T
	at    time.Time
}

// get returns the value, which the caller must not change. It returns the zero value if ctx has ended before the value was needed.
func (c *cached[T]) get(ctx context.Context, keep time.Duration, build func() T) (value T) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.at.IsZero() || time.Since(c.at) >= keep {
		if ctx.Err() != nil {
			return value
		}
		c.value = build()
		c.at = time.Now()
	}
	return c.value
}

// watched holds the state behind Stats, Timeline and Activity.
type watched struct {
	started     time.Time
	stats       cached[adminapi.Stats]
	ownStats    cached[adminapi.NodeStats]
	timeline    cached[Timeline]
	recorder    recorder
	activity    cached[adminapi.Activity]
	ownActivity cached[nodeActivity]
}

// Stats returns a recent sample of each member. The result is shared, so do not change it.
func (api *API) Stats(ctx context.Context) adminapi.Stats {
	return api.watched.stats.get(ctx, gatheredFor, func() adminapi.Stats {
		nodes, missing := gather(api, ask.Stats, nil, api.ownStats(), func(n adminapi.NodeStats) string { return n.ID })
		return adminapi.Stats{Nodes: nodes, Missing: missing}
	})
}

func (api *API) getStats(w http.ResponseWriter, r *http.Request) {
	stats := api.Stats(r.Context())
	if !api.ShowsUsers(r) {
		stats = stats.WithoutUsers()
	}
	writeCompact(w, stats)
}

// writeCompact is writeJSON without indentation, for large replies that programs poll.
func writeCompact(w http.ResponseWriter, v any) {
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("Cache-Control", "no-store")
	_ = json.NewEncoder(w).Encode(v) // an error means that the client has gone
}

// AnswerStats answers ask.Stats.
func (api *API) AnswerStats(_ object.NodeID, body []byte) ([]byte, error) {
	if string(body) == timelineBody {
		return json.Marshal(api.watched.recorder.timeline(api.node.Store))
	}
	return json.Marshal(api.ownStats())
}

// gather asks the other members a question, and returns their answers and own, sorted by node id. missing has the other members.
func gather[T any](api *API, q ask.Question, body []byte, own T, idOf func(T) string) (answers []T, missing []string) {
	_, m := api.progress()
	if m == nil {
		return []T{own}, []string{}
	}
	var bodies [][]byte
	if core := m.Core(); core != nil {
		bodies = core.AskAllWithin(q, body, answerWithin)
	}
	var members []string
	for _, d := range m.View().Document.Members {
		members = append(members, member.HexID(object.NodeID(d.ID)))
	}
	return collate(own, bodies, members, idOf)
}

// collate decodes the answers of members. A member with an empty answer counts as missing.
func collate[T any](own T, bodies [][]byte, members []string, idOf func(T) string) (answers []T, missing []string) {
	answers, missing = []T{own}, []string{}
	answered := map[string]bool{idOf(own): true}
	for _, body := range bodies {
		var answer T
		if json.Unmarshal(body, &answer) == nil && idOf(answer) != "" && !answered[idOf(answer)] {
			answers, answered[idOf(answer)] = append(answers, answer), true
		}
	}
	for _, id := range members {
		if !answered[id] {
			missing = append(missing, id)
		}
	}
	slices.SortFunc(answers, func(a, b T) int { return cmp.Compare(idOf(a), idOf(b)) })
	slices.Sort(missing)
	return answers, missing
}

func (api *API) ownStats() adminapi.NodeStats {
	return api.watched.ownStats.get(context.Background(), ownFor, func() adminapi.NodeStats {
		n := api.sample()
		if api.node.Files != nil { // not in sample, which also runs while nobody asks
			n.Files = api.node.Files()
		}
		return n
	})
}

// unknownFreeBytes is more than any disk has. The store reports such a figure if the file system does not know its free space.
const unknownFreeBytes = 1 << 60

// sample reads this node's figures.
func (api *API) sample() adminapi.NodeStats {
	id, inc, _ := api.node.Store.Identity()
	store := api.node.Store.Metrics()
	n := adminapi.NodeStats{
		ID: member.HexID(id), Incarnation: uint64(inc), Starting: true, MemoryLimitBytes: api.node.MemoryLimit, DiskBytes: store.DiskBytes,
		Unwritable: unwritableText(api.node.Store.Writable()), Damaged: store.QuarantinedRows > 0 || store.DamagedBlocks > 0,
		DiskIsLimit: store.DiskIsLimit(),
	}
	if store.DiskFreeBytes < unknownFreeBytes {
		n.DiskFreeBytes = max(store.DiskFreeBytes, 0)
	}
	if _, m := api.progress(); m != nil && m.Core() != nil {
		for _, bytes := range m.Core().HintBytes() {
			n.HintsPendingBytes += bytes
		}
		n.MovesIdleSeconds = int64(m.Core().Mover().Status().Idle(time.Now()).Seconds())
	}
	if core := api.servingCore(); core != nil {
		n.Unrepaired, n.ClosedPartitions = core.Scrubber().Status().Damaged > 0, core.ClosedPartitions()
		n.KeysEstimated = core.Counting().Estimated
	}
	if t := engine.TierOf(api.node.Store); t != nil {
		n.Tier, _ = sampleTier(t.Status())
	}
	if api.node.Outboxes != nil {
		n.Outboxes = api.node.Outboxes()
	}
	backups := api.node.Backups.Figures()
	n.Backup = &adminapi.LastBackup{SuccessMs: 1000 * backups.LastSuccess, Failed: backups.LastFailed}
	n.BackupProblem = api.node.Backups.Problem()
	var load server.Load
	if s := api.node.Server(); s != nil {
		o := server.ObserverOf(s)
		clients, wait := o.Backlog()
		load, n.Starting = o.Load(), false
		n.Admission = &adminapi.Admission{WaitMs: 1000 * wait.Seconds(), WaitingClients: clients}
		n.Users = usersOf(o.Users())
		n.CountedFromSeconds = load.Since.Sub(api.watched.started).Seconds()
	}
	n.TimeMs, n.UptimeSeconds = time.Now().UnixMilli(), time.Since(api.watched.started).Seconds()
	n.ClockAheadMs, n.TimeUnconfirmed = api.clockAheadMs(), api.guessesTime()
	n.Commands, n.Errors, n.Latency = load.Commands, load.Errors, latencyOf(&load.Latency)
	n.MemoryBytes, n.CPUSeconds, n.Keys, n.Clients = load.MemoryBytes, load.CPUSeconds, load.Keys, load.Clients
	return n
}

func usersOf(counts []stats.UserCount) (users []adminapi.UserStats) {
	for _, u := range counts {
		users = append(users, adminapi.UserStats{
			Name: adminapi.Text(u.Name), Commands: u.Commands, Scripted: u.Scripted, BytesIn: u.BytesIn, BytesOut: u.BytesOut, Seconds: float64(u.Nanos) / 1e9,
		})
	}
	return users
}

// latencyOf converts a histogram. It merges the buckets below a microsecond, and those above half a minute.
func latencyOf(h *stats.Snapshot) (l adminapi.Latency) {
	const first, last = 10, 35
	for i := first; i <= last; i++ {
		l.LimitsNs = append(l.LimitsNs, 1<<i)
	}
	l.Counts = make([]int64, len(l.LimitsNs))
	for i, n := range h.Counts {
		l.Counts[min(max(i, first), last)-first] += n
	}
	return l
}

// unwritableText says why the store refuses writes. The error's own text may name a file.
func unwritableText(err error) string {
	switch {
	case err == nil:
		return ""
	case errors.Is(err, engine.ErrDiskFull):
		return adminapi.DiskIsFull
	case errors.Is(err, engine.ErrNoFiles):
		return "no files can be created"
	case errors.Is(err, engine.ErrBacklog):
		return "compactions are waiting for the storage tier"
	case errors.Is(err, engine.ErrClosed):
		return "the node is stopping"
	}
	return "the store has failed"
}
