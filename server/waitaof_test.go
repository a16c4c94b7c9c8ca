package server

import (
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/cluster/ask"
	"github.com/rondokv/rondo/engine/object"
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
	c := r.dial(r.forward)
	c.want("OK", "SET", "k", "v")
	c.want("[:0 :0]", "WAITAOF", "0", "0", "0")
	c.want("[:1 :0]", "WAITAOF", "1", "1", "0")
	c.want("[:0 :0]", "WAITAOF", "1", "0", "0")
	c.want("[:1 :0]", "WAITAOF", "1", "0", "0")
	c.want("-ERR value is out of range, value must between 0 and 1", "WAITAOF", "2", "0", "0")
	c.want("-ERR value is out of range, must be positive", "WAITAOF", "0", "x", "0")
	c.want("-ERR timeout is negative", "WAITAOF", "0", "0", "-1")

	always := newRig(t, func(o *Options) { o.Log = NewLogSyncer(1, nil) })
	always.dial(always.forward).want("[:1 :0]", "WAITAOF", "0", "0", "0")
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
			return &LogSyncer{node: id, started: time.Now().Add(-time.Hour), flush: func() error { return err }}
		}
		c := w.servers[0].dial(w.servers[0].forward)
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
			return &LogSyncer{node: id, started: time.Now().Add(-time.Hour), flush: func() error {
				syncs.Add(1)
				if failing.Load() == int64(id) {
					return errors.New("the disk fails")
				}
				return nil
			}}
		}
		shape := townShape{nodes: 5, replicas: 3, node: func(o *cluster.Options) { o.Handlers[ask.SyncLog] = logOf(o.ID).Answer }}
		w := startTown(t, shape, func(o *Options) {
			id, _ := o.Node.Identity()
			o.Log = logOf(id)
		})
		homes, other := w.replicasOf("k")
		for _, r := range w.servers {
			c := r.dial(r.forward)
			for node, want := range map[int]string{other: "[:1 :3]", homes[1]: "[:1 :2]"} {
				failing.Store(int64(node + 1))
				c.want("OK", "AT", "ALL", "SET", "k", "v")
				c.want(want, "WAITAOF", "1", "3", "0")
				if n := syncs.Swap(0); n != 3 {
					t.Errorf("%d nodes have synced", n)
				}
			}
		}
		if sets := ownersSince(w.ring, []object.Slot{0}, w.ring.Epoch()-1); len(sets[0]) != 5 {
			t.Errorf("after a move, the replicas are %v", sets)
		}
	})
}
