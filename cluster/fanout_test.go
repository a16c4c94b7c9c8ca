package cluster

import (
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/operation/turn"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/test/memnet"
)

// talliedLinks counts the messages that a node sends.
type talliedLinks struct {
	memnet.Links
	sent *atomic.Int64
}

func (l talliedLinks) Send(to object.NodeID, m wire.Message) bool {
	l.sent.Add(1)
	return l.Links.Send(to, m)
}

// newTalliedCluster returns a testCluster that has come to rest, and a function that counts the messages of some work.
func newTalliedCluster(t *testing.T, nodes int) (*testCluster, func(work func()) int) {
	var sent atomic.Int64
	c := newTestCluster(t, nodes, 3, func(o *Options) { o.Links = talliedLinks{o.Links.(memnet.Links), &sent} })
	time.Sleep(5 * time.Second)
	return c, func(work func()) int {
		synctest.Wait()
		sent.Store(0)
		work()
		synctest.Wait()
		return int(sent.Load())
	}
}

func TestMessagesOfALargeCluster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, cost := newTalliedCluster(t, 24)
		n := c.nodes[0]
		if got := cost(func() { time.Sleep(5 * time.Second) }); got > 5*2*len(c.nodes) { // each compares its catalog once a second
			t.Errorf("idle nodes have sent %d messages", got)
		}
		if got, want := cost(func() { n.Heard() }), 2*len(n.view.Peers()); got != want || got > 24 {
			t.Errorf("Heard took %d messages, want %d", got, want)
		}

		const keys = 200
		slot := func(k object.KeyRef) object.Slot { return slotOf(string(k.Name)) }
		total := 0
		for i := range keys {
			key := object.KeyRef{Name: fmt.Append(nil, "reply", i)}
			total += cost(func() { n.Wait([]object.KeyRef{key}, turn.For{Type: object.TypeList}, slot).End() })
			for _, other := range c.nodes[1:] {
				unnamed := other.AwaitedUnnamed(slot(key))
				if !other.AnyAwaited() || !other.Awaited(key.Name) && !unnamed || unnamed && n.view.Owns(other.id, slot(key)) {
					t.Fatalf("node %d is wrong about the waiter of %s", other.id, key.Name)
				}
			}
		}
		if total > 5*keys {
			t.Errorf("%d waiters took %d messages", keys, total)
		}
		time.Sleep(8 * time.Second)
		if other := c.nodes[1]; other.Awaited([]byte("reply0")) || other.AnyAwaited() {
			t.Error("the announcements do not end")
		}
	})
}

func TestSlowNodeDelaysOnlyItsSlots(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newTestCluster(t, 5, 3).nodes[0]
		n.busy.Receive(2, &wire.Notice{What: local.NoticeBusy, Body: []byte{1}})
		n.sweeper.Delays.Set(3, time.Second)
		for slot := object.Slot(0); slot < object.SlotCount; slot += 512 {
			stalled, delayed := n.WriteStallAt(slot), n.Expirer().Delays(slot)
			if stalled != n.view.Owns(2, slot) || delayed != n.view.Owns(3, slot) {
				t.Errorf("the slot of nodes %v: stalled %v, delayed %v", n.view.Owners(slot), stalled, delayed)
			}
		}
	})
}
