package bench

import (
	"cmp"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/rondokv/rondo/bench/budget"
	"github.com/rondokv/rondo/bench/load"
)

// CacheRun is a comparison of caches with a table of its own.
type CacheRun string

// The runs of MeasureCache.
const (
	CacheLarge    CacheRun = "large"    // equal memory, and a working set of large values that is far larger
	CacheSmall    CacheRun = "small"    // equal memory, and a working set of small values that fits
	CachePolicies CacheRun = "policies" // an equal number of keys, so that only the choice of victims differs
)

// The systems of MeasureCache, beside redisName and rondoName.
const (
	memcachedName = "memcached"
	extstoreName  = "extstore"
	clusterName   = "cluster"
)

// CacheOptions describe a run of MeasureCache. Sizes are in bytes. A zero field has the default of the run, except for the programs.
type CacheOptions struct {
	Run      CacheRun
	Systems  []string // redis, memcached, extstore, rondo (a standalone node), cluster (three nodes)
	Policies []string // values of maxmemory-policy

	Rondo, Redis, Memcached string   // programs
	RondoArgs               []string // further arguments of every node

	Memory int64 // memory.limit of a node; the other servers get limits that lead to about the same resident memory
	Disk   int64 // maxmemory of a node, and the size of extstore's file
	Held   int64 // keys that each cache holds in CachePolicies, which ignores Disk
	Cgroup bool  // Memory is instead the limit of each server's cgroup, which includes the page cache; needs root

	Keys      int64 // size of the working set
	ValueSize int
	TTL       time.Duration // negative: keys do not expire
	Requests  int64         // keys that are read; the first quarter is not counted
	Duration  time.Duration // the requests are spread over at least this time
	Clients   int
	Batch     int // keys that a client reads at once

	TempDir  string    // parent of the servers' directories; empty = the system's
	Progress io.Writer // a line a step; nil = none
}

func (o CacheOptions) withDefaults() CacheOptions {
	// Redis's LRU clock counts seconds. The durations keep an unused key in Redis for several ticks.
	d := CacheOptions{
		Systems: []string{redisName, memcachedName, extstoreName, rondoName, clusterName}, Policies: []string{"allkeys-lru"},
		Memory: 256 << 20, Disk: 1 << 30, Keys: 300_000, ValueSize: 10_000, TTL: time.Hour,
		Requests: 120_000, Duration: 16 * time.Second, Clients: 16, Batch: 1,
	}
	switch o.Run {
	case CacheSmall:
		d.Systems = []string{redisName, memcachedName, rondoName}
		d.Keys, d.ValueSize, d.Duration = 200_000, 100, time.Second
	case CachePolicies:
		d.Systems, d.Policies = []string{redisName, rondoName, clusterName}, []string{"allkeys-lru", "allkeys-lfu"}
		d.Memory, d.Held, d.Keys, d.ValueSize, d.TTL = 1<<30, 2_000_000, 10_000_000, 16, -1
		d.Requests, d.Duration, d.Clients, d.Batch = 2_000_000, 20*time.Second, 6, 100
	}
	if len(o.Systems) == 0 {
		o.Systems = d.Systems
	}
	if len(o.Policies) == 0 {
		o.Policies = d.Policies
	}
	o.Memory, o.Disk, o.Held = cmp.Or(o.Memory, d.Memory), cmp.Or(o.Disk, d.Disk), cmp.Or(o.Held, d.Held)
	o.Keys, o.ValueSize, o.TTL = cmp.Or(o.Keys, d.Keys), cmp.Or(o.ValueSize, d.ValueSize), cmp.Or(o.TTL, d.TTL)
	o.Requests, o.Duration = cmp.Or(o.Requests, d.Requests), cmp.Or(o.Duration, d.Duration)
	o.Clients, o.Batch = cmp.Or(o.Clients, d.Clients), cmp.Or(o.Batch, d.Batch)
	return o
}

// Validate reports the first option that makes no sense, a program that is missing, or a cgroup that cannot be created.
func (o CacheOptions) Validate() error {
	o = o.withDefaults()
	const (
		most   = 1_000_000_000       // keys and requests, which are kept in memory
		maxTTL = 30 * 24 * time.Hour // memcached takes a longer time for a date
	)
	otherPolicy := func(p string) bool {
		return !slices.Contains([]string{"allkeys-lru", "allkeys-lfu", "allkeys-random"}, p)
	}
	err := cmp.Or(
		load.Expect(slices.Contains([]CacheRun{CacheLarge, CacheSmall, CachePolicies}, o.Run), "run", o.Run, "large, small or policies"),
		load.Expect(!slices.ContainsFunc(o.Policies, otherPolicy), "policies", o.Policies, "allkeys-lru, allkeys-lfu or allkeys-random"),
		load.Expect(o.Memory >= 64<<20 && o.Memory <= 1<<40, "memory", o.Memory, "64mb to 1tb"),
		load.Expect(o.Disk >= 64<<20 && o.Disk <= 1<<40, "disk", o.Disk, "64mb to 1tb"),
		load.Expect(o.Keys > 0 && o.Keys <= most, "keys", o.Keys, "1 to 1e9"),
		load.Expect(o.Run != CachePolicies || o.Held > 0 && o.Held < o.Keys, "held", o.Held, "at least 1, and less than keys"),
		load.Expect(o.ValueSize > 0 && o.ValueSize <= 500_000, "value-size", o.ValueSize, "1 to 500000"),
		load.Expect(o.TTL < 0 || o.TTL >= time.Second && o.TTL <= maxTTL, "ttl", o.TTL, "1s to 720h, or negative"),
		load.Expect(o.Requests > 0 && o.Requests <= most, "requests", o.Requests, "1 to 1e9"),
		load.Expect(o.Duration > 0, "duration", o.Duration, "more than 0"),
		load.Expect(o.Clients > 0 && o.Clients <= 1000, "clients", o.Clients, "1 to 1000"),
		load.Expect(o.Batch > 0 && o.Batch <= 10_000, "batch", o.Batch, "1 to 10000"),
	)
	for _, name := range o.Systems {
		err = cmp.Or(err, o.checkSystem(name))
	}
	if err != nil || !o.Cgroup {
		return err
	}
	return budget.Check(o.Memory)
}

func (o CacheOptions) checkSystem(name string) error {
	known := []string{redisName, rondoName, clusterName}
	if o.Run != CachePolicies {
		known = append(known, memcachedName, extstoreName)
	}
	if !slices.Contains(known, name) {
		return load.Expect(false, "systems", name, "one of "+strings.Join(known, ", "))
	}
	program := o.Rondo
	if name == redisName {
		program = o.Redis
	} else if isMemcached(name) {
		program = o.Memcached
	}
	_, err := absolute(program)
	return err
}

func isMemcached(system string) bool { return system == memcachedName || system == extstoreName }

// database is not 0 in CachePolicies, because keys of other databases lie elsewhere in Rondo's store.
func (o CacheOptions) database() int {
	if o.Run == CachePolicies {
		return 1
	}
	return 0
}
