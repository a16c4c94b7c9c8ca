package server

import (
	"errors"
	"fmt"
	"slices"
	"sort"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/engine/testseed"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/conn"
)

// countedStore counts its open snapshots.
type countedStore struct {
	*failingStore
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
func longHash(c *client, n, single int, value string) (names []string) {
	c.t.Helper()
	for _, n := range []int{n + 500, n} { // the first time for the DEL
		c.do("DEL", "{l}h", "{l}s")
		names = names[:0]
		for j := range single {
			name := fmt.Sprint("n", j*7919)
			names = append(names, name)
			c.do("HSET", "{l}h", name, value+name)
			c.do("SADD", "{l}s", name)
		}
		for i := 0; i < n; i += 500 {
			hash, set := []string{"HSET", "{l}h"}, []string{"SADD", "{l}s"}
			for j := max(i, single); j < min(i+500, n); j++ {
				name := fmt.Sprint("n", j*7919)
				names, set, hash = append(names, name), append(set, name), append(hash, name, value+name)
			}
			for _, args := range [][]string{hash, set} {
				if v := c.do(args...); v.IsError() {
					c.t.Fatal(v.Str)
				}
			}
		}
	}
	for _, key := range []string{"{l}", "{l}hh", "{l}i", "{l}g"} {
		c.do("HSET", key, "other", "other")
	}
	gone := []string{"-", "-"}
	for i := 0; i < n; i += 100 {
		gone = append(gone, names[i])
		names[i] = ""
	}
	gone[0], gone[1] = "HDEL", "{l}h"
	c.do(gone...)
	gone[0], gone[1] = "SREM", "{l}s"
	c.do(gone...)
	sort.Strings(names)
	return names[len(gone)-2:]
}

// wantWhole compares the replies that show all elements with what they have to be.
func wantWhole(c *client, proto int, names []string, value string) {
	c.t.Helper()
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
		if got := c.do(strings.Fields(command)...); show(got) != show(want) {
			c.t.Errorf("RESP%d: %s answers with %d values, %.200s, want %d, %.200s", proto, command, len(got.Elems), show(got), len(want.Elems), show(want))
		}
	}
}

// Long collections are sent as they are read, so the limit of replies in memory does not apply to them.
func TestLongReplies(t *testing.T) {
	store := new(countedStore)
	r := newRigOver(t, func(s *failingStore) cluster.Store { store.failingStore = s; return store },
		func(o *Options) { o.Settings.OutputBufferLimit = 100 << 10 })
	value := strings.Repeat("v", 100)
	for _, addr := range []string{r.cluster, r.forward} {
		c := r.dial(addr)
		names := longHash(c, 5000, 30, value)
		for _, proto := range []int{2, 3} {
			c.do("HELLO", fmt.Sprint(proto))
			wantWhole(c, proto, names, value)
		}
		c.want("-WRONGTYPE Operation against a key holding the wrong kind of value", "HGETALL", "{l}s")
		c.want(":1", "PEXPIRE", "{l}h", "1")
		eventually(t, "the hash expires", func() bool { return c.do("EXISTS", "{l}h").Int == 0 })
		c.want("{}", "HGETALL", "{l}h")
		c.want("OK", "MULTI")
		c.want("QUEUED", "SMEMBERS", "{l}s")
		c.send(encode("EXEC"))
		c.wantEnd() // one reply with all of them is over the limit
	}
	if store.taken.Load() < 16 || store.open.Load() != 0 {
		t.Errorf("%d snapshots were taken, %d are open", store.taken.Load(), store.open.Load())
	}
}

// What a client is sent is of one instant, however late it reads and whatever happens meanwhile.
func TestLongReplyOfOneInstant(t *testing.T) {
	store := new(countedStore)
	r := newRigOver(t, func(s *failingStore) cluster.Store { store.failingStore = s; return store })
	c, other := r.dialCluster(), r.dialCluster()
	value := strings.Repeat("v", 5000)
	names := longHash(c, 3000, 0, value) // 15 MB: more than the sockets hold
	c.send(encode("HGETALL", "{l}h"))
	eventually(t, "the reply begins", func() bool { return store.taken.Load() == 1 })
	other.want(":1", "HSET", "{l}h", "new", "new")
	other.want(":1", "DEL", "{l}h")
	other.want(":1", "HSET", "{l}h", "new", "new")
	if store.open.Load() != 1 {
		t.Fatal("the reply ended before it was read")
	}
	v, err := c.read()
	if err != nil || len(v.Elems) != 2*len(names) {
		t.Fatalf("%d values, %v, want %d", len(v.Elems), err, 2*len(names))
	}
	for i, name := range names {
		if v.Elems[2*i].Str != name || v.Elems[2*i+1].Str != value+name {
			t.Fatalf("field %d is %s", i, v.Elems[2*i].Str)
		}
	}
	c.want(`["new" "new"]`, "HGETALL", "{l}h")
	eventually(t, "the snapshot is closed", func() bool { return store.open.Load() == 0 })
}

// A client that takes a long reply too slowly does not keep the snapshot for ever.
func TestLongReplyTooSlow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, func(o *Options) { o.Settings.WriteTimeout = time.Minute })
		for _, c := range []struct {
			ago  time.Duration
			sent int64
			cut  bool
		}{{59 * time.Second, 0, false}, {2 * time.Minute, 120*conn.MinRate - 1, true}, {2 * time.Minute, 121 * conn.MinRate, false}} {
			if dropped, closing := r.srv.NewSession(ClusterMode).DropIfSlow(c.ago, c.sent); dropped != c.cut || closing != c.cut {
				t.Errorf("%d bytes in %v: cut %v", c.sent, c.ago, closing)
			}
		}
	})
}

// Where the rest of a reply cannot be read, the client must not take what follows for it.
func TestLongReplyBreaksOff(t *testing.T) {
	store := new(countedStore)
	r := newRigOver(t, func(s *failingStore) cluster.Store { store.failingStore = s; return store })
	c := r.dialCluster()
	longHash(c, 5000, 0, "v")
	c.want(`"x"`, "PING", "x")
	store.bad.Store(true)
	c.send(append(encode("HGETALL", "{l}h"), encode("PING")...))
	c.wantEnd()
	store.bad.Store(false)
	eventually(t, "the snapshot is closed", func() bool { return store.open.Load() == 0 })
}

// replicas returns the nodes that hold a key, the primary first.
func (w *town) replicas(key string) []ring.NodeID {
	return w.ring.PreferenceList(w.ring.PartitionOf(ring.Slot(command.Slot([]byte(key)))))
}

// On a ring the replicas that hold a long collection send it as they read it, and so past the limit. A node without a copy gets the whole
// reply from one of them.
func TestLongRepliesOnARing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTown(t, 4, 3, func(o *Options) { o.Settings.OutputBufferLimit = 20 << 10 })
		names := longHash(w.servers[0].dialForward(), 2000, 0, "value")
		list := w.replicas("{l}h")
		for i, r := range w.servers {
			for _, level := range []string{"QUORUM", "ALL"} {
				c := r.dialForward()
				c.do("CONSISTENCY", "READ", level)
				if slices.Contains(list, ring.NodeID(i+1)) {
					wantWhole(c, 2, names, "value")
					continue
				}
				c.send(encode("HGETALL", "{l}h"))
				c.wantEnd()
			}
		}
	})
}

// Where replicas differ the coordinator reads all elements and merges them.
func TestLongRepliesOfReplicasThatDiffer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTown(t, 3, 3)
		list := w.replicas("{l}h")
		c := w.servers[list[0]-1].dial(w.servers[list[0]-1].forward)
		for _, id := range list[1:] {
			i := int(id) - 1
			longHash(c, testseed.Size(1500, 600), 0, "old")
			w.mute[i].Store(true)
			value := fmt.Sprint("new", i)
			names := longHash(c, testseed.Size(2000, 1000), 0, value)
			w.mute[i].Store(false)
			wantWhole(w.servers[i].dialForward(), 2, names, value)
		}
	})
}

// scanAll goes through a collection with HSCAN or SSCAN, each call on the next of the connections, and returns the sorted names.
func scanAll(t *testing.T, clients []*client, command, key string, step int) (names []string, calls int) {
	t.Helper()
	for cursor, done := "0", false; !done; done = cursor == "0" {
		v := clients[calls%len(clients)].do(command, key, cursor, "COUNT", "100")
		if len(v.Elems) != 2 {
			t.Fatal(show(v))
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
		r := newRigOver(t, func(s *failingStore) cluster.Store { store.failingStore = s; return store })
		clients := []*client{r.dialCluster(), r.dialForward()}
		names := longHash(clients[0], size, 0, "v")
		w := newTown(t, 4, 3)
		var ofCluster []*client
		for _, r := range w.servers {
			ofCluster = append(ofCluster, r.dialForward())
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
		if v := clients[0].do("HSCAN", "{l}h", "0"); !v.IsError() {
			t.Errorf("HSCAN of a disk that fails: %.100s", show(v))
		}
	})
}

// What Redis does differently up to 512 elements is the same where these are no longer loaded.
func TestWhereLongCollectionsBegin(t *testing.T) {
	r := newRig(t)
	c := r.dialCluster()
	members := []string{"SADD", "s"}
	for i := range 512 {
		members = append(members, fmt.Sprint(1000-i))
	}
	c.do(members...)
	first := func(command ...string) string {
		v := c.do(command...)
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
	c.want(`"intset"`, "OBJECT", "ENCODING", "s")
	c.do("SADD", "s", "2000")
	check("513 integers", first("SMEMBERS", "s"), "513 1000") // by name
	c.want(`"hashtable"`, "OBJECT", "ENCODING", "s")
	if got := first("SSCAN", "s", "0"); !strings.HasPrefix(got, "10 ") {
		t.Errorf("a scan of 513: %s", got)
	}
}
