package bench

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os/user"
	"strconv"
	"strings"

	"github.com/redis/go-redis/v9"

	"github.com/rondokv/rondo/bench/budget"
	"github.com/rondokv/rondo/bench/cacheload"
	"github.com/rondokv/rondo/bench/load"
	"github.com/rondokv/rondo/internal/proc"
)

// The limits of Redis and memcached, in percent of CacheOptions.Memory. These servers need some memory beyond their limits.
// Without a cgroup, that matches a busy node, which stays at about 90% of its memory.limit.
const (
	memoryPercent   = 85
	extstorePercent = 75
)

// extstoreSettings let extstore use its whole file. By default it keeps a quarter of the file free, and evicts items from memory while
// its writer sleeps.
const extstoreSettings = "ext_page_size=8,ext_compact_under=2,ext_drop_under=1,ext_max_sleep=10000,slab_automove_freeratio=0.05"

// cacheSystem is a system that is set up as a cache. Rondo's settings are those of --as-cache, spelled out for older builds.
type cacheSystem struct {
	*system
	db    int
	bytes int64 // of values that it holds at most
}

// startCache starts one of o.Systems. In CachePolicies it has no limit yet.
func startCache(ctx context.Context, o CacheOptions, r CacheResult, dir string) (c cacheSystem, err error) {
	c = cacheSystem{system: &system{name: r.System}, db: o.database(), bytes: o.Memory * memoryPercent / 100}
	nodeLimit := o.Memory
	if o.Cgroup {
		c.memory, nodeLimit = o.Memory, budget.RondoLimit(o.Memory)
	}
	limit := func() []string {
		if o.Run == CachePolicies {
			return []string{"--maxmemory-policy", r.Policy}
		}
		return []string{"--maxmemory-policy", r.Policy, "--maxmemory", strconv.FormatInt(c.bytes, 10)}
	}
	switch r.System {
	case redisName:
		return c, c.startAlone(ctx, RedisServer(r.System, o.Redis, append(limit(), "--appendonly", "no")...), dir)
	case memcachedName:
		return c, c.startMemcached(ctx, Server{Name: r.System, Path: o.Memcached, Args: []string{"-m", megabytes(c.bytes)}}, dir)
	case extstoreName:
		memory := o.Memory * extstorePercent / 100
		c.bytes = memory + o.Disk
		file := extstoreSettings + ",ext_path={dir}/extstore:" + megabytes(o.Disk) + "m"
		return c, c.startMemcached(ctx, Server{Name: r.System, Path: o.Memcached, Args: []string{"-m", megabytes(memory), "-o", file}}, dir)
	}
	c.bytes = o.Disk
	args := append(append(limit(), "--memory.limit", strconv.FormatInt(nodeLimit, 10)), o.RondoArgs...)
	if r.System == rondoName {
		return c, c.startAlone(ctx, RondoServer(r.System, o.Rondo, append([]string{"--durability", "no"}, args...)...), dir)
	}
	c.system, err = rondoCluster{name: r.System, path: o.Rondo, nodes: 3, args: args, memory: c.memory}.start(ctx, dir)
	return c, err
}

func megabytes(bytes int64) string { return strconv.FormatInt(bytes>>20, 10) }

func (c cacheSystem) startMemcached(ctx context.Context, server Server, dir string) error {
	me, err := user.Current() // memcached refuses to run as root, unless root is named
	if err != nil {
		return err
	}
	server.Args = append(server.Args, "-u", me.Username, "-l", nodeHost, "-p", "{port}", "-t", "2")
	n := c.nodeOf(server, dir)
	n.ports, err = proc.ReservePorts()
	if err != nil {
		return err
	}
	if err := n.launch(); err != nil {
		return err
	}
	err = n.await(ctx, n.addr(), "version", func(reply string) (ok bool) {
		c.version, ok = strings.CutPrefix(strings.TrimSpace(reply), "VERSION ")
		return ok
	})
	if err != nil {
		return errors.Join(n.explain("start", err), n.end())
	}
	c.nodes = []*process{&n}
	return nil
}

// addr returns the address for client number i. The clients of a cluster are plain clients, and use all forwarding ports.
func (c cacheSystem) addr(i int) string {
	if c.name == clusterName {
		return c.nodes[i%len(c.nodes)].forward()
	}
	return c.entry()
}

func (c cacheSystem) clients(n int) []cacheload.Client {
	all := make([]cacheload.Client, n)
	for i := range all {
		if isMemcached(c.name) {
			all[i] = cacheload.NewMemcached(c.addr(i))
		} else {
			all[i] = cacheload.NewRedis(c.addr(i), c.db)
		}
	}
	return all
}

// statistic returns the number that follows a label in the first node's reply to a command. Each node has all keys.
func (c cacheSystem) statistic(command, label string) (int64, error) {
	reply, err := ask(c.addr(0), command)
	if err != nil {
		return 0, fmt.Errorf("%s: %w", command, err)
	}
	var n int64
	_, rest, _ := strings.Cut(reply, "\n"+label)
	if _, err := fmt.Sscanf(rest, "%d", &n); err != nil {
		return 0, fmt.Errorf("%s has no number after %q: %w", command, label, err)
	}
	return n, nil
}

// keys returns how many keys the cache holds.
func (c cacheSystem) keys() (int64, error) {
	if isMemcached(c.name) {
		return c.statistic("stats", "STAT curr_items ")
	}
	return c.statistic("INFO keyspace", fmt.Sprintf("db%d:keys=", c.db))
}

// reserveHeaders gives extstore memory for the headers of so many items on disk. A quick fill would give all memory to large items, and
// extstore would then evict headers while its file is half empty. The placeholders have the size of a header, so headers replace them.
func (c cacheSystem) reserveHeaders(ctx context.Context, items int64) error {
	const placeholderSize, clients = 10, 8
	keys := make([]int64, items)
	for i := range keys {
		keys[i] = load.MaxKeys - 1 - int64(i) // beyond the keys of a trace
	}
	d := cacheload.NewDriver(cacheload.Options{ValueSize: placeholderSize}, c.clients(clients))
	counts, err := d.Fill(ctx, keys, 0)
	return errors.Join(cmp.Or(err, counts.Failure), d.Close())
}

// fileUse returns the share of extstore's file that is in use.
func (c cacheSystem) fileUse() (float64, error) {
	used, usedErr := c.statistic("stats", "STAT extstore_pages_used ")
	free, freeErr := c.statistic("stats", "STAT extstore_pages_free ")
	return float64(used) / float64(max(used+free, 1)), errors.Join(usedErr, freeErr)
}

// limitTo sets maxmemory so that the cache holds so many keys of the size that its present keys have.
func (c cacheSystem) limitTo(ctx context.Context, keys int64) error {
	label := "maxmemory_data:"
	if c.name == redisName {
		label = "used_memory:"
	}
	bytes, bytesErr := c.statistic("INFO memory", label)
	held, heldErr := c.keys()
	if err := errors.Join(bytesErr, heldErr); err != nil {
		return err
	}
	limit := int64(float64(bytes) / float64(held) * float64(keys))
	client := redis.NewClient(&redis.Options{Addr: c.entry(), MaxRetries: -1})
	return errors.Join(client.ConfigSet(ctx, "maxmemory", strconv.FormatInt(limit, 10)).Err(), client.Close())
}
