package bench

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/rondokv/rondo/bench/budget"
	"github.com/rondokv/rondo/bench/cacheload"
	"github.com/rondokv/rondo/bench/load"
	"github.com/rondokv/rondo/internal/proc"
)

// CacheReport is the outcome of MeasureCache.
type CacheReport struct {
	Run     CacheRun      `json:"run"`
	Date    string        `json:"date"`
	Machine string        `json:"machine"`
	Memory  int64         `json:"memory_limit_bytes"`
	Cgroup  bool          `json:"cgroup,omitzero"` // see CacheOptions.Cgroup
	Setup   string        `json:"setup"`
	Results []CacheResult `json:"results"`
}

// CacheResult has the figures of one system under one policy. CPU, RSS and Written are sums over all its processes.
type CacheResult struct {
	System  string `json:"system"`
	Version string `json:"version"`
	Policy  string `json:"policy"`

	Hits    float64 `json:"hits_percent"`
	CPU     float64 `json:"cpu_us"`             // for a key that is read, including the write after a miss
	RSS     int64   `json:"rss_bytes"`          // at the end
	Written float64 `json:"written_per_byte"`   // to files, for each byte of the values that were set
	Keys    int64   `json:"keys"`               // held at the end; 0 for extstore
	Sets    int64   `json:"sets"`               // after the fill, including the warm-up
	FileUse float64 `json:"file_use,omitempty"` // share of extstore's file that is in use at the end

	Latency load.Latency `json:"latency"` // of a GET or MGET, from sending it until its reply

	Failures int64  `json:"failures"`          // requests or batches, including the fill and the warm-up
	Failure  string `json:"failure,omitempty"` // the error of one failure
}

func (r *CacheResult) addFailures(c cacheload.Counts) {
	if c.Failures > 0 {
		r.Failures, r.Failure = r.Failures+c.Failures, c.Failure.Error()
	}
}

func (r CacheResult) title() string {
	return map[string]string{
		redisName: "Redis", memcachedName: "memcached", extstoreName: "memcached with extstore",
		rondoName: "Rondo, standalone", clusterName: "Rondo, three nodes",
	}[r.System]
}

func (o CacheOptions) describeLimits() string {
	contained := fmt.Sprintf("memory %s MB, each server in a cgroup whose limit includes the page cache; memory.limit is %d %% of the memory",
		megabytes(o.Memory), budget.RondoPercent)
	held := fmt.Sprintf("limits for %d keys in database %d", o.Held, o.database())
	switch {
	case o.Run == CachePolicies && o.Cgroup:
		return contained + "; " + held
	case o.Run == CachePolicies:
		return held
	case o.Cgroup:
		return fmt.Sprintf("%s, and Redis's maxmemory is %d %%; up to %s MB of data on disk (Rondo's maxmemory)", contained, memoryPercent, megabytes(o.Disk))
	}
	return fmt.Sprintf("memory.limit %s MB, up to %s MB of data on disk (Rondo's maxmemory)", megabytes(o.Memory), megabytes(o.Disk))
}

func newCacheReport(o CacheOptions) CacheReport {
	expiry := "no expiry"
	if o.TTL > 0 {
		expiry = "a TTL of " + o.TTL.String()
	}
	return CacheReport{
		Run: o.Run, Date: time.Now().Format(time.DateOnly), Machine: proc.Machine(), Memory: o.Memory, Cgroup: o.Cgroup,
		Setup: fmt.Sprintf("%s; a working set of %d keys with %d-byte values and %s; %d reads by Zipf %v in at least %s; %d connections, batches of %d",
			o.describeLimits(), o.Keys, o.ValueSize, expiry, o.Requests, cacheload.Exponent, o.Duration, o.Clients, o.Batch),
	}
}

// Markdown returns the setup and the table.
func (r CacheReport) Markdown() string {
	var versions []string
	var rows, notes strings.Builder
	for _, res := range r.Results {
		if v := res.System + " " + res.Version; !slices.Contains(versions, v) {
			versions = append(versions, v)
		}
		keys := strconv.FormatInt(res.Keys, 10)
		if res.System == extstoreName {
			keys = "unknown"
			fmt.Fprintf(&notes, "\nextstore used %.0f %% of its file.\n", 100*res.FileUse)
		}
		fmt.Fprintf(&rows, "| %s | %s | %.1f %% | %.1f | %d | %.1f | %s | %d | %s |\n",
			res.title(), res.Policy, res.Hits, res.CPU, res.RSS>>20, res.Written, keys, res.Sets, load.Millis(res.Latency.P99))
	}
	return fmt.Sprintf("Measured on %s: %s; %s.\nSetup: %s.\n\n", r.Date, r.Machine, strings.Join(versions, ", "), r.Setup) +
		"| System | Policy | Hits | CPU µs a request | Resident MB | Bytes written for each byte set | Keys held | Keys set | Read p99 ms |\n" +
		"|---|---|---|---|---|---|---|---|---|\n" + rows.String() + notes.String()
}

// The tolerances of Check.
const (
	maxHitsBelow = 1.0  // percentage points
	maxKeysAbove = 1.02 // times the keys that Redis holds
	minFileUse   = 0.9
)

// Check returns an error if a request failed, or if the comparison was unfair to Redis or extstore.
// In CachePolicies it also returns an error if Rondo's hits are more than one point below Redis's.
func (r CacheReport) Check() error {
	var errs []error
	for _, res := range r.Results {
		fail := func(format string, args ...any) {
			errs = append(errs, fmt.Errorf("%s, %s: %s", res.title(), res.Policy, fmt.Sprintf(format, args...)))
		}
		if res.Failures > 0 {
			fail("%d requests failed: %s", res.Failures, res.Failure)
		}
		if r.Run == CacheLarge && res.System == extstoreName && res.FileUse < minFileUse {
			fail("only %.0f %% of the file is in use; raise --duration or --keys", 100*res.FileUse)
		}
		at := slices.IndexFunc(r.Results, func(other CacheResult) bool { return other.System == redisName && other.Policy == res.Policy })
		if r.Run != CachePolicies || at < 0 {
			continue
		}
		redis := r.Results[at]
		if res.Hits < redis.Hits-maxHitsBelow {
			fail("%.1f %% hits are more than one point below Redis's %.1f %%", res.Hits, redis.Hits)
		}
		if float64(res.Keys) > maxKeysAbove*float64(redis.Keys) {
			fail("holds %d keys, but Redis only %d", res.Keys, redis.Keys)
		}
	}
	return errors.Join(errs...)
}
