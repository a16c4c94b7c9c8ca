package server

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
	"github.com/rondokv/rondo/internal/test/testenv"
)

// fakeTier has the rows of all keys with "cold" in their names, once onWait is set. A wait ends all fetches that have begun.
type fakeTier struct {
	cluster.Store
	onWait         atomic.Pointer[func()]
	waits, waiting atomic.Int64
	unnoticed      atomic.Bool // no read is refused
	begun, cached  sync.Map
	turn           chan struct{} // of waits. A mutex would stop the virtual clock
	busy           atomic.Bool   // a script has marked the node as busy
}

func (*fakeTier) Misses() int64         { return 0 }
func (*fakeTier) WatchScan(scan func()) { scan() }
func (f *fakeTier) WaitsForTier() bool  { return f.waiting.Load() > 0 && !f.unnoticed.Load() }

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

type tieredTown struct {
	*town
	tiers []fakeTier
}

// newTieredTown also works outside synctest.Test. A test in which a read is refused has to run there: the read waits for a timer while it
// holds the mutex of its partition.
func newTieredTown(t *testing.T, nodes int, change ...func(*townShape)) tieredTown {
	tiers := make([]fakeTier, nodes)
	shape := townShape{nodes: nodes, replicas: nodes, realTime: !testenv.InVirtualTime(), node: func(o *cluster.Options) {
		f := &tiers[o.ID-1]
		f.turn = make(chan struct{}, 1)
		f.Store, o.Store, o.Disk, o.TierOutage = o.Store, f, f, func() error { return nil }
	}}
	shape.scriptClock = func() int64 { return 0 }
	if nodes == 1 { // each wait seems to take a second
		shape.scriptClock = func() int64 { return tiers[0].waits.Load() * int64(time.Second) }
	}
	for _, fn := range change {
		fn(&shape)
	}
	return tieredTown{tiers: tiers, town: startTown(t, shape, func(o *Options) {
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
func (w tieredTown) chill(command string) {
	for i := range w.tiers {
		c := w.dial(i)
		w.t.Cleanup(func() { // a replica may still be fetching
			w.tiers[i].turn <- struct{}{}
			defer func() { <-w.tiers[i].turn }()
			w.tiers[i].onWait.Store(nil)
		})
		w.tiers[i].onWait.Store(new(func() {
			c.send(encode(strings.Fields(command)...))
			if _, err := c.read(); err != nil {
				w.t.Errorf("%s during a wait for the tier: %v", command, err)
			}
		}))
	}
}

// index writes 40 keys with the value 1, and a set of their names.
func (w tieredTown) index(prefix string) {
	c := w.dial(0)
	for i := range 40 {
		c.want("OK", "AT", "ALL", "SET", prefix+strconv.Itoa(i), "1")
		c.want(":1", "AT", "ALL", "SADD", "{t}index", prefix+strconv.Itoa(i))
	}
}

const incrIndexed = "local n = 0 for _, k in ipairs(redis.call('smembers', KEYS[1])) do n = n + redis.call('incr', k) end return n"

func TestScriptWaitsForTheTierWithoutLocks(t *testing.T) {
	for _, prefix := range []string{"cold", "{t}cold"} {
		w := newTieredTown(t, 1)
		w.index(prefix)
		w.chill("INCR {t}hot")
		c := w.dial(0)
		c.want("OK", "WATCH", "{t}absent")
		c.want("OK", "MULTI")
		c.want("QUEUED", "INCR", "{t}absent")
		c.want("QUEUED", "EVAL", incrIndexed, "1", "{t}index")
		c.want("[:1 :80]", "EXEC")
		w.tiers[0].cached.Clear()
		w.tiers[0].begun.Clear()
		c.want(":120", "EVAL", incrIndexed, "1", "{t}index")
		c.want(`"80"`, "GET", "{t}hot")
	}
}

func TestScriptSeesWritesDuringItsWait(t *testing.T) {
	w := newTieredTown(t, 1)
	c := w.dial(0)
	c.want("OK", "SET", "{t}cold", strings.Repeat("x", 20000))
	w.chill("INCR {t}hot")
	c.want(`["2" :20000]`, "EVAL", "return {redis.call('get', KEYS[1]), #redis.call('get', KEYS[2])}", "2", "{t}hot", "{t}cold")
}

func TestClusterScriptFetchesItsKeysTogether(t *testing.T) {
	w := newTieredTown(t, 3)
	w.index("{t}cold")
	for i := range w.tiers {
		w.tiers[i].onWait.Store(new(func() { <-time.After(50 * time.Millisecond) }))
	}
	w.dial(0).want(":80", "EVAL", incrIndexed, "1", "{t}index")
	for i := range w.tiers {
		if waits := w.tiers[i].waits.Load(); waits > 20 {
			t.Errorf("node %d has waited %d times for 40 keys", i, waits)
		}
	}
}

func TestRangeWaitsForTheTierWithoutLocks(t *testing.T) {
	for _, nodes := range []int{1, 3} {
		w := newTieredTown(t, nodes)
		push := []string{"AT", "ALL", "RPUSH", "{t}cold"}
		for i := range 2000 {
			push = append(push, strconv.Itoa(i))
		}
		c := w.dial(0)
		c.want(":2000", push...)
		w.chill("AT ONE GET {t}hot")
		c.want(`["1000" "1001"]`, "AT", "ALL", "LRANGE", "{t}cold", "1000", "1001")
		if waits := w.tiers[0].waits.Load(); waits < 2 {
			t.Errorf("%d waits, want one for the key and more for its elements", waits)
		}
	}
}

func TestPipelineFetchesItsKeysTogether(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, nodes := range []int{1, 3} {
			w := newTieredTown(t, nodes)
			w.chill("AT ONE GET hot") // it needs the pipeline's SET to be durable
			in := encode("SET", "hot", "1")
			for i := range 100 {
				in = append(in, encode("GET", fmt.Sprint("cold", i))...)
			}
			c := w.dial(0)
			c.send(in)
			c.next("OK")
			for range 100 {
				c.next("nil")
			}
			if waits := w.tiers[0].waits.Load(); waits < 1 || waits > 3 {
				t.Errorf("%d nodes: %d waits for 100 keys", nodes, waits)
			}
		}
	})
}

func TestWaitUnderTheLockIsNoRunningTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTieredTown(t, 1)
		w.index("{t}cold")
		w.tiers[0].unnoticed.Store(true)
		w.chill("PING")
		w.dial(0).want(":80", "EVAL", incrIndexed, "1", "{t}index")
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
				w := newTieredTown(t, 3)
				replicas, _ := w.replicasOf("{t}")
				w.dial(0).runAll("CONSISTENCY ALL;" + c.setup)
				w.chill("AT ONE GET {t}hot")
				if got := w.dial(replicas[place]).runAll(c.commands); got != c.reply {
					t.Errorf("got %s, want %s", got, c.reply)
				}
			})
		}
	}
}

// runAll runs commands that are separated by semicolons, and returns the last reply.
func (c *client) runAll(commands string) (last string) {
	for command := range strings.SplitSeq(commands, ";") {
		reply := c.do(strings.Fields(command)...)
		if last = show(reply); reply.IsError() {
			c.t.Fatalf("%.40s: %s", command, last)
		}
	}
	return last
}

func TestRehearsedCopyIsNotKilled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTieredTown(t, 3)
		replicas, _ := w.replicasOf("{t}")
		c, killer := w.dial(replicas[0]), w.dial(replicas[0])
		var reply atomic.Value
		w.tiers[replicas[0]].onWait.Store(new(func() { reply.Store(show(killer.do("SCRIPT", "KILL"))) }))
		c.want(":1", "AT", "ONE", "EVAL", "return redis.call('incr', KEYS[1] .. 'cold')", "1", "{t}")
		if got := fmt.Sprint(reply.Load()); !strings.HasPrefix(got, "-NOTBUSY") {
			t.Errorf("SCRIPT KILL replied %s, although the script has written", got)
		}
	})
}

func TestEndlessScriptTakesItsTimeOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var now atomic.Int64
		w := newTieredTown(t, 3, func(s *townShape) { s.scriptClock = func() int64 { return now.Add(int64(10 * time.Millisecond)) } })
		reply := show(w.dial(0).do("EVAL", "while true do redis.call('get', KEYS[1]) end", "1", "k"))
		if took := time.Duration(now.Load()); !strings.Contains(reply, "longer than 5s") || took > 6*time.Second {
			t.Errorf("after %s on the script's clock: %s", took, reply)
		}
	})
}

func TestRehearsedCopyDoesNotLog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		logged := func(change ...func(*townShape)) int64 {
			var lines atomic.Int64
			w := newTieredTown(t, 3, append(change, func(s *townShape) { s.scriptLog = func(int, string) { lines.Add(1) } })...)
			replicas, _ := w.replicasOf("{t}")
			w.dial(replicas[0]).want(":1", "AT", "ONE", "EVAL", "redis.log(redis.LOG_WARNING, 'x') return redis.call('incr', KEYS[1] .. 'n')", "1", "{t}")
			return lines.Load()
		}
		withoutTier := func(s *townShape) { s.node = func(*cluster.Options) {} }
		if got, want := logged(), logged(withoutTier); got != want || got == 0 {
			t.Errorf("the script logs %d lines with a tier, and %d without", got, want)
		}
	})
}
