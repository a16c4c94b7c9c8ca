package server

import (
	"strconv"
	"sync/atomic"
	"testing"
	"testing/synctest"

	peerwire "github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/internal/sickness"
	"github.com/rondokv/rondo/server/command"
)

// oneSick is gossip in which one node is sick for good.
type oneSick object.NodeID

func (s oneSick) Sickness(id object.NodeID) sickness.State {
	if id == object.NodeID(s) {
		return sickness.DiskSlow
	}
	return sickness.Healthy
}

func (oneSick) AnnounceSickness(sickness.State) {}

func TestReadsAvoidASickNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const sick = 3
		w := startTown(t, townShape{nodes: 3, replicas: 3, sick: oneSick(sick)})
		c := w.servers[0].dialForward()
		keys, values := storeKeys(c, 40)
		var asked atomic.Int64
		count := func(_, to object.NodeID, m peerwire.Message) bool {
			if to == sick && peerwire.IsRequest(m) {
				asked.Add(1)
			}
			return false
		}
		w.lose.Store(&count)
		read := func() {
			for _, key := range keys[:10] {
				c.want(":1", "EXISTS", key)
				c.want(values, withKeys("MGET", keys)...)
			}
			c.want(":40", "DBSIZE")
			c.want(`["k7"]`, "KEYS", "k7")
		}
		read()
		if asked.Load() > 0 {
			t.Fatal("reads ask the sick node")
		}
		var own [3]int // cluster clients add up the keys of the nodes in their map
		for _, key := range keys {
			own[w.maps[0].Topology().Place(command.Layout(0).Slot(object.KeyRef{Name: []byte(key)})).Primary]++
		}
		for i, r := range w.servers {
			r.dialCluster().want(":"+strconv.Itoa(own[i]), "DBSIZE")
		}
		if own[sick-1] != 0 {
			t.Errorf("the slot map gives the sick node %d keys", own[sick-1])
		}
		w.kill(1, 2)
		read()
	})
}
