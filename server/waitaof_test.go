package server_test

import (
	"errors"
	"iter"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/cluster/view/ask"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/server"
	"github.com/rondokv/rondo/server/routing/topology"
	"github.com/rondokv/rondo/test/servertest"
)

func TestWaitAOFAlone(t *testing.T) {
	var syncs atomic.Int64
	r := servertest.NewServer(t, func(o *server.Options) {
		o.Log = server.NewLogSyncer(1, func() error {
			if syncs.Add(1) == 2 {
				return errors.New("the disk fails")
			}
			return nil
		})
	})
	c := r.DialForward()
	c.Want("OK", "SET", "k", "v")
	c.Want("[:0 :0]", "WAITAOF", "0", "0", "0")
	c.Want("[:1 :0]", "WAITAOF", "1", "1", "0")
	c.Want("[:0 :0]", "WAITAOF", "1", "0", "0")
	c.Want("[:1 :0]", "WAITAOF", "1", "0", "0")
	c.Want("-ERR value is out of range, value must between 0 and 1", "WAITAOF", "2", "0", "0")
	c.Want("-ERR value is out of range, must be positive", "WAITAOF", "0", "x", "0")
	c.Want("-ERR timeout is negative", "WAITAOF", "0", "0", "-1")

	always := servertest.NewServer(t, func(o *server.Options) { o.Log = server.NewLogSyncer(1, nil) })
	always.DialForward().Want("[:1 :0]", "WAITAOF", "0", "0", "0")
}

// syncingNode answers ask.SyncLog for the other nodes.
type syncingNode struct {
	server.Node
	others *atomic.Pointer[[]*server.LogSyncer]
}

func (n syncingNode) SyncLogs([]object.NodeID, time.Duration) (next func() ([]byte, bool), stop func()) {
	var answers [][]byte
	for _, l := range *n.others.Load() {
		if a, err := l.Answer(0, nil); err == nil {
			answers = append(answers, a)
		}
	}
	return iter.Pull(slices.Values(answers))
}

func TestWaitAOFOverNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var others atomic.Pointer[[]*server.LogSyncer]
		w := servertest.NewCluster(t, 3, 3, func(o *server.Options) { o.Node, o.Log = syncingNode{o.Node, &others}, server.NewLogSyncer(1, nil) })
		old := func(id object.NodeID, err error) *server.LogSyncer {
			return oldLog(id, func() error { return err })
		}
		c := w.Servers[0].DialForward()
		for want, third := range map[string]func() *server.LogSyncer{
			"[:1 :2]": func() *server.LogSyncer { return old(3, nil) },
			"[:1 :1]": func() *server.LogSyncer { return old(3, errors.New("the disk fails")) },
		} {
			c.Want("OK", "AT", "ALL", "SET", "k", "v")
			others.Store(&[]*server.LogSyncer{old(2, nil), third()})
			c.Want(want, "WAITAOF", "1", "2", "0")
		}
		c.Want("OK", "AT", "ALL", "SET", "k", "v")
		others.Store(&[]*server.LogSyncer{server.NewLogSyncer(2, nil), old(9, nil)}) // one has restarted, and one is no member
		c.Want("[:1 :0]", "WAITAOF", "1", "2", "0")
	})
}

func TestWaitAOFAsksOnlyReplicas(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var syncs, failing atomic.Int64
		logOf := func(id object.NodeID) *server.LogSyncer {
			return oldLog(id, func() error {
				syncs.Add(1)
				if failing.Load() == int64(id) {
					return errors.New("the disk fails")
				}
				return nil
			})
		}
		shape := servertest.ClusterOptions{Nodes: 5, Replicas: 3, ChangeNode: func(o *cluster.Options) { o.Handlers[ask.SyncLog] = logOf(o.ID).Answer }}
		w := servertest.StartCluster(t, shape, func(o *server.Options) {
			id, _ := o.Node.Identity()
			o.Log = logOf(id)
		})
		homes, other := w.ReplicasOf("k")
		for _, r := range w.Servers {
			c := r.DialForward()
			for node, want := range map[int]string{other: "[:1 :2]", homes[1]: "[:1 :1]"} {
				failing.Store(int64(node + 1))
				c.Want("OK", "AT", "ALL", "SET", "k", "v")
				c.Want(want, "WAITAOF", "1", "2", "0")
				if n := syncs.Swap(0); n != 3 {
					t.Errorf("%d nodes have synced", n)
				}
			}
		}
		if sets := server.OwnersSince(w.Ring, []object.Slot{0}, w.Ring.Epoch()-1); len(sets[0]) != 5 {
			t.Errorf("after a move, the replicas are %v", sets)
		}
	})
}

// newSyncingCluster returns a cluster with three replicas whose nodes, counted from 0, sync their logs with flush.
func newSyncingCluster(t *testing.T, nodes int, flush func(node int) error) *servertest.Cluster {
	logs := make([]*server.LogSyncer, nodes)
	for i := range logs {
		logs[i] = oldLog(object.NodeID(i+1), func() error { return flush(i) })
	}
	logOf := func(id object.NodeID) *server.LogSyncer { return logs[id-1] }
	shape := servertest.ClusterOptions{Nodes: nodes, Replicas: 3, ChangeNode: func(o *cluster.Options) { o.Handlers[ask.SyncLog] = logOf(o.ID).Answer }}
	return servertest.StartCluster(t, shape, func(o *server.Options) {
		id, _ := o.Node.Identity()
		o.Log = logOf(id)
	}).Settled()
}

func TestWaitAOFWithAReplicaDown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newSyncingCluster(t, 4, func(int) error { return nil })
		homes, other := w.ReplicasOf("k")
		clients := []*servertest.Client{w.Dial(other), w.Dial(homes[1])}
		lost := w.Dial(homes[0])
		lost.Want("OK", "AT", "ONE", "SET", "{k}one", "v")
		for _, c := range clients {
			c.Want("OK", "SET", "k", "v")
		}
		synctest.Wait()
		w.Kill(homes[2], 2)
		<-time.After(time.Second)
		lost.Want("[:0 :0]", "WAITAOF", "1", "0", "0") // the dead node may be the replica that has acknowledged
		for _, c := range clients {
			c.Want("[:1 :1]", "WAITAOF", "1", "1", "0") // it went down after the write
			c.Want("OK", "SET", "k", "v")
			c.Want("[:1 :1]", "WAITAOF", "1", "2", "0")
			c.Want("OK", "AT", "ONE", "SET", "k", "v")
			c.Want("[:1 :0]", "WAITAOF", "1", "0", "0")
			for i := range 40 {
				c.Want("OK", "SET", "{k}"+strconv.Itoa(i), "v")
			}
			c.Want("[:1 :1]", "WAITAOF", "1", "1", "0")

			c.Want(":1", "AT", "ONE", "HSET", "{k}h", "a", "1")
			c.Want(":1", "HSET", "{k}h", "b", "1")
			c.Want(":0", "WAIT", "1", "0") // the second write does not carry the first field
			c.Want(":1", "DEL", "{k}h")
			c.Want(":1", "WAIT", "1", "0")
			c.Want("[:1 :0]", "WAITAOF", "1", "1", "0") // it covers the writes before the WAIT too
		}
	})
}

// The replicas agree after the restart, but they would also agree if the only holder had lost the write.
func TestWaitAOFAfterTheHolderHasRestarted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newSyncingCluster(t, 4, func(int) error { return nil })
		homes, other := w.ReplicasOf("k")
		clients := []*servertest.Client{w.Dial(other), w.Dial(other), w.Dial(other)}
		for _, c := range clients {
			c.Want("OK", "AT", "ONE", "SET", "k", "v")
		}
		<-time.After(time.Second)
		w.Servers[homes[0]].Options.Log.StartedAt(time.Now())
		for wanted, c := range clients {
			c.Want("[:0 :0]", "WAITAOF", "1", strconv.Itoa(wanted), "0")
		}
	})
}

func TestWaitAOFWaitsForNoMoreThanAsked(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newSyncingCluster(t, 3, func(node int) error {
			if node == 2 {
				time.Sleep(time.Second)
			}
			return nil
		})
		c := w.Dial(0)
		c.Want("[:1 :2]", "WAITAOF", "1", "2", "0") // there was no write
		for _, x := range []struct {
			args, want string
			within     time.Duration
		}{{"1 0 0", "[:1 :0]", 0}, {"1 2 100", "[:1 :1]", 100 * time.Millisecond}, {"1 2 0", "[:1 :2]", 2 * time.Second}} {
			c.Want("OK", "SET", "k", "v")
			began := time.Now()
			c.WantPipelined(x.want, "WAITAOF "+x.args)
			if took := time.Since(began); took > x.within { // in virtual time
				t.Errorf("WAITAOF %s took %v", x.args, took)
			}
		}
	})
}

func TestWaitAOFOfManyClients(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		release := make(chan struct{})
		w := newSyncingCluster(t, 4, func(int) error { <-release; return nil })
		_, other := w.ReplicasOf("k")
		var clients sync.WaitGroup
		for range 200 {
			c := w.Dial(other)
			c.Want("OK", "AT", "ALL", "SET", "k", "v")
			clients.Go(func() { c.Want("[:1 :2]", "WAITAOF", "1", "2", "0") })
		}
		synctest.Wait()
		close(release)
		clients.Wait()
	})
}

func TestWaitAOFAfterAFlush(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newSyncingCluster(t, 3, func(int) error { return errors.New("the disk fails") }).Dial(0)
		c.WantPipelined("OK; [:0 :0]", "FLUSHALL; WAITAOF 1 0 0")
	})
}

func TestWaitForAListedReplica(t *testing.T) {
	r := servertest.NewServer(t, func(o *server.Options) {
		o.Log = server.NewLogSyncer(1, func() error { return nil })
		o.Topology = topology.NewRingOfOne(1, topology.Member{Node: 1, Host: "127.0.0.1", Port: 1, Replica: &topology.Replica{Host: "127.0.0.1", Port: 2}})
	})
	r.DialForward().WantPipelined("OK; :1; [:1 :1]; [:0 :0]", "SET k v; WAIT 1 0; WAITAOF 0 1 0; WAITAOF 0 0 0")
}

// oldLog returns the syncer of a node that started an hour ago.
func oldLog(node object.NodeID, flush func() error) *server.LogSyncer {
	return server.NewLogSyncer(node, flush).StartedAt(time.Now().Add(-time.Hour))
}
