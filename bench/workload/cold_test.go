//go:build !race

package workload

import (
	"math"
	"math/rand/v2"
	"strconv"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/rondokv/rondo/embedded/rondotest"
)

const (
	coldValueSize = 8000
	coldUnits     = 24 // in one try
	coldTries     = 10 // fewer than maxTries, because each try needs new keys
	coldKeys      = 2 * coldTries * coldUnits
)

// coldMeter counts the disk traffic of commands whose keys are only in tables. It uses each key once.
type coldMeter struct {
	t      *testing.T
	nodes  []*redis.Client
	random *rand.ChaCha8
	used   int // keys
}

func newColdMeter(t *testing.T, nodes int) *coldMeter {
	cluster := rondotest.Start(t, nodes, map[string]string{
		"operation-timeout": "1m", "repair.interval": "off", "scrub.interval": "off", "log.level": "error",
	})
	m := &coldMeter{t: t, nodes: connect(t, cluster), random: rand.NewChaCha8([32]byte{})}
	for n := range coldKeys {
		must(t, m.set(m.nodes[0], coldKey(n)))
	}
	for i := range nodes { // a restart empties the write buffer and the caches
		cluster.Kill(t, i)
		cluster.Restart(t, i)
	}
	m.nodes = connect(t, cluster)
	return m
}

func coldKey(n int) string { return "cold:" + strconv.Itoa(n) }

// set stores a value that does not compress. It waits for all replicas, so that their work counts in the same try.
func (m *coldMeter) set(node *redis.Client, key string) error {
	value := make([]byte, coldValueSize)
	_, _ = m.random.Read(value) // never fails
	return node.Do(m.t.Context(), "AT", "ALL", "SET", key, value).Err()
}

func (m *coldMeter) tryGets() cost {
	c := m.try(func(node *redis.Client, key string) error { return node.Get(m.t.Context(), key).Err() }, func() {})
	if c[tableBytes] < coldValueSize {
		m.t.Fatalf("a GET reads only %.0f bytes from tables: the keys are not cold, or some reads are not counted", c[tableBytes])
	}
	return c
}

func (m *coldMeter) trySets() cost {
	c := m.try(m.set, m.drain)
	if c[loggedBytes] < float64(len(m.nodes)*coldValueSize)/2 {
		m.t.Fatalf("a SET logs only %.0f bytes: some logs are not counted", c[loggedBytes])
	}
	return c
}

// drain scans all replicas. A scan moves the rows of the write buffer into Pebble, in the same way as a flush.
func (m *coldMeter) drain() {
	must(m.t, m.nodes[0].Do(m.t.Context(), "AT", "ALL", "KEYS", "*").Err())
}

// try returns the cost of a command. It includes the bytes that finish logs, but not the bytes that finish reads.
func (m *coldMeter) try(command func(node *redis.Client, key string) error, finish func()) cost {
	logged, read := m.logged(), m.read()
	for i := range coldUnits {
		must(m.t, command(m.nodes[i%len(m.nodes)], coldKey(m.used)))
		m.used++
	}
	read = m.read() - read
	finish()
	return cost{allocations: math.NaN(), batches: math.NaN(), loggedBytes: (m.logged() - logged) / coldUnits, tableBytes: read / coldUnits}
}

func (m *coldMeter) logged() float64 { return sumInfo(m.t, m.nodes, loggedField)[0] }

// read returns the bytes that were read from tables. Pebble serves reads until a table's index is loaded, and counts only blocks.
// Each such block counts as a whole value, so that a read through Pebble never looks cheaper.
func (m *coldMeter) read() float64 {
	sums := sumInfo(m.t, m.nodes, "store_key_read_bytes_total", "store_block_cache_hits_total", "store_block_cache_misses_total")
	return sums[0] + (sums[1]+sums[2])*coldValueSize
}
