package cluster_test

import (
	"bytes"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server"
	"github.com/rondokv/rondo/test/memstore"
	"github.com/rondokv/rondo/test/servertest"
	"github.com/rondokv/rondo/test/testenv"
)

// fakeTier has the rows of all keys with "cold" in their names, once onWait is set. A wait ends all fetches that have begun.
type fakeTier struct {
	cluster.Store
	cluster.Engine
	onWait         atomic.Pointer[func()]
	waits, waiting atomic.Int64
	unnoticed      atomic.Bool // no read is refused
	begun, cached  sync.Map
	turn           chan struct{} // of waits. A mutex would stop the virtual clock
	busy           atomic.Bool   // a script has marked the node as busy
}

func (f *fakeTier) WaitsForTier() bool { return f.waiting.Load() > 0 && !f.unnoticed.Load() }

func (f *fakeTier) Fetch(key []byte) bool {
	if _, cached := f.cached.Load(string(key)); cached || f.onWait.Load() == nil || !bytes.Contains(key, []byte("cold")) {
		return false
	}
	f.begun.Store(string(key), true)
	return true
}

func (f *fakeTier) Warm(key []byte) bool {
	if !f.Fetch(key) {
		return false
	}
	f.waiting.Add(1)
	defer f.waiting.Add(-1)
	f.turn <- struct{}{}
	defer func() { <-f.turn }()
	if f.Fetch(key) {
		f.waits.Add(1)
		(*f.onWait.Load())()
		for key := range f.begun.Range {
			f.cached.Store(key, true)
		}
	}
	return true
}

func (f *fakeTier) Get(dst, key []byte) ([]byte, error) {
	f.Warm(key)
	return f.Store.Get(dst, key)
}

func (f *fakeTier) Scan(lo, hi []byte, fn func(key, row []byte) bool) error {
	f.Warm(lo)
	return f.Store.Scan(lo, hi, fn)
}

func (f *fakeTier) ScanBack(lo, hi []byte, fn func(key, row []byte) bool) error {
	f.Warm(hi)
	return f.Store.ScanBack(lo, hi, fn)
}

type tieredCluster struct {
	*servertest.Cluster
	tiers []fakeTier
}

// newTieredCluster also works outside synctest.Test. A test in which a read is refused has to run there: the read waits for a timer while it
// holds the mutex of its partition.
func newTieredCluster(t *testing.T, nodes int, change ...func(*servertest.ClusterOptions)) tieredCluster {
	tiers := make([]fakeTier, nodes)
	shape := servertest.ClusterOptions{Nodes: nodes, Replicas: nodes, RealTime: !testenv.InVirtualTime(), ChangeNode: func(o *cluster.Options) {
		f := &tiers[o.ID-1]
		f.turn = make(chan struct{}, 1)
		f.Store, f.Engine = o.Store, memstore.Engine{Rows: f}
		o.Store, o.Engine = f, f
		o.Tier = memstore.Tier{}
	}}
	shape.ScriptClock = func() int64 { return 0 }
	if nodes == 1 { // each wait seems to take a second
		shape.ScriptClock = func() int64 { return tiers[0].waits.Load() * int64(time.Second) }
	}
	for _, fn := range change {
		fn(&shape)
	}
	return tieredCluster{tiers: tiers, Cluster: servertest.StartCluster(t, shape, func(o *server.Options) {
		id, _ := o.Node.Identity()
		o.Node = busyNode{o.Node.(*cluster.Node), &tiers[id-1].busy}
	})}
}

// busyNode records that a script has marked the node as busy.
type busyNode struct {
	*cluster.Node
	marked *atomic.Bool
}

func (n busyNode) MarkBusy() {
	n.marked.Store(true)
	n.Node.MarkBusy()
}

// chill makes the keys cold. A wait then ends only when its node has answered a command.
func (w tieredCluster) chill(command string) {
	for i := range w.tiers {
		c := w.Dial(i)
		w.T.Cleanup(func() { // a replica may still be fetching
			w.tiers[i].turn <- struct{}{}
			defer func() { <-w.tiers[i].turn }()
			w.tiers[i].onWait.Store(nil)
		})
		w.tiers[i].onWait.Store(new(func() {
			c.Send(servertest.Encode(strings.Fields(command)...))
			if _, err := c.Read(); err != nil {
				w.T.Errorf("%s during a wait for the tier: %v", command, err)
			}
		}))
	}
}

// index writes 40 keys with the value 1, and a set of their names.
func (w tieredCluster) index(prefix string) {
	c := w.Dial(0)
	for i := range 40 {
		c.Want("OK", "AT", "ALL", "SET", prefix+strconv.Itoa(i), "1")
		c.Want(":1", "AT", "ALL", "SADD", "{t}index", prefix+strconv.Itoa(i))
	}
}

const incrIndexed = "local n = 0 for _, k in ipairs(redis.call('smembers', KEYS[1])) do n = n + redis.call('incr', k) end return n"

func TestScriptWaitsForTheTierWithoutLocks(t *testing.T) {
	for _, prefix := range []string{"cold", "{t}cold"} {
		w := newTieredCluster(t, 1)
		w.index(prefix)
		w.chill("INCR {t}hot")
		c := w.Dial(0)
		c.Want("OK", "WATCH", "{t}absent")
		c.Want("OK", "MULTI")
		c.Want("QUEUED", "INCR", "{t}absent")
		c.Want("QUEUED", "EVAL", incrIndexed, "1", "{t}index")
		c.Want("[:1 :80]", "EXEC")
		w.tiers[0].cached.Clear()
		w.tiers[0].begun.Clear()
		c.Want(":120", "EVAL", incrIndexed, "1", "{t}index")
		c.Want(`"80"`, "GET", "{t}hot")
	}
}

func TestScriptSeesWritesDuringItsWait(t *testing.T) {
	w := newTieredCluster(t, 1)
	c := w.Dial(0)
	c.Want("OK", "SET", "{t}cold", strings.Repeat("x", 20000))
	w.chill("INCR {t}hot")
	c.Want(`["2" :20000]`, "EVAL", "return {redis.call('get', KEYS[1]), #redis.call('get', KEYS[2])}", "2", "{t}hot", "{t}cold")
}

func TestClusterScriptFetchesItsKeysTogether(t *testing.T) {
	w := newTieredCluster(t, 3)
	w.index("{t}cold")
	for i := range w.tiers {
		w.tiers[i].onWait.Store(new(func() { <-time.After(50 * time.Millisecond) }))
	}
	w.Dial(0).Want(":80", "EVAL", incrIndexed, "1", "{t}index")
	for i := range w.tiers {
		if waits := w.tiers[i].waits.Load(); waits > 20 {
			t.Errorf("node %d has waited %d times for 40 keys", i, waits)
		}
	}
}

func TestRangeWaitsForTheTierWithoutLocks(t *testing.T) {
	for _, nodes := range []int{1, 3} {
		w := newTieredCluster(t, nodes)
		push := []string{"AT", "ALL", "RPUSH", "{t}cold"}
		for i := range 2000 {
			push = append(push, strconv.Itoa(i))
		}
		c := w.Dial(0)
		c.Want(":2000", push...)
		w.chill("AT ONE GET {t}hot")
		c.Want(`["1000" "1001"]`, "AT", "ALL", "LRANGE", "{t}cold", "1000", "1001")
		if waits := w.tiers[0].waits.Load(); waits < 2 {
			t.Errorf("%d waits, want one for the key and more for its elements", waits)
		}
	}
}

func TestPipelineFetchesItsKeysTogether(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, nodes := range []int{1, 3} {
			w := newTieredCluster(t, nodes)
			w.chill("AT ONE GET hot") // it needs the pipeline's SET to be durable
			in := servertest.Encode("SET", "hot", "1")
			for i := range 100 {
				in = append(in, servertest.Encode("GET", fmt.Sprint("cold", i))...)
			}
			c := w.Dial(0)
			c.Send(in)
			c.Next("OK")
			for range 100 {
				c.Next("nil")
			}
			if waits := w.tiers[0].waits.Load(); waits < 1 || waits > 3 {
				t.Errorf("%d nodes: %d waits for 100 keys", nodes, waits)
			}
		}
	})
}

func TestWaitUnderTheLockIsNoRunningTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTieredCluster(t, 1)
		w.index("{t}cold")
		w.tiers[0].unnoticed.Store(true)
		w.chill("PING")
		w.Dial(0).Want(":80", "EVAL", incrIndexed, "1", "{t}index")
		if !w.tiers[0].busy.Load() {
			t.Error("the waits have not kept the node busy")
		}
	})
}

func TestClusterFindsRowsWithoutLocks(t *testing.T) {
	list := "RPUSH {t}cold"
	for i := range 600 {
		list += " " + strconv.Itoa(i)
	}
	long := strings.Repeat("x", 20000)
	const pointer, follow = "MSET {t}p {t}cold {t}cold 1", "EVAL return(redis.call('incr',redis.call('get',KEYS[1]))) 1 {t}p"
	for name, c := range map[string]struct{ setup, commands, reply string }{
		"undeclared key":  {pointer, follow, ":2"},
		"below QUORUM":    {pointer, "AT ONE " + follow, ":2"},
		"script's range":  {list, "EVAL return(redis.call('lindex',KEYS[1],300)) 1 {t}cold", `"300"`},
		"script's string": {"SET {t}cold " + long, "EVAL return#redis.call('get',KEYS[1]) 1 {t}cold", ":20000"},
		"string in MULTI": {"SET {t}cold " + long, "MULTI;INCR {t}n;GETRANGE {t}cold 0 0;EXEC", `[:1 "x"]`},
		"copied string":   {"SET {t}cold " + long + ";STRLEN {t}cold", "COPY {t}cold {t}new", ":1"},
		"page":            {"SETBIT {t}cold 8000000 1", "GETBIT {t}cold 8000000", ":1"},
		"subtree":         {`JSON.SET {t}cold $ {"a":{"b":"` + long + `","c":"` + long + `"}}`, "JSON.OBJKEYS {t}cold .a", `["b" "c"]`},
		"several slots":   {list + ";INCR n", "MULTI;INCR n;LINDEX {t}cold 50;EXEC", `[:2 "50"]`},
	} {
		for place, role := range []string{"primary", "follower"} {
			t.Run(name+" at the "+role, func(t *testing.T) {
				t.Parallel()
				w := newTieredCluster(t, 3)
				replicas, _ := w.ReplicasOf("{t}")
				runAll(w.Dial(0), "CONSISTENCY ALL;"+c.setup)
				w.chill("AT ONE GET {t}hot")
				if got := runAll(w.Dial(replicas[place]), c.commands); got != c.reply {
					t.Errorf("got %s, want %s", got, c.reply)
				}
			})
		}
	}
}

// runAll runs commands that are separated by semicolons, and returns the last reply.
func runAll(c *servertest.Client, commands string) (last string) {
	for command := range strings.SplitSeq(commands, ";") {
		reply := c.Do(strings.Fields(command)...)
		if last = servertest.Show(reply); reply.IsError() {
			c.T.Fatalf("%.40s: %s", command, last)
		}
	}
	return last
}

func TestRehearsedCopyIsNotKilled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTieredCluster(t, 3)
		replicas, _ := w.ReplicasOf("{t}")
		c, killer := w.Dial(replicas[0]), w.Dial(replicas[0])
		var reply atomic.Value
		w.tiers[replicas[0]].onWait.Store(new(func() { reply.Store(servertest.Show(killer.Do("SCRIPT", "KILL"))) }))
		c.Want(":1", "AT", "ONE", "EVAL", "return redis.call('incr', KEYS[1] .. 'cold')", "1", "{t}")
		if got := fmt.Sprint(reply.Load()); !strings.HasPrefix(got, "-NOTBUSY") {
			t.Errorf("SCRIPT KILL replied %s, although the script has written", got)
		}
	})
}

func TestEndlessScriptTakesItsTimeOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var now atomic.Int64
		w := newTieredCluster(t, 3, func(s *servertest.ClusterOptions) {
			s.ScriptClock = func() int64 { return now.Add(int64(10 * time.Millisecond)) }
		})
		reply := servertest.Show(w.Dial(0).Do("EVAL", "while true do redis.call('get', KEYS[1]) end", "1", "k"))
		if took := time.Duration(now.Load()); !strings.Contains(reply, "longer than 5s") || took > 6*time.Second {
			t.Errorf("after %s on the script's clock: %s", took, reply)
		}
	})
}

func TestRehearsedCopyDoesNotLog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		logged := func(change ...func(*servertest.ClusterOptions)) int64 {
			var lines atomic.Int64
			w := newTieredCluster(t, 3, append(change, func(s *servertest.ClusterOptions) { s.ScriptLog = func(int, string) { lines.Add(1) } })...)
			replicas, _ := w.ReplicasOf("{t}")
			w.Dial(replicas[0]).Want(":1", "AT", "ONE", "EVAL", "redis.log(redis.LOG_WARNING, 'x') return redis.call('incr', KEYS[1] .. 'n')", "1", "{t}")
			return lines.Load()
		}
		withoutTier := func(s *servertest.ClusterOptions) { s.ChangeNode = func(*cluster.Options) {} }
		if got, want := logged(), logged(withoutTier); got != want || got == 0 {
			t.Errorf("the script logs %d lines with a tier, and %d without", got, want)
		}
	})
}

// outageStore has an outage that begins after a number of reads.
type outageStore struct {
	*servertest.FailingStore
	left atomic.Int64
}

func (s *outageStore) read(key []byte) error {
	if key[0] == object.SpaceData && len(key) >= object.ScanKeyLen && s.left.Add(-1) < 0 {
		return object.ErrUnreachable
	}
	return nil
}

func (s *outageStore) Get(dst, key []byte) ([]byte, error) {
	if err := s.read(key); err != nil {
		return nil, err
	}
	return s.Locked.Get(dst, key)
}

func (s *outageStore) Scan(lo, hi []byte, fn func(key, row []byte) bool) error {
	if err := s.read(lo); err != nil {
		return err
	}
	return s.Locked.Scan(lo, hi, fn)
}

func (s *outageStore) ScanBack(lo, hi []byte, fn func(key, row []byte) bool) error {
	if err := s.read(lo); err != nil {
		return err
	}
	return s.Locked.ScanBack(lo, hi, fn)
}

func (s *outageStore) SnapshotSlot(slot object.Slot) object.Snapshot {
	return outageSnapshot{s.Locked.SnapshotSlot(slot), s}
}

type outageSnapshot struct {
	object.Snapshot
	store *outageStore
}

func (v outageSnapshot) Scan(lo, hi []byte, fn func(key, row []byte) bool) error {
	if err := v.store.read(lo); err != nil {
		return err
	}
	return v.Snapshot.Scan(lo, hi, fn)
}

// TestOutageAtEachRead lets an outage begin at each read of a command. The command must name the tier and change nothing, or work as on a twin.
func TestOutageAtEachRead(t *testing.T) {
	store := new(outageStore)
	store.left.Store(1 << 60)
	r, other := servertest.NewServerOver(t, func(s *servertest.FailingStore) cluster.Store { store.FailingStore = s; return store }), servertest.NewServer(t)
	c, twin := r.DialForward(), other.DialForward()
	run := func(c *servertest.Client, commands string) (reply string) {
		for command := range strings.SplitSeq(commands, "|") {
			reply = string(c.Do(strings.Fields(command)...).AppendTo(nil, 2))
		}
		return reply
	}
	var pairs strings.Builder
	for i := range 600 {
		fmt.Fprintf(&pairs, " %d e%d", i, i)
	}
	for _, each := range []*servertest.Client{c, twin} {
		run(each, fmt.Sprintf("SET n 1|HSET h%[1]s|ZADD z%[1]s|RPUSH l%[1]s|SADD s%[1]s|XADD x 1%[1]s|XGROUP CREATE x g 0|SETRANGE p 2000000 v", &pairs))
	}
	for _, commands := range []string{
		"GET n", "INCR n", "SETNX n 0", "MGET n absent", "EXISTS n h", "MSETNX a 1 n 1", "TTL n", "APPEND p w", "GETRANGE p -2 -1", "KEYS n",
		"HKEYS h", "HSET h 5 v", "HDEL h 6 7", "ZINCRBY z 900 e3", "ZRANK z e300", "ZPOPMAX z", "LPOP l", "LINDEX l 700", "LMOVE l m RIGHT LEFT",
		"SMOVE s t e9", "SINTERCARD 2 s t", "XREADGROUP GROUP g c STREAMS x >", "XACK x g 1", "SORT m BY nosort GET n*", "COPY z y", "RENAME s u",
		"MULTI|INCR n|HSETNX h 9 v|ZREM y e7|EXEC",
		"EVAL return{redis.pcall('INCR','n'),redis.pcall('HGET','h','99'),redis.pcall('ZPOPMIN','y')} 0",
		"EVAL return(redis.pcall('KEYS','n')) 0", "HLEN h", "DEL h", "ZRANGE z 0 -1", "GET n",
	} {
		refusal, want := "-"+string(resp.ErrTierUnreachable)+"\r\n", run(twin, commands)
		got, reads := refusal, int64(0)
		for ; got == refusal && reads < 100; reads++ {
			store.left.Store(reads)
			got = run(c, commands)
		}
		if got != want || reads == 1 {
			t.Errorf("%s, with an outage at read %d: %.200q, want %.200q", commands, reads, got, want)
		}
	}
}
