package cluster_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/cluster/keyspace"
	"github.com/rondokv/rondo/cluster/keyspace/keycount"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/engine"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/test/memstore"
	"github.com/rondokv/rondo/test/servertest"
	"github.com/rondokv/rondo/test/testseed"
)

// coldDisk makes a real store defer every overwrite.
type coldDisk struct {
	engine.Deferrer
	deferred *atomic.Int64
}

func (coldDisk) Cold() bool { return true }

func (d coldDisk) Saves([]byte) bool {
	d.deferred.Add(1)
	return true
}

// startOnColdDisks starts a cluster on real stores, and counts the keys that they leave unread.
func startOnColdDisks(t *testing.T, nodes int, deferred *atomic.Int64) *servertest.Cluster {
	stores := make([]*engine.Store, nodes)
	for i := range stores {
		s, err := engine.Open(t.TempDir(), engine.Options{MemTableBytes: 256 << 10, RowCacheBytes: 1 << 20, DiskReserve: -1})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = s.Close() }) // the directory is deleted next
		stores[i] = s
	}
	return servertest.StartCluster(t, servertest.ClusterOptions{Nodes: nodes, Replicas: nodes, RealTime: true, ChangeNode: func(o *cluster.Options) {
		s := stores[o.ID-1]
		o.Store, o.Engine = s, engine.NewAdapter(s)
		o.Deferrer = coldDisk{engine.Deferrer{Store: s}, deferred}
	}})
}

// commandsBesideOverwrites returns a pipeline. Its times lie far in the past or in the future, so that its replies depend on no clock.
func commandsBesideOverwrites(r *rand.Rand) string {
	forms := []string{
		"SET K V", "SET K V", "SET K V", "SET K 7", "SET K V EXAT 99999999999", "SET K V EXAT 1", "MSET K V L V", "SET K V; SET L V; SET K 1",
		"MULTI; SET K V; SET L V; EXEC", "MULTI; SET K V; GET K; EXEC", "SET K V KEEPTTL",
		"MULTI; SET K V EXAT 99999999999; SET L V; SET K V; EXEC", "SET K V; SET L V EXAT 99999999999; SET K V EXAT 1; MSET K V L V", "SET K V NX", "SET K V GET",
		"GET K", "MGET K L", "TYPE K", "EXISTS K L", "STRLEN K", "EXPIRETIME K", "EXPIREAT K 88888888888", "PERSIST K", "DEL K", "RENAME K L",
		"INCRBY K 5", "APPEND K V", "SETRANGE K 20000 V", "DEL K; HSET K a V b V c V d V", "HSET K e 1", "HLEN K", "HGET K a", "DEL K; RPUSH K V V V",
		"LRANGE K 0 -1", "DBSIZE", "KEYS *", "EVAL return(redis.call('get',KEYS[1])) 1 K", "SELECT 1", "SELECT 0",
	}
	if r.IntN(300) == 0 {
		return []string{"FLUSHDB", "FLUSHALL"}[r.IntN(2)]
	}
	value := fmt.Sprint(r.Uint32(), strings.Repeat("v", []int{1, 600, 3000, 17000}[r.IntN(7)/2]))
	var words []string
	for word := range strings.FieldsSeq(forms[r.IntN(len(forms))]) {
		switch bare := strings.TrimSuffix(word, ";"); bare {
		case "K", "L":
			word = fmt.Sprint("key", r.IntN(12)) + word[1:]
		case "V":
			word = value + word[1:]
		}
		words = append(words, word)
	}
	return strings.Join(words, " ")
}

func repliesInAnyOrder(c *servertest.Client, commands string) string {
	if commands != "KEYS *" {
		return c.Pipelined(commands)
	}
	keys := c.Do("KEYS", "*")
	slices.SortFunc(keys.Elems, func(a, b resp.Value) int { return strings.Compare(a.Str, b.Str) })
	return servertest.Show(keys)
}

func TestDeferredWritesChangeNoAnswer(t *testing.T) {
	for _, nodes := range []int{1, 3} {
		t.Run(fmt.Sprint(nodes, " nodes"), func(t *testing.T) {
			var deferred atomic.Int64
			w, twin := startOnColdDisks(t, nodes, &deferred), servertest.NewServer(t).DialForward()
			c, r := w.Dial(0), testseed.Rand()
			for i := range testseed.Size(20000, 1000) {
				commands := commandsBesideOverwrites(r)
				if got, want := repliesInAnyOrder(c, commands), repliesInAnyOrder(twin, commands); got != want {
					t.Fatalf("step %d, %.80s:\n got %.200s\nwant %.200s", i, commands, got, want)
				}
			}
			if deferred.Load() == 0 {
				t.Error("no write was deferred")
			}
			for _, n := range w.Nodes {
				servertest.Eventually(t, "the counts equal those of the twin", func() bool {
					return !n.Counting().Estimated && fmt.Sprint(":", n.Keyspace().Databases()[0].Keys) == twin.Pipelined("SELECT 0; DBSIZE")[len("OK; "):]
				})
			}
		})
	}
}

type busyDisk struct {
	fast    bool          // no command waits in its queue
	full    *atomic.Bool  // may be nil
	damaged string        // the name of a key
	reads   *atomic.Int64 // of key rows; may be nil
	index   *indexReads   // may be nil; only for one node
}

// startWithBusyDisks starts a cluster that defers all overwrites, and settles none of them before release is called.
func startWithBusyDisks(t *testing.T, nodes int, disk busyDisk) (w *servertest.Cluster, release func()) {
	gate, stores := make(chan struct{}), make([]*memstore.Locked, nodes)
	for i := range stores {
		stores[i] = memstore.WithLock(memstore.New())
	}
	w = servertest.StartCluster(t, servertest.ClusterOptions{Nodes: nodes, Replicas: nodes, Stores: stores, ChangeNode: func(o *cluster.Options) {
		o.Deferrer = &memstore.Deferrer{Store: stores[o.ID-1], Gate: gate, Fast: disk.fast, Reserve: disk.full, Damaged: disk.damaged}
		if disk.index != nil {
			disk.index.Deferrer, o.Deferrer = o.Deferrer, disk.index
		}
		if disk.reads != nil {
			o.Store = keyReads{o.Store, disk.reads}
		}
	}})
	return w, func() { close(gate) }
}

func TestOnlyDBSizeWaitsForDeferredWrites(t *testing.T) {
	for _, nodes := range []int{1, 3} {
		servertest.RunVirtual(t, fmt.Sprint(nodes, " nodes"), func(t *testing.T) {
			w, release := startWithBusyDisks(t, nodes, busyDisk{})
			c, counter := w.Dial(0), w.Dial(0)
			for i, key := range []string{"a", "{a}b", "a"} {
				c.Want("OK", "SET", key, fmt.Sprint(i+1))
			}
			counter.SendAll("DBSIZE")
			began := time.Now()
			c.WantPipelined(`"3"; ["{a}b"]; :2; OK`, "GET a; KEYS *b; EXISTS a {a}b; SET c 4")
			if got := w.Servers[0].DialCluster().Pipelined("CLUSTER COUNTKEYSINSLOT 15495"); got != ":2" {
				t.Errorf("the slot of a has %s keys", got)
			}
			if c.Do("RANDOMKEY").Kind != resp.KindBulk || time.Since(began) > time.Second || !w.Nodes[0].Counting().Estimated {
				t.Errorf("after %v, the counts are %+v", time.Since(began), w.Nodes[0].Counting())
			}
			counter.Next("-" + keyspace.ErrSettling.Error())
			counter.SendAll("DBSIZE")
			<-time.After(time.Second)
			release()
			counter.Next(":3")
		})
	}
}

// keyReads counts the key rows that a node reads.
type keyReads struct {
	cluster.Store
	count *atomic.Int64
}

func (s keyReads) Get(dst, key []byte) ([]byte, error) {
	if object.IsKeyRow(key) {
		s.count.Add(1)
	}
	return s.Store.Get(dst, key)
}

func TestNoReplicaReadsForAnOverwrite(t *testing.T) {
	for _, nodes := range []int{1, 3} {
		servertest.RunVirtual(t, fmt.Sprint(nodes, " nodes"), func(t *testing.T) {
			var reads atomic.Int64
			w, release := startWithBusyDisks(t, nodes, busyDisk{reads: &reads})
			defer release()
			c := w.Dial(0)
			c.Want("OK", "FLUSHALL")                                                                         // later writes carry its tombstone
			c.Want(":1", "MSETNX", "a", "0", "b", "0", "c", "0", "d", "0", "cached:a", "0", "cached:b", "0") // the primaries lead their registers afterwards
			for _, step := range []struct {
				commands string
				reads    bool
			}{
				{"SET a 1", false}, {"SET a 1 EX 9999", false}, {"SETEX a 9999 1", false}, {"MSET a 1 b 1 c 1", false},
				{"SET a 1; SETEX b 9999 1; MSET c 1 d 1", false}, {"MULTI; SET cached:a 1; SET cached:b 1; EXEC", false},
				{"SET a 1 XX", true}, {"MULTI; SET a 1; INCR b; EXEC", true},
				{"INCR hits:{b}1", true}, {"SET hits:{b}2 1", nodes > 1}, {"SET page:{b}1 1", false},
			} {
				<-time.After(time.Second)
				reads.Store(0)
				if got := c.Pipelined(step.commands); strings.Contains(got, "ERR") {
					t.Errorf("%s: %s", step.commands, got)
				}
				<-time.After(time.Second)
				if n := reads.Load(); n > 0 != step.reads {
					t.Errorf("%s reads %d key rows", step.commands, n)
				}
			}
		})
	}
}

func TestDeferredWriteExpiresAndIsFlushed(t *testing.T) {
	for _, nodes := range []int{1, 3} {
		servertest.RunVirtual(t, fmt.Sprint(nodes, " nodes"), func(t *testing.T) {
			w, release := startWithBusyDisks(t, nodes, busyDisk{})
			c := w.Dial(0)
			c.WantPipelined("OK; OK; OK; OK; OK", "SELECT 1; SET flushed 1; FLUSHDB; SELECT 0; SET short 1 EX 1")
			c.Want("OK", "SET", "stays", "1")
			<-time.After(time.Minute)
			c.WantPipelined(`nil; ["stays"]`, "GET short; KEYS *")
			release()
			c.WantPipelined(":1; OK; :0; nil", "DBSIZE; SELECT 1; DBSIZE; GET flushed")
		})
	}
}

func TestDeferredWritesAreLimited(t *testing.T) {
	for _, c := range []struct {
		name  string
		disk  busyDisk
		limit int64
	}{{"a fast disk", busyDisk{fast: true}, 8192}, {"a slow disk", busyDisk{}, 65536}} {
		servertest.RunVirtual(t, c.name, func(t *testing.T) {
			if testing.Short() && !c.disk.fast {
				t.Skip("it needs many writes")
			}
			w, release := startWithBusyDisks(t, 1, c.disk)
			client := w.Dial(0)
			for i := range c.limit + 100 {
				client.Want("OK", "SET", fmt.Sprint(i), "v")
			}
			if got := w.Nodes[0].Counting(); got.Deferred != c.limit || got.DeferredLimit != c.limit {
				t.Errorf("the counts are %+v, want %d deferred writes", got, c.limit)
			}
			release()
			client.Want(fmt.Sprint(":", c.limit+100), "DBSIZE")
		})
	}
}

// indexReads records how many bytes of keys are scanned between two steps of settling.
type indexReads struct {
	keycount.Deferrer

	mu     sync.Mutex
	bytes  int // since the last step
	bursts []int
}

func (r *indexReads) ScanStored(lo, hi []byte, fn func(key, row []byte) bool) error {
	return r.Deferrer.ScanStored(lo, hi, func(key, row []byte) bool {
		r.mu.Lock()
		r.bytes += len(key)
		r.mu.Unlock()
		return fn(key, row)
	})
}

func (r *indexReads) Warm([][]byte, func()) (reads int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.bytes > 0 {
		r.bursts = append(r.bursts, r.bytes)
		r.bytes = 0
	}
	return 0
}

func TestSettlingReadsItsIndexSeldomAndInLimitedMemory(t *testing.T) {
	servertest.RunVirtual(t, "9 MB of keys", func(t *testing.T) {
		const keys = 9000
		var index indexReads
		w, release := startWithBusyDisks(t, 1, busyDisk{index: &index})
		c := w.Dial(0)
		for i := range keys {
			c.Want("OK", "SET", fmt.Sprintf("%01000d", i), "v")
		}
		release()
		c.Want(fmt.Sprint(":", keys), "DBSIZE")
		index.mu.Lock()
		defer index.mu.Unlock()
		if n := len(index.bursts); n == 0 || n > 12 || slices.Max(index.bursts) > 2<<20 {
			t.Errorf("the index was read in bursts of %v bytes, want a few of up to 2 MB", index.bursts)
		}
	})
}

func TestAtomicDBSizeSettlesDeferredWrites(t *testing.T) {
	const keys = 1000
	for _, c := range []struct {
		name string
		disk busyDisk
		want string
	}{{"a fast disk", busyDisk{fast: true}, fmt.Sprint(":", keys)}, {"a slow disk", busyDisk{}, keyspace.ErrSettling.Error()}} {
		for _, commands := range []string{"MULTI; SET 0 v; DBSIZE; EXEC", "EVAL return(redis.pcall('dbsize')) 0"} {
			servertest.RunVirtual(t, c.name+", "+commands, func(t *testing.T) {
				w, release := startWithBusyDisks(t, 1, c.disk)
				defer release()
				client := w.Dial(0)
				for i := range keys {
					client.Want("OK", "SET", fmt.Sprint(i), "v")
				}
				if got := client.Pipelined(commands); !strings.Contains(got, c.want) {
					t.Errorf("the reply is %s, want %s", got, c.want)
				}
			})
		}
	}
}

func TestDamagedFormerRowStopsNoCount(t *testing.T) {
	servertest.RunVirtual(t, "standalone", func(t *testing.T) {
		w, release := startWithBusyDisks(t, 1, busyDisk{damaged: "{a}damaged"})
		c := w.Dial(0)
		c.Want(":1", "SETNX", "{a}damaged", "1")
		for _, key := range []string{"{a}damaged", "a", "b"} {
			c.Want("OK", "SET", key, "2")
		}
		c.Want(":3", "EVAL", "return redis.call('dbsize')", "0")
		c.Want("OK", "SET", "{a}c", "2")
		release()
		c.Want(":4", "DBSIZE")
	})
}

func TestSettlingSparesTheReserve(t *testing.T) {
	servertest.RunVirtual(t, "standalone", func(t *testing.T) {
		const keys = 9000
		var full atomic.Bool
		w, release := startWithBusyDisks(t, 1, busyDisk{full: &full})
		c := w.Dial(0)
		for i := range keys {
			c.Want("OK", "SET", fmt.Sprint(i), "v")
		}
		full.Store(true)
		release()
		<-time.After(time.Minute)
		if got := w.Nodes[0].Counting().Deferred; got != keys {
			t.Errorf("%d of %d writes are still deferred", got, keys)
		}
		c.Want(":1", "DEL", "0")
		full.Store(false)
		c.Want(fmt.Sprint(":", keys-1), "DBSIZE")
	})
}

// A node in another datacenter continues its total at every moment of an overwrite. Its increment comes before or after the overwrite, so no replica may keep
// the earlier part of the total.
func TestOverwriteResetsCounterOfAnotherNode(t *testing.T) {
	const latency = 10 * time.Millisecond
	for _, reset := range []string{"SET K 0", "MSET K 0 other 0", "SET K 0; SETEX other 9999 0", "MULTI; SET K 0; SET other 0; EXEC"} {
		servertest.RunVirtual(t, reset, func(t *testing.T) {
			stores := []*memstore.Locked{memstore.WithLock(memstore.New()), memstore.WithLock(memstore.New()), memstore.WithLock(memstore.New())}
			w := servertest.StartCluster(t, servertest.ClusterOptions{
				Nodes: 3, Replicas: 3, DCs: []string{"eu", "eu", "us"}, Latency: latency, Stores: stores,
				ChangeNode: func(o *cluster.Options) { o.Deferrer = &memstore.Deferrer{Store: stores[o.ID-1]} },
			})
			job, hits := w.Dial(0), w.Dial(2)
			for delay := time.Millisecond; delay < 8*latency; delay += latency / 2 {
				key := fmt.Sprint("hits:", w.TagAt(0), delay)
				job.Do("DEL", key, "other") // the primaries lead their registers afterwards
				<-time.After(time.Second)
				hits.Want(":1000", "AT", "LOCAL_ONE", "INCRBY", key, "1000")
				<-time.After(time.Second)

				replies := job.SendAll(strings.ReplaceAll(reset, "K", key))
				<-time.After(delay)
				hits.Do("AT", "LOCAL_ONE", "INCR", key)
				job.NextReplies(replies)
				<-time.After(time.Second)
				for node, level := range []string{"LOCAL_ONE", "LOCAL_ONE", "LOCAL_ONE", "ALL"} {
					if got := w.Dial(node%3).Do("AT", level, "GET", key).Str; got != "0" && got != "1" {
						t.Errorf("with an INCR after %v, node %d shows %q at %s", delay, node%3, got, level)
					}
				}
			}
		})
	}
}
