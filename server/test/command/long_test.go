package command_test

import (
	"errors"
	"fmt"
	"runtime"
	"slices"
	"sort"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server"
	"github.com/rondokv/rondo/test/servertest"
	"github.com/rondokv/rondo/test/testseed"
)

// countedStore counts its open snapshots.
type countedStore struct {
	*servertest.FailingStore
	open, taken atomic.Int32
	bad         atomic.Bool // reading a snapshot fails after some rows
}

func (s *countedStore) SnapshotSlot(slot object.Slot) object.Snapshot {
	s.open.Add(1)
	s.taken.Add(1)
	return &countedSnapshot{s.Locked.SnapshotSlot(slot), s, false}
}

type countedSnapshot struct {
	object.Snapshot
	s      *countedStore
	closed bool
}

func (v *countedSnapshot) Scan(lo, hi []byte, fn func(key, row []byte) bool) error {
	if !v.s.bad.Load() {
		return v.Snapshot.Scan(lo, hi, fn)
	}
	rows := 0
	err := v.Snapshot.Scan(lo, hi, func(key, row []byte) bool {
		rows++
		return rows < 1000 && fn(key, row)
	})
	return errors.Join(err, errors.New("bad sector"))
}

func (v *countedSnapshot) Close() error {
	if !v.closed {
		v.closed = true
		v.s.open.Add(-1)
	}
	return v.Snapshot.Close()
}

// longHash makes a hash and a set of so many elements, the first of them one by one, among neighbours. It returns the sorted names. Some were
// removed, and all are younger than a DEL.
func longHash(c *servertest.Client, n, single int, value string) (names []string) {
	c.T.Helper()
	for _, n := range []int{n + 500, n} { // the first time for the DEL
		c.Do("DEL", "{l}h", "{l}s")
		names = names[:0]
		for j := range single {
			name := fmt.Sprint("n", j*7919)
			names = append(names, name)
			c.Do("HSET", "{l}h", name, value+name)
			c.Do("SADD", "{l}s", name)
		}
		for i := 0; i < n; i += 500 {
			hash, set := []string{"HSET", "{l}h"}, []string{"SADD", "{l}s"}
			for j := max(i, single); j < min(i+500, n); j++ {
				name := fmt.Sprint("n", j*7919)
				names, set, hash = append(names, name), append(set, name), append(hash, name, value+name)
			}
			for _, args := range [][]string{hash, set} {
				if v := c.Do(args...); v.IsError() {
					c.T.Fatal(v.Str)
				}
			}
		}
	}
	for _, key := range []string{"{l}", "{l}hh", "{l}i", "{l}g"} {
		c.Do("HSET", key, "other", "other")
	}
	gone := []string{"-", "-"}
	for i := 0; i < n; i += 100 {
		gone = append(gone, names[i])
		names[i] = ""
	}
	gone[0], gone[1] = "HDEL", "{l}h"
	c.Do(gone...)
	gone[0], gone[1] = "SREM", "{l}s"
	c.Do(gone...)
	sort.Strings(names)
	return names[len(gone)-2:]
}

// wantWhole compares the replies that show all elements with what they have to be.
func wantWhole(c *servertest.Client, proto int, names []string, value string) {
	c.T.Helper()
	var keys, values, pairs []resp.Value
	for _, name := range names {
		k, v := resp.BulkString(name), resp.BulkString(value+name)
		keys, values, pairs = append(keys, k), append(values, v), append(pairs, k, v)
	}
	all, members := resp.Map(pairs...), resp.Set(keys...)
	if proto == 2 {
		all.Kind, members.Kind = resp.KindArray, resp.KindArray
	}
	for command, want := range map[string]resp.Value{
		"HGETALL {l}h": all, "HKEYS {l}h": resp.Array(keys...), "HVALS {l}h": resp.Array(values...), "SMEMBERS {l}s": members,
	} {
		if got := c.Do(strings.Fields(command)...); servertest.Show(got) != servertest.Show(want) {
			c.T.Errorf("RESP%d: %s answers with %d values, %.200s, want %d, %.200s", proto, command, len(got.Elems), servertest.Show(got), len(want.Elems), servertest.Show(want))
		}
	}
}

// Long collections are sent as they are read, so the limit of replies in memory does not apply to them.
func TestLongReplies(t *testing.T) {
	store := new(countedStore)
	r := servertest.NewServerOver(t, func(s *servertest.FailingStore) cluster.Store { store.FailingStore = s; return store },
		func(o *server.Options) { o.Settings.OutputBufferLimit = 100 << 10 })
	value := strings.Repeat("v", 100)
	for _, addr := range []string{r.ClusterAddr, r.ForwardAddr} {
		c := r.Dial(addr)
		names := longHash(c, 5000, 30, value)
		for _, proto := range []int{2, 3} {
			c.Do("HELLO", fmt.Sprint(proto))
			wantWhole(c, proto, names, value)
		}
		c.Want("-WRONGTYPE Operation against a key holding the wrong kind of value", "HGETALL", "{l}s")
		c.Want(":1", "PEXPIRE", "{l}h", "1")
		servertest.Eventually(t, "the hash expires", func() bool { return c.Do("EXISTS", "{l}h").Int == 0 })
		c.Want("{}", "HGETALL", "{l}h")
		c.Want("OK", "MULTI")
		c.Want("QUEUED", "SMEMBERS", "{l}s")
		c.Send(servertest.Encode("EXEC"))
		c.WantEnd() // one reply with all of them is over the limit
	}
	if store.taken.Load() < 16 || store.open.Load() != 0 {
		t.Errorf("%d snapshots were taken, %d are open", store.taken.Load(), store.open.Load())
	}
}

// What a client is sent is of one instant, however late it reads and whatever happens meanwhile.
func TestLongReplyOfOneInstant(t *testing.T) {
	store := new(countedStore)
	r := servertest.NewServerOver(t, func(s *servertest.FailingStore) cluster.Store { store.FailingStore = s; return store })
	c, other := r.DialCluster(), r.DialCluster()
	value := strings.Repeat("v", 5000)
	names := longHash(c, 3000, 0, value) // 15 MB: more than the sockets hold
	c.Send(servertest.Encode("HGETALL", "{l}h"))
	servertest.Eventually(t, "the reply begins", func() bool { return store.taken.Load() == 1 })
	other.Want(":1", "HSET", "{l}h", "new", "new")
	other.Want(":1", "DEL", "{l}h")
	other.Want(":1", "HSET", "{l}h", "new", "new")
	if store.open.Load() != 1 {
		t.Fatal("the reply ended before it was read")
	}
	v, err := c.Read()
	if err != nil || len(v.Elems) != 2*len(names) {
		t.Fatalf("%d values, %v, want %d", len(v.Elems), err, 2*len(names))
	}
	for i, name := range names {
		if v.Elems[2*i].Str != name || v.Elems[2*i+1].Str != value+name {
			t.Fatalf("field %d is %s", i, v.Elems[2*i].Str)
		}
	}
	c.Want(`["new" "new"]`, "HGETALL", "{l}h")
	servertest.Eventually(t, "the snapshot is closed", func() bool { return store.open.Load() == 0 })
}

// A client that does not read keeps no snapshot. The rest of its reply waits in memory, within the limit.
func TestUnreadLongReplyFreesItsSnapshot(t *testing.T) {
	for limit, fits := range map[int64]bool{64 << 20: true, 1 << 20: false} {
		store := new(countedStore)
		r := servertest.NewServerOver(t, func(s *servertest.FailingStore) cluster.Store { store.FailingStore = s; return store })
		c := r.DialCluster()
		names := longHash(c, 3000, 0, strings.Repeat("v", 5000)) // 15 MB: more than the sockets hold
		r.Configure(func(s *server.Settings) { s.WriteTimeout, s.OutputBufferLimit = 100*time.Millisecond, limit })
		c.Send(servertest.Encode("HGETALL", "{l}h"))
		servertest.Eventually(t, "the snapshot is closed", func() bool { return store.taken.Load() == 1 && store.open.Load() == 0 })
		v, err := c.Read()
		if whole := err == nil && len(v.Elems) == 2*len(names); whole != fits {
			t.Errorf("with a limit of %d: %d values, %v", limit, len(v.Elems), err)
		}
	}
}

// The snapshot lasts until the later replies of a pipeline are written too.
func TestUnreadPipelineFreesItsSnapshot(t *testing.T) {
	store := new(countedStore)
	r := servertest.NewServerOver(t, func(s *servertest.FailingStore) cluster.Store { store.FailingStore = s; return store })
	c := r.DialCluster()
	longHash(c, 1000, 0, "v")
	c.Do("SET", "{l}s", "short") // short replies first, so that both commands run together
	c.Do("GET", "{l}s")
	c.Do("HGETALL", "{l}h")
	c.Do("SET", "{l}s", strings.Repeat("v", 15<<20)) // more than the sockets hold
	r.Configure(func(s *server.Settings) { s.WriteTimeout = 100 * time.Millisecond })
	before := store.taken.Load()
	c.Send(slices.Concat(servertest.Encode("HGETALL", "{l}h"), servertest.Encode("GET", "{l}s")))
	servertest.Eventually(t, "the snapshot is closed", func() bool { return store.taken.Load() > before && store.open.Load() == 0 })
}

// Where the rest of a reply cannot be read, the client must not take what follows for it.
func TestLongReplyBreaksOff(t *testing.T) {
	store := new(countedStore)
	r := servertest.NewServerOver(t, func(s *servertest.FailingStore) cluster.Store { store.FailingStore = s; return store })
	c := r.DialCluster()
	longHash(c, 5000, 0, "v")
	c.Want(`"x"`, "PING", "x")
	store.bad.Store(true)
	c.Send(append(servertest.Encode("HGETALL", "{l}h"), servertest.Encode("PING")...))
	c.WantEnd()
	store.bad.Store(false)
	servertest.Eventually(t, "the snapshot is closed", func() bool { return store.open.Load() == 0 })
}

// On a ring the replicas that hold a long collection send it as they read it, and so past the limit. A node without a copy gets the whole
// reply from one of them.
func TestLongRepliesOnARing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := servertest.NewCluster(t, 4, 3, func(o *server.Options) { o.Settings.OutputBufferLimit = 20 << 10 })
		names := longHash(w.Servers[0].DialForward(), 2000, 0, "value")
		list := w.PreferenceList("{l}h")
		for i, r := range w.Servers {
			for _, level := range []string{"QUORUM", "ALL"} {
				c := r.DialForward()
				c.Do("CONSISTENCY", "READ", level)
				if slices.Contains(list, ring.NodeID(i+1)) {
					wantWhole(c, 2, names, "value")
					continue
				}
				c.Send(servertest.Encode("HGETALL", "{l}h"))
				c.WantEnd()
			}
		}
	})
}

// Where replicas differ the coordinator reads all elements and merges them.
func TestLongRepliesOfReplicasThatDiffer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := servertest.NewCluster(t, 3, 3)
		list := w.PreferenceList("{l}h")
		c := w.Servers[list[0]-1].Dial(w.Servers[list[0]-1].ForwardAddr)
		for _, id := range list[1:] {
			i := int(id) - 1
			longHash(c, testseed.Size(1500, 600), 0, "old")
			w.Muted[i].Store(true)
			value := fmt.Sprint("new", i)
			names := longHash(c, testseed.Size(2000, 1000), 0, value)
			w.Muted[i].Store(false)
			wantWhole(w.Servers[i].DialForward(), 2, names, value)
		}
	})
}

// scanAll goes through a collection with HSCAN or SSCAN, each call on the next of the connections, and returns the sorted names.
func scanAll(t *testing.T, clients []*servertest.Client, command, key string, step int) (names []string, calls int) {
	t.Helper()
	for cursor, done := "0", false; !done; done = cursor == "0" {
		v := clients[calls%len(clients)].Do(command, key, cursor, "COUNT", "100")
		if len(v.Elems) != 2 {
			t.Fatal(servertest.Show(v))
		}
		cursor = v.Elems[0].Str
		for i := 0; i < len(v.Elems[1].Elems); i += step {
			names = append(names, v.Elems[1].Elems[i].Str)
		}
		calls++
	}
	slices.Sort(names)
	return names, calls
}

func TestLongScans(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store, size := new(countedStore), testseed.Size(5000, 2000)
		r := servertest.NewServerOver(t, func(s *servertest.FailingStore) cluster.Store { store.FailingStore = s; return store })
		clients := []*servertest.Client{r.DialCluster(), r.DialForward()}
		names := longHash(clients[0], size, 0, "v")
		w := servertest.NewCluster(t, 4, 3)
		var ofCluster []*servertest.Client
		for _, r := range w.Servers {
			ofCluster = append(ofCluster, r.DialForward())
		}
		longHash(ofCluster[0], size, 0, "v")
		for command, step := range map[string]int{"HSCAN {l}h": 2, "SSCAN {l}s": 1} {
			command, key, _ := strings.Cut(command, " ")
			if got, calls := scanAll(t, clients, command, key, step); !slices.Equal(got, names) || calls < size*9/1000 || calls > size*11/1000 {
				t.Errorf("%s: %d of %d elements in %d calls", command, len(got), len(names), calls)
			}
			if got, calls := scanAll(t, ofCluster, command, key, step); !slices.Equal(got, names) || calls > size*14/1000 {
				t.Errorf("%s on a ring: %d of %d elements in %d calls", command, len(got), len(names), calls)
			}
		}
		if store.open.Load() != 0 {
			t.Errorf("%d snapshots are open", store.open.Load())
		}
		longHash(clients[0], size, 0, "v") // so that the node has to walk again
		store.bad.Store(true)
		if v := clients[0].Do("HSCAN", "{l}h", "0"); !v.IsError() {
			t.Errorf("HSCAN of a disk that fails: %.100s", servertest.Show(v))
		}
	})
}

// What Redis does differently up to 512 elements is the same where these are no longer loaded.
func TestWhereLongCollectionsBegin(t *testing.T) {
	r := servertest.NewServer(t)
	c := r.DialCluster()
	members := []string{"SADD", "s"}
	for i := range 512 {
		members = append(members, fmt.Sprint(1000-i))
	}
	c.Do(members...)
	first := func(command ...string) string {
		v := c.Do(command...)
		if len(v.Elems) == 2 { // of SSCAN
			v = v.Elems[1]
		}
		return fmt.Sprint(len(v.Elems), " ", v.Elems[0].Str)
	}
	check := func(what, got, want string) {
		t.Helper()
		if got != want {
			t.Errorf("%s: %s, want %s", what, got, want)
		}
	}
	check("512 integers", first("SMEMBERS", "s"), "512 489") // by value
	check("a scan of them", first("SSCAN", "s", "0"), "512 489")
	c.Want(`"intset"`, "OBJECT", "ENCODING", "s")
	c.Do("SADD", "s", "2000")
	check("513 integers", first("SMEMBERS", "s"), "513 1000") // by name
	c.Want(`"hashtable"`, "OBJECT", "ENCODING", "s")
	if got := first("SSCAN", "s", "0"); !strings.HasPrefix(got, "10 ") {
		t.Errorf("a scan of 513: %s", got)
	}
}

// A whole long sorted set is shown in the order of its ranks, and is no more than the limit of replies in memory allows.
func TestLongRange(t *testing.T) {
	store := new(countedStore)
	r := servertest.NewServerOver(t, func(s *servertest.FailingStore) cluster.Store { store.FailingStore = s; return store },
		func(o *server.Options) { o.Settings.OutputBufferLimit = 100 << 10 })
	c := r.DialCluster()
	const n, same = 6000, 10 // so many have one score
	add := []string{"ZADD", "z"}
	for i := range n { // from the last name on
		add = append(add, fmt.Sprint(i/same), fmt.Sprintf("member:%05d", n-1-i))
	}
	c.Do(add...)
	name := func(rank int) string { return fmt.Sprintf("member:%05d", n-same-rank/same*same+rank%same) }
	for _, proto := range []int{2, 3} {
		c.Do("HELLO", fmt.Sprint(proto))
		for _, reverse := range []bool{false, true} {
			for _, scores := range []bool{false, true} {
				args := []string{"ZRANGE", "z", "0", "-1"}
				if reverse {
					args = append(args, "REV")
				}
				if scores {
					args = append(args, "WITHSCORES")
				}
				var want []resp.Value
				for i := range n {
					rank := i
					if reverse {
						rank = n - 1 - i
					}
					one := []resp.Value{resp.BulkString(name(rank))}
					if scores && proto == 2 {
						one = append(one, resp.BulkString(fmt.Sprint(rank/same)))
					} else if scores {
						one = []resp.Value{resp.Array(one[0], resp.Double(float64(rank/same)))}
					}
					want = append(want, one...)
				}
				if got := c.Do(args...); servertest.Show(got) != servertest.Show(resp.Array(want...)) {
					t.Errorf("RESP%d: %v answers with %d values, %.200s, want %d, %.200s", proto, args, len(got.Elems), servertest.Show(got), len(want), servertest.Show(resp.Array(want...)))
				}
			}
		}
	}
	if store.taken.Load() != 8 || store.open.Load() != 0 {
		t.Errorf("%d snapshots were taken, %d are open", store.taken.Load(), store.open.Load())
	}
	store.bad.Store(true)
	if v := c.Do("ZRANGE", "z", "0", "-1"); !v.IsError() {
		t.Errorf("what cannot be read is shown: %.200s", servertest.Show(v))
	}
	c.Want("PONG", "PING")
}

// allocated returns how many bytes the process allocates for fn. It runs inside synctest.Test, where earlier work has ended first, and
// the speed of the machine does not decide which background jobs run meanwhile.
func allocated(fn func()) uint64 {
	var before, after runtime.MemStats
	synctest.Wait()
	runtime.ReadMemStats(&before)
	fn()
	synctest.Wait()
	runtime.ReadMemStats(&after)
	return after.TotalAlloc - before.TotalAlloc
}

// fillLong writes n elements to a hash, a set, a sorted set and a list of one slot.
func fillLong(c *servertest.Client, n int) {
	for at := 0; at < n; at += 1000 {
		var names, pairs []string
		for i := at; i < at+1000; i++ {
			names, pairs = append(names, fmt.Sprint("m", i)), append(pairs, fmt.Sprint(i), fmt.Sprint("m", i))
		}
		c.Do(append([]string{"HSET", "{l}h"}, pairs...)...)
		c.Do(append([]string{"ZADD", "{l}z"}, pairs...)...)
		c.Do(append([]string{"SADD", "{l}s"}, names...)...)
		c.Do(append([]string{"RPUSH", "{l}l"}, names...)...)
	}
}

const (
	longSize = 8000
	// loadedBytes is less than what loading longSize elements allocates.
	loadedBytes = longSize * 100
)

// A small command on a long collection loads few elements, whichever node it is sent to.
func TestSmallCommandsThroughAnyNode(t *testing.T) {
	synctest.Test(t, smallCommandsThroughAnyNode)
}

func smallCommandsThroughAnyNode(t *testing.T) {
	for _, replicas := range []int{3, 1}[:testseed.Size(2, 1)] {
		w := servertest.NewSettledCluster(t, replicas+1, replicas)
		fill := w.Dial(0)
		fill.Do("CONSISTENCY", "WRITE", "ALL")
		fillLong(fill, longSize)
		popped := map[string]bool{}
		for i := range w.Servers {
			c, cursor := w.Dial(i), "0"
			for _, command := range []string{"SPOP {l}s", "SRANDMEMBER {l}s", "HRANDFIELD {l}h 2", "ZRANDMEMBER {l}z", "OBJECT ENCODING {l}h", "HSCAN {l}h"} {
				run := func() {
					args := strings.Fields(command)
					if args[0] == "HSCAN" {
						args = append(args, cursor)
					}
					switch v := c.Do(args...); {
					case v.IsError() || args[0] == "SPOP" && (v.Str == "" || popped[v.Str]):
						t.Fatalf("%d replicas, node %d, %s: %s", replicas, i+1, command, servertest.Show(v))
					case args[0] == "SPOP":
						popped[v.Str] = true
					case args[0] == "HSCAN":
						cursor = v.Elems[0].Str
					}
				}
				run() // it may walk over all elements once
				if n := min(allocated(run), allocated(run), allocated(run)); n > loadedBytes {
					t.Errorf("%d replicas, node %d, %s: %d bytes allocated", replicas, i+1, command, n)
				}
			}
		}
		if v := fill.Do("SCARD", "{l}s"); int(v.Int) != longSize-len(popped) {
			t.Errorf("%d replicas: %s members are left after %d pops", replicas, servertest.Show(v), len(popped))
		}
	}
}

// A node that is no replica gives the same whole replies as a replica.
func TestWholeRepliesThroughAnyNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := servertest.NewCluster(t, 4, 3)
		fillLong(w.Servers[0].DialForward(), 1000)
		for _, proto := range []string{"2", "3"} {
			for _, command := range []string{"HGETALL {l}h", "HVALS {l}h", "SMEMBERS {l}s", "ZRANGE {l}z 0 -1 REV WITHSCORES", "LRANGE {l}l 0 -1", "SPOP {l}h"} {
				var replies []string
				for _, r := range w.Servers {
					c := r.DialForward()
					c.Do("HELLO", proto)
					replies = append(replies, servertest.Show(c.Do(strings.Fields(command)...)))
				}
				if len(slices.Compact(replies)) != 1 {
					t.Errorf("RESP%s, %s: the nodes reply %.80q", proto, command, replies)
				}
			}
		}
	})
}

// Nor does it load all elements because a replica lacks a write, be that the coordinator or the replica that it asks.
func TestSmallCommandsWhileReplicasDiffer(t *testing.T) {
	synctest.Test(t, smallCommandsWhileReplicasDiffer)
}

func smallCommandsWhileReplicasDiffer(t *testing.T) {
	w := servertest.NewSettledCluster(t, 3, 3)
	var clients []*servertest.Client // the primary first
	list := w.PreferenceList("{l}s")
	for _, id := range list {
		c := w.Dial(int(id) - 1)
		c.Do("CONSISTENCY", "READ", "QUORUM")
		clients = append(clients, c)
	}
	primary := clients[0]
	primary.Do("CONSISTENCY", "WRITE", "ALL")
	fillLong(primary, longSize)
	primary.Do("CONSISTENCY", "WRITE", "QUORUM")
	for n, test := range []struct{ write, read string }{
		{"SADD {l}s new%d", "SRANDMEMBER {l}s"},
		{"HSET {l}h new%d v", "HRANDFIELD {l}h"},
		{"ZADD {l}z 1 new%d", "ZRANK {l}z m4000"},
		{"ZREM {l}z m%d", "ZRANGE {l}z 4000 4002"},
		{"RPUSH {l}l new%d", "LRANGE {l}l -3 -2"},
		{"LPUSH {l}l new%d", "LINDEX {l}l 4000"},
		{"RPUSH {l}l new%d", "LRANGE {l}l -4003 -4000"},
		{"LREM {l}l 1 m%d", "LRANGE {l}l 4000 4003"},
	} {
		read := strings.Fields(test.read)
		for reader, c := range clients[:2] {
			if servertest.ThinnedOut(n, reader) {
				continue
			}
			c.Do(read...)
			var costs []uint64
			for i := range 3 {
				// The second replica misses a write, and the third one the read.
				w.Muted[list[1]-1].Store(true)
				primary.Do(strings.Fields(fmt.Sprintf(test.write, 10*n+3*reader+i))...)
				synctest.Wait()
				w.Muted[list[2]-1].Store(true)
				w.Muted[list[1]-1].Store(false)
				var got string
				before := w.RowsRead.Load()
				costs = append(costs, allocated(func() { got = servertest.Show(c.Do(read...)) }))
				if rows := w.RowsRead.Load() - before; rows > longSize/4 {
					t.Errorf("%s at replica %d: %d rows read", test.read, reader, rows)
				}
				w.Muted[list[2]-1].Store(false)
				if want := servertest.Show(primary.Do(append([]string{"AT", "ONE"}, read...)...)); got != want && !strings.Contains(test.read, "RAND") || got[0] == '-' {
					t.Errorf("%s at replica %d: got %s, want %s", test.read, reader, got, want)
				}
			}
			if slices.Min(costs) > loadedBytes {
				t.Errorf("%s at replica %d: %d bytes allocated", test.read, reader, costs)
			}
		}
	}
}

// A coordinator that lacks a few changes of a long collection shows them all the same.
func TestLongReplyWithMissedChanges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := servertest.NewCluster(t, 3, 3)
		list := w.PreferenceList("{l}s")
		primary, stale := w.Servers[list[0]-1].Dial(w.Servers[list[0]-1].ForwardAddr), w.Servers[list[1]-1].Dial(w.Servers[list[1]-1].ForwardAddr)
		primary.Do("CONSISTENCY", "WRITE", "ALL")
		fillLong(primary, 1000)
		primary.Do("CONSISTENCY", "WRITE", "QUORUM")
		w.Muted[list[1]-1].Store(true)
		primary.Do("HSET", "{l}h", "!first", "v", "5", "other", "last", "v")
		primary.Do("HDEL", "{l}h", "0", "500", "999")
		w.Muted[list[1]-1].Store(false)
		if got, want := servertest.Show(stale.Do("HGETALL", "{l}h")), servertest.Show(primary.Do("HGETALL", "{l}h")); got != want {
			t.Errorf("got %.200s, want %.200s", got, want)
		}
	})
}

func TestPauseDoesNotWaitForAnUnreadReply(t *testing.T) {
	store := new(countedStore)
	r := servertest.NewServerOver(t, func(s *servertest.FailingStore) cluster.Store { store.FailingStore = s; return store })
	c := r.DialCluster()
	longHash(c, 1000, 0, strings.Repeat("v", 20<<10)) // more than the sockets hold
	before := store.taken.Load()
	c.Send(slices.Concat(servertest.Encode("SET", "{l}s", "v"), servertest.Encode("HGETALL", "{l}h")))
	servertest.Eventually(t, "the long reply has begun", func() bool { return store.taken.Load() > before })
	r.DialCluster().Want("OK", "CLIENT", "PAUSE", "60000", "WRITE")
}
