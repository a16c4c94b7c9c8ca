package cluster_test

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/cluster/clock/hlc"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/test/memstore"
	"github.com/rondokv/rondo/test/servertest"
)

// machine is what outlasts a node's restart.
type machine struct {
	store   *memstore.Locked
	ceiling atomic.Uint64
	offset  atomic.Int64 // of its wall clock
	jumped  atomic.Int64 // what both of its clocks have gained
	late    bool         // its node is cut off at the start
}

// clockCluster is a cluster in virtual time whose wall clocks can be wrong.
type clockCluster struct {
	machines []machine
	now      time.Time // the right time between two runs
	starts   int
	expiries map[string]string // by key
	replicas int               // 0: all nodes

	// Of the current run:
	*servertest.Cluster
	clients []*servertest.Client
}

func newClockCluster(nodes int) *clockCluster {
	c := &clockCluster{machines: make([]machine, nodes), now: time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC), expiries: map[string]string{}}
	for i := range c.machines {
		c.machines[i].store = memstore.WithLock(memstore.New())
	}
	return c
}

// run boots all nodes, calls the steps, and stops the nodes for a minute.
func (c *clockCluster) run(t *testing.T, steps ...func()) {
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(c.now))
		c.starts++
		shape := servertest.ClusterOptions{Nodes: len(c.machines), Replicas: cmp.Or(c.replicas, len(c.machines)), Slots: 1024, ChangeNode: c.configure}
		for i := range c.machines {
			shape.Stores = append(shape.Stores, c.machines[i].store)
		}
		w := servertest.StartCluster(t, shape).Settled()
		c.Cluster, c.clients = w, nil
		for i := range c.machines {
			c.clients = append(c.clients, w.Dial(i))
		}
		for _, step := range steps {
			step()
		}
		c.now = time.Now().Add(time.Minute)
	})
}

func (c *clockCluster) configure(o *cluster.Options) {
	m, booted := &c.machines[o.ID-1], time.Now()
	o.Inc += object.Incarnation(c.starts << 16)
	o.Now = func() time.Time { return time.Now().Add(time.Duration(m.offset.Load() + m.jumped.Load())) }
	o.Monotonic = func() time.Duration { return time.Since(booted) + time.Duration(m.jumped.Load()) }
	o.Ceiling = object.HLC(m.ceiling.Load())
	o.RaiseCeiling = func(h object.HLC) error { m.ceiling.Store(uint64(h)); return nil }
	w := servertest.ClusterOf(o)
	w.Down[o.ID-1].Store(m.late)
	w.Muted[o.ID-1].Store(m.late)
}

// arrive connects the late nodes.
func (c *clockCluster) arrive() {
	for i := range c.machines {
		c.machines[i].late = false
		c.Down[i].Store(false)
		c.Muted[i].Store(false)
	}
	time.Sleep(3 * time.Second)
}

// setClocks makes the clocks of the first nodes wrong by an offset.
func (c *clockCluster) setClocks(nodes int, offset time.Duration) {
	for i := range nodes {
		c.machines[i].offset.Store(int64(offset))
	}
}

// step is setClocks in a running cluster.
func (c *clockCluster) step(nodes int, offset time.Duration) {
	c.setClocks(nodes, offset)
	time.Sleep(3 * time.Second)
}

func millisIn(d time.Duration) string { return strconv.FormatInt(time.Now().Add(d).UnixMilli(), 10) }

// addSessions writes keys that expire in half an hour.
func (c *clockCluster) addSessions() {
	for i := range 12 {
		key, at, client := fmt.Sprint("session", i), millisIn(30*time.Minute), c.clients[i%len(c.clients)]
		client.Want("OK", "SET", key, "v")
		client.Want(":1", "PEXPIREAT", key, at)
		c.expiries[key] = at
	}
}

func (c *clockCluster) wantSessions() {
	for _, client := range c.clients {
		for key, at := range c.expiries {
			client.Want(":"+at, "AT", "ALL", "PEXPIRETIME", key)
		}
	}
}

// wantService checks that each node overwrites keys on all replicas, and that TTLs run.
func (c *clockCluster) wantService() {
	for _, client := range c.clients {
		for i := range 4 {
			key, value := fmt.Sprint("k", i), millisIn(0)
			client.Want("OK", "AT", "ALL", "SET", key, value)
			client.Want(strconv.Quote(value), "GET", key)
		}
		client.WantPipelined("OK; OK; QUEUED; QUEUED; [OK OK]", "WATCH k0 absent; MULTI; SET k0 a; SET k1 b; EXEC")
		lock := "lock" + millisIn(0) // an earlier lock can show again when the time goes back
		client.Want("OK", "SET", lock, "v", "NX", "PX", "500")
		client.Want(":1", "EXISTS", lock)
		time.Sleep(600 * time.Millisecond)
		client.Want(":0", "EXISTS", lock)
	}
}

func (c *clockCluster) wantRightTime() {
	for i, n := range c.Nodes {
		if ahead := time.Until(time.UnixMilli(n.NowMillis())); ahead.Abs() > 300*time.Millisecond {
			c.T.Errorf("node %d is %v ahead", i, ahead)
		}
	}
	c.wantSessions()
	c.wantService()
}

func TestAllClocksStepAndReturn(t *testing.T) {
	for _, nodes := range []int{1, 3} {
		c := newClockCluster(nodes)
		c.run(t, c.addSessions, func() {
			for _, offset := range []time.Duration{10 * time.Minute, -time.Hour} {
				c.step(nodes, offset)
				c.wantService()
				c.step(nodes, 0)
				c.wantRightTime()
			}
		})
	}
}

func TestClocksAreCorrectedDuringRestart(t *testing.T) {
	for _, nodes := range []int{1, 3} {
		c := newClockCluster(nodes)
		c.setClocks(nodes, 8*time.Hour)
		c.run(t, c.wantService)
		c.setClocks(nodes, 0)
		c.run(t, c.addSessions, c.wantRightTime)
	}
}

// A node whose clock steps, or that boots with a wrong clock, serves with the majority's time.
func TestMinorityClockShortensNoTTL(t *testing.T) {
	for _, offset := range []time.Duration{8 * time.Hour, -time.Minute} {
		c := newClockCluster(3)
		c.run(t, c.addSessions, func() { c.setClocks(1, offset) }, c.wantRightTime, c.addSessions, c.wantRightTime)
		c.run(t, c.wantRightTime)
		c.setClocks(1, 0)
		c.run(t, c.wantRightTime)
	}
}

// Release 0.5 left the lead of a wrong clock in the store's ceiling.
func TestStoreThatIsAheadShortensNoTTL(t *testing.T) {
	c := newClockCluster(3)
	c.run(t, c.addSessions)
	c.machines[0].ceiling.Store(uint64(object.HLCOf(c.now.Add(8 * time.Hour).UnixMilli())))
	c.run(t, c.wantRightTime)
}

// Two of five nodes are a majority of the replicas of some keys.
func TestFastMinorityThatStartsFirstDeletesNothing(t *testing.T) {
	c := newClockCluster(5)
	c.replicas = 3
	c.run(t, c.addSessions)
	c.setClocks(2, 2*time.Hour)
	for i := 2; i < 5; i++ {
		c.machines[i].late = true
	}
	c.run(t, func() {
		served := 0
		for key := range c.expiries {
			if reply := servertest.Show(c.clients[0].Do("SET", key, "other", "NX")); !strings.Contains(reply, "has confirmed the time") {
				c.T.Errorf("a write at QUORUM gets %s", reply)
			}
			if servertest.Show(c.clients[0].Do("AT", "ONE", "SET", "weak:"+key, "v")) == "OK" {
				served++
			}
		}
		if served == 0 {
			c.T.Error("no write at ONE is served")
		}
		time.Sleep(20 * time.Second)
	}, c.arrive, c.wantRightTime)
}

// No clock shows the time at which the nodes stopped, so no TTL may count from it.
func TestSlowClockConfirmsNoTime(t *testing.T) {
	for _, offset := range []time.Duration{-29 * 365 * 24 * time.Hour, -3 * time.Hour} {
		for _, nodes := range []int{2, 3} {
			c := newClockCluster(nodes)
			c.run(t, c.wantService)
			c.now = c.now.Add(2 * time.Hour)
			c.setClocks(1, offset)
			c.machines[nodes-1].late = nodes == 3
			c.run(t, func() { c.clients[1].Want("OK", "AT", "ONE", "SET", "session", "v", "EX", "3600") }, c.arrive,
				func() { c.clients[0].Want(":3597", "AT", "ALL", "TTL", "session") }, c.wantRightTime)
		}
	}
}

func TestSmallStepBackStopsNoTTL(t *testing.T) {
	for _, nodes := range []int{1, 3} {
		c := newClockCluster(nodes)
		c.run(t, func() {
			for _, offset := range []time.Duration{-400 * time.Millisecond, -4 * time.Second, -8 * time.Second} {
				c.setClocks(nodes, offset)
				time.Sleep(200 * time.Millisecond)
				c.wantService()
			}
		})
	}
}

// useEras makes so many corrections that further small steps are slewed.
func (c *clockCluster) useEras() {
	for step := range time.Duration(hlc.FirstSparingEra) {
		c.step(len(c.machines), time.Minute*(time.Duration(hlc.FirstSparingEra)-step))
	}
	c.step(len(c.machines), 0)
}

func TestFrequentSmallStepsBackUseFewEras(t *testing.T) {
	c := newClockCluster(3)
	c.run(t, c.addSessions, func() {
		for step := range time.Duration(20) {
			c.step(3, -3*time.Second*(step+1))
			time.Sleep(10 * time.Second)
			c.wantService()
		}
		if era := c.Nodes[0].Times().EraID; era != hlc.FirstSparingEra.ID() {
			c.T.Errorf("the cluster is in era %#x", era)
		}
	})
}

// The node that was down has not followed the step, and would refuse the readings of peers that keep their lead.
func TestNodeReturnsDuringASmallStepBack(t *testing.T) {
	c := newClockCluster(3)
	c.run(t, c.addSessions, c.useEras)
	c.machines[2].late = true
	c.run(t, func() {
		time.Sleep(5 * time.Second)
		c.step(3, -4*time.Second)
	}, c.arrive, c.wantSessions, c.wantService)
}

func TestJumpWhileANodeIsDownDeletesNothing(t *testing.T) {
	c := newClockCluster(3)
	c.run(t, c.addSessions)
	c.machines[2].late = true
	c.run(t, func() {
		time.Sleep(5 * time.Second) // the two nodes confirm the time
		c.machines[1].jumped.Store(int64(2 * time.Hour))
		c.clients[1].Do("AT", "ONE", "SET", "other", "v") // its peer learns of the jump from a message
		time.Sleep(20 * time.Second)
		if !c.Nodes[0].Times().Confirmed || c.Nodes[1].Times().Confirmed {
			c.T.Errorf("the nodes have %+v and %+v", c.Nodes[0].Times(), c.Nodes[1].Times())
		}
	}, c.arrive, c.wantRightTime)
}

func TestEachCorrectionTakesOneEra(t *testing.T) {
	const corrections = 70
	for _, nodes := range []int{1, 3} {
		c := newClockCluster(nodes)
		c.run(t, c.addSessions, func() {
			for range corrections {
				c.step(nodes, 10*time.Minute)
				c.step(nodes, 0)
			}
			if used := object.EraID(0).Left() - c.Nodes[0].Times().EraID.Left(); used != corrections {
				c.T.Errorf("%d nodes have used %d eras", nodes, used)
			}
		})
		c.run(t, c.wantRightTime)
	}
}

// The correction begins a narrow era, in which the top bit of a reading is set.
func TestCommandsAcrossEras(t *testing.T) {
	for _, nodes := range []int{1, 3} {
		c := newClockCluster(nodes)
		for i := range nodes {
			c.machines[i].ceiling.Store(uint64(object.Era(31).At(c.now.UnixMilli())))
		}
		c.run(t, c.addSessions, func() {
			client := c.clients[0]
			write := func(v string) {
				runAll(client, fmt.Sprintf("RPUSH l %s; LPUSH l %[1]s; INCR n; HSET h f %[1]s; JSON.SET j $.m%[1]s %[1]s; XADD s * f %[1]s", v))
				client.Want("nilarray", "XREADGROUP", "GROUP", "g", "c", "STREAMS", "empty", ">")
			}
			runAll(client, "JSON.SET j $ {}; XGROUP CREATE empty g $ MKSTREAM")
			c.step(nodes, 10*time.Minute)
			write("2")
			c.step(nodes, 0)
			write("1")
			client.WantPipelined(`["1" "2" "2" "1"]; "2"; "1"; ["m2" "m1"]`, "LRANGE l 0 -1; GET n; HGET h f; JSON.OBJKEYS j")
			if entries := client.Do("XRANGE", "s", "-", "+").Elems; len(entries) != 2 || servertest.Show(entries[1].Elems[1]) != `["f" "1"]` {
				c.T.Errorf("the stream has %v", entries)
			}
			time.Sleep(time.Second)
			client.Want(`[["name" "c" "pending" :0 "idle" :1000 "inactive" :-1]]`, "XINFO", "CONSUMERS", "empty", "g")
		}, c.wantRightTime)
	}
}
