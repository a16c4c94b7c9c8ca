package adminhttp

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/rondokv/rondo/admin/adminapi"
	"github.com/rondokv/rondo/cluster/keyspace"
	"github.com/rondokv/rondo/internal/stdx"
	"github.com/rondokv/rondo/server"
)

const (
	// usageSample is about how many keys of a database are read, unless the request is for exact figures.
	usageSample = 2_000_000
	// usageKept is how long a result is reused, and how long an unfinished measurement waits for the next request.
	usageKept = time.Minute
	// usageTurn is how long one request measures.
	usageTurn = time.Second
	// usageBurst is how long a measurement works at a time. It then rests for as long, so it takes at most half a core.
	usageBurst = 10 * time.Millisecond
)

// measuring is the latest measurement of the keys. It has no goroutine: each request continues it, and it stops when nobody asks.
type measuring struct {
	mu             sync.Mutex // held during a turn, so that concurrent requests share one measurement and its pace
	measurement    *keyspace.Measurement
	prefixes       [][]byte
	began, stepped time.Time
}

// advance continues the measurement, or begins a new one if it is too old.
func (u *measuring) advance(ctx context.Context, keys *keyspace.Keyspace, prefixes [][]byte, sample int64) adminapi.KeyUsage {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.measurement == nil || time.Since(u.stepped) >= usageKept || !slices.EqualFunc(prefixes, u.prefixes, slices.Equal) {
		u.began = time.Now()
		u.stepped = u.began
		u.prefixes = prefixes
		u.measurement = keys.Measure(prefixes, sample)
	}
	m := u.measurement
	for turn := time.Now(); !m.Done() && time.Since(turn) < usageTurn && ctx.Err() == nil; {
		burst := time.Now()
		for !m.Done() && time.Since(burst) < usageBurst {
			m.Step()
		}
		u.stepped = time.Now()
		_ = stdx.Sleep(ctx, min(u.stepped.Sub(burst), usageTurn)) // the loop sees the end of ctx
	}
	return u.reportLocked()
}

// discard waits for the present turn, and drops the measurement.
func (u *measuring) discard() {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.measurement = nil
}

func (u *measuring) reportLocked() adminapi.KeyUsage {
	m := u.measurement
	report := adminapi.KeyUsage{
		Done: m.Done(), Progress: m.Progress(), KeysRead: m.Read, UnreadPartitions: m.Unread,
		TimeMs: u.began.UnixMilli(), AgeSeconds: time.Since(u.began).Seconds(), TookSeconds: u.stepped.Sub(u.began).Seconds(),
		Databases: []adminapi.DatabaseUsage{}, Largest: []adminapi.LargeKey{}, Denied: []string{},
	}
	if !m.Done() {
		return report
	}
	for db, shares := range m.Shares {
		if shares != nil {
			d := databaseUsage(shares, u.prefixes)
			d.DB = db
			d.Estimated = m.Sampled.Has(uint8(db))
			report.Databases = append(report.Databases, d)
		}
	}
	for _, k := range m.Largest {
		report.Largest = append(report.Largest, adminapi.LargeKey{DB: int(k.DB), Key: k.Name, KeyBytes: k.NameBytes, Type: k.Type.String(), Bytes: k.Bytes})
	}
	return report
}

func databaseUsage(shares []keyspace.Share, prefixes [][]byte) (d adminapi.DatabaseUsage) {
	for i, s := range shares {
		p := adminapi.PrefixUsage{Keys: s.Keys, Bytes: s.Bytes}
		if i < len(prefixes) {
			p.Prefix = prefixes[i]
		}
		if p.Keys > 0 {
			d.Keys += p.Keys
			d.Bytes += p.Bytes
			d.Prefixes = append(d.Prefixes, p)
		}
	}
	slices.SortStableFunc(d.Prefixes, func(a, b adminapi.PrefixUsage) int { return cmp.Compare(b.Bytes, a.Bytes) })
	return d
}

// getUsage handles GET /admin/usage. It needs a login as the activity does, and the right to INFO, which counts the keys of all databases too.
// It shows the user's databases, and of the largest keys those that the user may read. Only a user who may read all keys can have them all read.
func (api *API) getUsage(w http.ResponseWriter, r *http.Request) {
	c, ok := api.authorizeViewer(w, r)
	if !ok {
		return
	}
	if !c.owner && !c.user.Authorize("info") {
		refuse(w, fmt.Errorf("this admin command needs the right to run info, which the user %q lacks: choose another user with --user", c.user.Name()))
		return
	}
	exact, readsAll := r.URL.Query().Get("exact") == "1", c.owner || c.user.MayReadAll()
	if exact && !readsAll {
		refuse(w, fmt.Errorf("--exact needs the right to read all keys, which the user %q lacks: choose another user with --user", c.user.Name()))
		return
	}
	core := api.servingCore()
	if core == nil {
		http.Error(w, "this node serves no clients yet: ask another member with --addr", http.StatusServiceUnavailable)
		return
	}
	usage, sample := &api.sampledUsage, int64(usageSample)
	if exact {
		usage, sample = &api.exactUsage, 0
	}
	report := usage.advance(r.Context(), core.Keyspace(), server.ObserverOf(api.node.Server()).Prefixes(), sample)
	if !readsAll {
		report.Databases = slices.DeleteFunc(report.Databases, func(d adminapi.DatabaseUsage) bool { return !c.user.MayIn(uint8(d.DB), "dbsize") })
		report.Largest = slices.DeleteFunc(report.Largest, func(k adminapi.LargeKey) bool { return k.Cut() || !c.user.MayReadIn(uint8(k.DB), k.Key) })
		report.Denied = []string{adminapi.PartLargest}
	}
	writeCompact(w, report)
}
