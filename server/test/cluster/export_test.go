package cluster_test

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/snapshot"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp/rdb"
	"github.com/rondokv/rondo/test/servertest"
)

// exportedKeys are the keys of an RDB file, by "db/name".
type exportedKeys map[string]rdb.Record

// exportAt exports through a server at a level.
func exportAt(r *servertest.Server, level string) (exportedKeys, error) {
	c := r.DialForward()
	c.Want("OK", "REPLCONF", "capa", "eof", "rdb-only", "1", "rondo-target", "rondo")
	c.Send(servertest.Encode("AT", level, "SYNC"))
	in := bufio.NewReader(c.Conn)
	for line := ""; !strings.HasPrefix(line, "$EOF:"); {
		var err error
		if line, err = in.ReadString('\n'); err != nil || line[0] == '-' {
			return nil, errors.Join(err, errors.New(line))
		}
	}
	keys := exportedKeys{}
	for f := rdb.NewFile(in); ; {
		record, err := f.Next()
		if err == io.EOF { //nolint:errorlint // an error that wraps io.EOF is a truncated file
			return keys, nil
		}
		if err != nil {
			return nil, err
		}
		if record.Value == nil {
			continue
		}
		name := fmt.Sprintf("%d/%s", record.DB, record.Key)
		if earlier, seen := keys[name]; seen {
			if record.First {
				return nil, fmt.Errorf("the file repeats the key %s", name)
			}
			record.Value.Elements = append(earlier.Value.Elements, record.Value.Elements...)
		}
		keys[name] = record
	}
}

func mustExport(t *testing.T, r *servertest.Server, level string) exportedKeys {
	t.Helper()
	keys, err := exportAt(r, level)
	if err != nil {
		t.Fatal(err)
	}
	return keys
}

func (keys exportedKeys) texts() map[string]string {
	texts := map[string]string{}
	for name, r := range keys {
		texts[name] = fmt.Sprint(r.ExpiresAt, r.Value.Type, string(r.Value.String), r.Value.Elements, r.Value.Stream)
	}
	return texts
}

// keepRunning calls work again and again, until the returned function is called.
func keepRunning(work func(round int)) (stop func()) {
	var stopped atomic.Bool
	var running sync.WaitGroup
	running.Go(func() {
		for round := 0; !stopped.Load(); round++ {
			work(round)
			time.Sleep(50 * time.Microsecond)
		}
	})
	return func() {
		stopped.Store(true)
		running.Wait()
	}
}

func TestExportBesideWrites(t *testing.T) {
	const jobs, lists, chain = 40, 8, 8
	for _, nodes := range []int{1, 3, 5} {
		synctest.Test(t, func(t *testing.T) {
			w := servertest.NewBusyCluster(t, nodes, min(nodes, 3))
			setter := w.Dial(0)
			for i := range jobs {
				setter.Do("RPUSH", fmt.Sprint("queue", i%lists), strconv.Itoa(i))
			}
			set := func(n int) { setter.Want("OK", "SET", fmt.Sprint("chain", n%chain), strconv.Itoa(n)) }
			for n := range chain {
				set(n)
			}
			defer keepRunning(func(round int) { set(chain + round) })()
			for i := range 2 {
				c, random := w.Dial(i%nodes), rand.New(rand.NewPCG(1, uint64(i)))
				defer keepRunning(func(int) {
					if v := c.Do("LMOVE", fmt.Sprint("queue", random.IntN(lists)), fmt.Sprint("queue", random.IntN(lists)), "LEFT", "RIGHT"); v.IsError() {
						t.Error(v.Str)
					}
				})()
			}
			for round := range 6 {
				time.Sleep(time.Millisecond)
				found, distinct, least, most := 0, map[string]bool{}, int(1e9), 0
				for _, r := range mustExport(t, w.Servers[round%nodes], "QUORUM") {
					for _, e := range r.Value.Elements {
						found, distinct[string(e.Value)] = found+1, true
					}
					if n, err := strconv.Atoi(string(r.Value.String)); err == nil {
						least, most = min(least, n), max(most, n)
					}
				}
				if found != jobs || len(distinct) != jobs || most-least != chain-1 {
					t.Errorf("%d nodes: %d jobs, %d distinct; the SETs %d to %d", nodes, found, len(distinct), least, most)
				}
			}
		})
	}
}

func TestExportBesideAFlush(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const keys = 300
		w := servertest.StartCluster(t, servertest.ClusterOptions{Nodes: 3, Replicas: 3, Slots: 64, Latency: 100 * time.Microsecond})
		c, mset := w.Dial(1), []string{"MSET"}
		for i := range keys {
			mset = append(mset, strconv.Itoa(i), "v")
		}
		for _, delay := range []time.Duration{0, 500 * time.Microsecond} {
			c.Want("OK", mset...)
			c.Send(servertest.Encode("FLUSHALL"))
			time.Sleep(delay)
			if n := len(mustExport(t, w.Servers[0], "QUORUM")); n != 0 && n != keys {
				t.Errorf("after %v, the file has %d of %d keys", delay, n, keys)
			}
			c.Next("OK")
		}
	})
}

// The export at ONE reads the keys one by one, so it is a twin of the snapshot.
func TestExportMergesReplicas(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := servertest.NewCluster(t, 3, 3)
		c, long := w.Dial(1), strings.Repeat("x", 40_000)
		run := func(lines string) {
			for line := range strings.SplitSeq(strings.ReplaceAll(lines, "LONG", long), ";") {
				if v := c.Do(strings.Fields(line)...); v.IsError() {
					t.Fatalf("%.60s: %s", line, v.Str)
				}
			}
		}
		run(`SELECT 2; SET flushed v; SELECT 0; SET old v; SET deleted v; SET long LONG; INCR n; HSET h a 1 b 2; SADD s a b; ZADD z 1 a 2 b; RPUSH l a b;
			XADD x 1 f v; XGROUP CREATE x g 0; SET retyped v; HSET grown a 1; SET persisted v PX 500; SET cart:1 a; JSON.SET j $ {"a":[1]}; BF.ADD bloom a`)
		for i := range 60 {
			run(fmt.Sprintf("HSET big f%d LONG", i))
		}
		w.Kill(0, 2)
		run(`SELECT 2; FLUSHDB; SET kept v; SELECT 0; SET old w EX 1000; DEL deleted retyped; SADD retyped a; APPEND long y; INCRBY n 5; HDEL h a; HINCRBY h c 3;
			HEXPIRE h 1000 FIELDS 1 b; SREM s a; ZINCRBY z 5 a; LPOP l; RPUSH l c; XADD x 2 f v; XREADGROUP GROUP g c STREAMS x >; HSET grown b LONG;
			PERSIST persisted; SET expired v PX 1; SET new LONG; HDEL big f7; PFADD hll a; JSON.SET j $.b 2; BF.ADD bloom b`)
		time.Sleep(time.Second)
		without := mustExport(t, w.Servers[1], "QUORUM").texts()
		lose := func(_, to object.NodeID, m wire.Message) bool { return to == 1 && servertest.RowsIn(m) > 0 } // the node stays stale
		w.Lose.Store(&lose)
		w.Down[0].Store(false)
		for _, n := range w.Nodes {
			n.PeerUp(1)
		}
		w.UpdateTopology(3)
		merged := mustExport(t, w.Servers[0], "QUORUM").texts()
		w.Lose.Store(nil)
		time.Sleep(5 * time.Second)
		twin := mustExport(t, w.Servers[1], "ONE").texts()
		for _, got := range []map[string]string{without, merged} {
			if len(twin) != 18 || !maps.Equal(got, twin) {
				maps.DeleteFunc(got, func(name, text string) bool { return twin[name] == text })
				t.Errorf("of %d keys, these differ: %.100v", len(twin), got)
			}
		}
	})
}

// watchedStore counts the open snapshots of all slots, and has a disk that can become full.
type watchedStore struct {
	cluster.Store
	local.Disks
	open, taken atomic.Int64
	full        atomic.Bool
}

func (s *watchedStore) Full(object.NodeID) bool { return s.full.Load() }
func (s *watchedStore) RecentlyFull() bool      { return s.full.Load() }
func (s *watchedStore) CanCatchUp() bool        { return true }

func (s *watchedStore) SnapshotAll(lock func() func()) object.Snapshot {
	s.open.Add(1)
	s.taken.Add(1)
	return watchedSnapshot{s.Store.SnapshotAll(lock), s}
}

type watchedSnapshot struct {
	object.Snapshot
	store *watchedStore
}

func (v watchedSnapshot) Close() error {
	v.store.open.Add(-1)
	return v.Snapshot.Close()
}

const watchedKeys = 50

// startWatched starts three nodes with watchedKeys hashes of two fields.
func startWatched(t *testing.T) (*servertest.Cluster, *[3]watchedStore) {
	stores := new([3]watchedStore)
	w := servertest.StartCluster(t, servertest.ClusterOptions{Nodes: 3, Replicas: 3, ChangeNode: func(o *cluster.Options) {
		s := &stores[o.ID-1]
		s.Store = o.Store
		o.Store, o.Disks = s, s
	}})
	c := w.Dial(0)
	for i := range watchedKeys {
		c.Want(":2", "HSET", strconv.Itoa(i), "a", "1", "b", "2")
	}
	return w, stores
}

func takeSnapshot(t *testing.T, n *cluster.Node) *snapshot.Reader {
	t.Helper()
	r, err := n.TakeSnapshot(quorum.Choice{Level: quorum.Quorum})
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// elementCounter counts the elements of a key, and calls tick before each page.
type elementCounter struct {
	elements int
	tick     func()
}

func (*elementCounter) Wants(object.KeyRef) (bool, error) { return true, nil }

func (c *elementCounter) Tick() error {
	c.tick()
	return nil
}

func (c *elementCounter) Element([]byte, []byte, int64) error {
	c.elements++
	return nil
}

// countElements reads a snapshot to its end. It gives up after ten errors in a row.
func countElements(r *snapshot.Reader, tick func()) (sum int, err error) {
	for more, failures := true, 0; more && failures < 10; {
		c := elementCounter{tick: tick}
		if _, more, err = r.Next(&c); err != nil {
			failures++
		} else {
			sum, failures = sum+c.elements, 0
		}
	}
	return sum, err
}

func wantOpenSnapshots(t *testing.T, stores *[3]watchedStore, want ...int64) {
	t.Helper()
	synctest.Wait()
	for i := range stores {
		if n := stores[i].open.Load(); n != want[i] {
			t.Errorf("node %d has %d open snapshots, want %d", i+1, n, want[i])
		}
	}
}

func TestSnapshotOutlastsWritesAndANode(t *testing.T) {
	for dead := 1; dead < 3; dead++ {
		synctest.Test(t, func(t *testing.T) {
			w, stores := startWatched(t)
			c, large := w.Dial(0), 0
			for ; large < 30; large++ { // it has several pages, and the first slot
				c.Want(":1", "HSET", "{3560}large", strconv.Itoa(large), strings.Repeat("v", 100_000))
			}
			r := takeSnapshot(t, w.Nodes[0])
			c.Want("OK", "FLUSHALL")
			c.Want(":1", "HSET", "later", "f", "v")
			time.Sleep(2 * time.Minute)
			pages := 0
			n, err := countElements(r, func() {
				if pages++; pages == 3 {
					w.Kill(dead, 2)
				}
			})
			if err != nil || n != 2*watchedKeys+large {
				t.Errorf("%d elements: %v", n, err)
			}
			r.Close()
			want := []int64{0, 0, 0}
			want[dead] = 1
			wantOpenSnapshots(t, stores, want...)
			time.Sleep(61 * time.Second)
			wantOpenSnapshots(t, stores, 0, 0, 0)
		})
	}
}

func TestSnapshotsAreLimited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, stores := startWatched(t)
		stores[0].full.Store(true)
		r := takeSnapshot(t, w.Nodes[0])
		stores[1].full.Store(true)
		time.Sleep(3 * time.Second)
		wantOpenSnapshots(t, stores, 1, 0, 1)
		if n, err := countElements(r, func() {}); err != nil || n != 2*watchedKeys {
			t.Errorf("with full disks: %d elements, %v", n, err)
		}
		r.Close()
		for range 16 {
			synctest.Wait()
			defer takeSnapshot(t, w.Nodes[0]).Close()
		}
		if _, err := w.Nodes[1].TakeSnapshot(quorum.Choice{Level: quorum.Quorum}); err == nil || !strings.Contains(err.Error(), "too many") {
			t.Errorf("a further snapshot: %v", err)
		}
	})
}

func TestExportWithoutAPause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, stores := startWatched(t)
		cut := func(from, to object.NodeID, _ wire.Message) bool { return from*to == 3 }
		w.Lose.Store(&cut)
		if _, err := exportAt(w.Servers[0], "QUORUM"); err == nil || !strings.Contains(err.Error(), "still reaches it") {
			t.Errorf("with a cut link: %v", err)
		}
		wantOpenSnapshots(t, stores, 0, 0, 0)
		w.Kill(1, 2)
		w.Kill(2, 3)
		if _, err := exportAt(w.Servers[0], "QUORUM"); err == nil || !strings.Contains(err.Error(), "need 2 of 3") {
			t.Errorf("without a quorum: %v", err)
		}
		if keys := mustExport(t, w.Servers[0], "ONE"); len(keys) != watchedKeys {
			t.Errorf("the rescue has %d keys", len(keys))
		}
	})
}

// The pauses of a backup outlast those of an export, and hold blind writes too.
func TestPausesOverlap(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := servertest.NewSettledCluster(t, 3, 3)
		c := w.Dial(0)
		for _, key := range []string{w.TagAt(0), w.TagAt(1)} {
			c.Want("OK", "SET", key, "old")
			time.Sleep(time.Second)
			c.Want("OK", "SET", key, "old")
			var pauses []*cluster.Pause
			for _, n := range w.Nodes {
				pauses = append(pauses, n.PauseTransactions(4*time.Second))
			}
			mustExport(t, w.Servers[0], "QUORUM")
			c.Send(servertest.Encode("SET", key, "new"))
			time.Sleep(100 * time.Millisecond)
			if r := mustExport(t, w.Servers[0], "QUORUM")["0/"+key]; !bytes.Equal(r.Value.String, []byte("old")) {
				t.Errorf("a SET has run during a pause")
			}
			for _, p := range pauses {
				p.End()
			}
			c.Next("OK")
		}
	})
}
