package server

import (
	"errors"
	"math"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/cluster/ask"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/server/internal/executor"
	"github.com/rondokv/rondo/server/topology"
)

func TestWaitAOFAlone(t *testing.T) {
	var syncs atomic.Int64
	r := newRig(t, func(o *Options) {
		o.Log = NewLogSyncer(1, func() error {
			if syncs.Add(1) == 2 {
				return errors.New("the disk fails")
			}
			return nil
		})
	})
	c := r.dialForward()
	c.want("OK", "SET", "k", "v")
	c.want("[:0 :0]", "WAITAOF", "0", "0", "0")
	c.want("[:1 :0]", "WAITAOF", "1", "1", "0")
	c.want("[:0 :0]", "WAITAOF", "1", "0", "0")
	c.want("[:1 :0]", "WAITAOF", "1", "0", "0")
	c.want("-ERR value is out of range, value must between 0 and 1", "WAITAOF", "2", "0", "0")
	c.want("-ERR value is out of range, must be positive", "WAITAOF", "0", "x", "0")
	c.want("-ERR timeout is negative", "WAITAOF", "0", "0", "-1")

	always := newRig(t, func(o *Options) { o.Log = NewLogSyncer(1, nil) })
	always.dialForward().want("[:1 :0]", "WAITAOF", "0", "0", "0")
}

// syncingNode answers ask.SyncLog for the other nodes.
type syncingNode struct {
	Node
	others *atomic.Pointer[[]*LogSyncer]
}

func (n syncingNode) AskAll(q ask.Question, _ []byte) (answers [][]byte) {
	for _, l := range *n.others.Load() {
		if a, err := l.Answer(0, nil); err == nil && q == ask.SyncLog {
			answers = append(answers, a)
		}
	}
	return answers
}

func TestWaitAOFOverNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var others atomic.Pointer[[]*LogSyncer]
		w := newTown(t, 3, 3, func(o *Options) { o.Node, o.Log = syncingNode{o.Node, &others}, NewLogSyncer(1, nil) })
		old := func(id object.NodeID, err error) *LogSyncer {
			return oldLog(id, func() error { return err })
		}
		c := w.servers[0].dialForward()
		for want, third := range map[string]func() *LogSyncer{
			"[:1 :3]": func() *LogSyncer { return old(3, nil) },
			"[:1 :2]": func() *LogSyncer { return old(3, errors.New("the disk fails")) },
		} {
			c.want("OK", "AT", "ALL", "SET", "k", "v")
			others.Store(&[]*LogSyncer{old(2, nil), third()})
			c.want(want, "WAITAOF", "1", "3", "0")
		}
		c.want("OK", "AT", "ALL", "SET", "k", "v")
		others.Store(&[]*LogSyncer{NewLogSyncer(2, nil), old(9, nil)}) // one has restarted, and one is no member
		c.want("[:1 :1]", "WAITAOF", "1", "3", "0")
	})
}

func TestWaitAOFAsksOnlyReplicas(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var syncs, failing atomic.Int64
		logOf := func(id object.NodeID) *LogSyncer {
			return oldLog(id, func() error {
				syncs.Add(1)
				if failing.Load() == int64(id) {
					return errors.New("the disk fails")
				}
				return nil
			})
		}
		shape := townShape{nodes: 5, replicas: 3, node: func(o *cluster.Options) { o.Handlers[ask.SyncLog] = logOf(o.ID).Answer }}
		w := startTown(t, shape, func(o *Options) {
			id, _ := o.Node.Identity()
			o.Log = logOf(id)
		})
		homes, other := w.replicasOf("k")
		for _, r := range w.servers {
			c := r.dialForward()
			for node, want := range map[int]string{other: "[:1 :3]", homes[1]: "[:1 :2]"} {
				failing.Store(int64(node + 1))
				c.want("OK", "AT", "ALL", "SET", "k", "v")
				c.want(want, "WAITAOF", "1", "3", "0")
				if n := syncs.Swap(0); n != 3 {
					t.Errorf("%d nodes have synced", n)
				}
			}
		}
		if sets := OwnersSince(w.ring, []object.Slot{0}, w.ring.Epoch()-1); len(sets[0]) != 5 {
			t.Errorf("after a move, the replicas are %v", sets)
		}
	})
}

// newSyncingTown returns a town with three replicas whose nodes, counted from 0, sync their logs with flush.
func newSyncingTown(t *testing.T, nodes int, flush func(node int) error) *town {
	logs := make([]*LogSyncer, nodes)
	for i := range logs {
		logs[i] = oldLog(object.NodeID(i+1), func() error { return flush(i) })
	}
	logOf := func(id object.NodeID) *LogSyncer { return logs[id-1] }
	shape := townShape{nodes: nodes, replicas: 3, node: func(o *cluster.Options) { o.Handlers[ask.SyncLog] = logOf(o.ID).Answer }}
	return startTown(t, shape, func(o *Options) {
		id, _ := o.Node.Identity()
		o.Log = logOf(id)
	}).settled()
}

func TestWaitAOFWithAReplicaDown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newSyncingTown(t, 4, func(int) error { return nil })
		homes, other := w.replicasOf("k")
		clients := []*client{w.dial(other), w.dial(homes[1])}
		lost := w.dial(homes[0])
		lost.want("OK", "AT", "ONE", "SET", "{k}one", "v")
		for _, c := range clients {
			c.want("OK", "SET", "k", "v")
		}
		synctest.Wait()
		w.kill(homes[2], 2)
		<-time.After(time.Second)
		lost.want("[:0 :0]", "WAITAOF", "1", "0", "0") // the dead node may be the replica that has acknowledged
		for _, c := range clients {
			c.want("[:1 :2]", "WAITAOF", "1", "2", "0") // it went down after the write
			c.want("OK", "SET", "k", "v")
			c.want("[:1 :2]", "WAITAOF", "1", "3", "0")
			c.want("OK", "AT", "ONE", "SET", "k", "v")
			c.want("[:1 :1]", "WAITAOF", "1", "0", "0")
			for i := range 40 {
				c.want("OK", "SET", "{k}"+strconv.Itoa(i), "v")
			}
			c.want("[:1 :2]", "WAITAOF", "1", "2", "0")

			c.want(":1", "AT", "ONE", "HSET", "{k}h", "a", "1")
			c.want(":1", "HSET", "{k}h", "b", "1")
			c.want(":1", "WAIT", "2", "0") // the second write does not carry the first field
			c.want(":1", "DEL", "{k}h")
			c.want(":2", "WAIT", "2", "0")
			c.want("[:1 :1]", "WAITAOF", "1", "2", "0") // it covers the writes before the WAIT too
		}
	})
}

// The replicas agree after the restart, but they would also agree if the only holder had lost the write.
func TestWaitAOFAfterTheHolderHasRestarted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newSyncingTown(t, 4, func(int) error { return nil })
		homes, other := w.replicasOf("k")
		clients := []*client{w.dial(other), w.dial(other), w.dial(other)}
		for _, c := range clients {
			c.want("OK", "AT", "ONE", "SET", "k", "v")
		}
		<-time.After(time.Second)
		w.servers[homes[0]].options.Log.StartedAt(time.Now())
		for wanted, c := range clients {
			c.want("[:0 :0]", "WAITAOF", "1", strconv.Itoa(wanted), "0")
		}
	})
}

func TestWaitAOFWaitsForNoMoreThanAsked(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newSyncingTown(t, 3, func(node int) error {
			if node == 2 {
				time.Sleep(time.Second)
			}
			return nil
		})
		c := w.dial(0)
		for _, x := range []struct {
			args, want string
			within     time.Duration
		}{{"1 0 0", "[:1 :1]", 0}, {"1 1 0", "[:1 :1]", 0}, {"1 3 100", "[:1 :2]", 100 * time.Millisecond}, {"1 3 0", "[:1 :3]", 2 * time.Second}} {
			c.want("OK", "SET", "k", "v")
			began := time.Now()
			c.wantPipelined(x.want, "WAITAOF "+x.args)
			if took := time.Since(began); took > x.within { // in virtual time
				t.Errorf("WAITAOF %s took %v", x.args, took)
			}
		}
	})
}

func TestWaitAOFOfManyClients(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		release := make(chan struct{})
		w := newSyncingTown(t, 4, func(int) error { <-release; return nil })
		_, other := w.replicasOf("k")
		var clients sync.WaitGroup
		for range 200 {
			c := w.dial(other)
			c.want("OK", "AT", "ALL", "SET", "k", "v")
			clients.Go(func() { c.want("[:1 :3]", "WAITAOF", "1", "3", "0") })
		}
		synctest.Wait()
		close(release)
		clients.Wait()
	})
}

func TestWaitAOFAfterAFlush(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newSyncingTown(t, 3, func(int) error { return errors.New("the disk fails") }).dial(0)
		c.wantPipelined("OK; [:0 :0]", "FLUSHALL; WAITAOF 1 0 0")
	})
}

func TestWaitForAListedReplica(t *testing.T) {
	r := newRig(t, func(o *Options) {
		o.Log = NewLogSyncer(1, func() error { return nil })
		o.Topology = topology.NewRingOfOne(1, topology.Member{Node: 1, Host: "127.0.0.1", Port: 1, Replica: &topology.Replica{Host: "127.0.0.1", Port: 2}})
	})
	r.dialForward().wantPipelined("OK; :1; [:1 :1]; [:0 :0]", "SET k v; WAIT 1 0; WAITAOF 0 1 0; WAITAOF 0 0 0")
}

// Three replicas are in this datacenter, and three in another. A node is synced (s), has restarted (r), has not synced and was heard from
// since the write (h), or has not synced and is silent (-).
func TestCopiesOnDisk(t *testing.T) {
	local, quorum, confirmed := executor.Holders{All: 4, Near: 2}, executor.Holders{All: 4, Near: math.MaxInt}, executor.Holders{All: 6, Near: math.MaxInt}
	for _, x := range []struct {
		held  executor.Holders
		nodes string
		want  int
	}{
		{local, "sss ---", 2}, {local, "ss- ---", 2}, {local, "ssh ---", 0}, {local, "sss hhh", 1}, {local, "sss shh", 2}, {local, "ssh sss", 1},
		{quorum, "sss hhh", 1}, {quorum, "sss s--", 4}, {quorum, "sss sh-", 2}, {quorum, "--- ---", 0},
		{confirmed, "sss sss", 6}, {confirmed, "ssr rrr", 0},
	} {
		r := syncRound{held: x.held, acknowledged: 4, topology: new(topology.Topology), sets: make([][]ring.NodeID, 1)}
		r.synced, r.heard, r.restarted = map[object.NodeID]bool{}, map[object.NodeID]bool{}, map[object.NodeID]bool{}
		var nodes []object.NodeID
		for i, state := range strings.ReplaceAll(x.nodes, " ", "") {
			id := object.NodeID(i + 1)
			nodes, r.sets[0] = append(nodes, id), append(r.sets[0], ring.NodeID(id))
			r.topology.Members = append(r.topology.Members, topology.Member{Node: id, DC: strconv.Itoa(i / 3)})
			r.synced[id], r.heard[id], r.restarted[id] = state == 's', state != '-', state == 'r'
		}
		if got, _ := r.count(nodes); got != x.want {
			t.Errorf("%+v on %s: %d copies, want %d", x.held, x.nodes, got, x.want)
		}
	}
}

// oldLog returns the syncer of a node that started an hour ago.
func oldLog(node object.NodeID, flush func() error) *LogSyncer {
	return NewLogSyncer(node, flush).StartedAt(time.Now().Add(-time.Hour))
}
