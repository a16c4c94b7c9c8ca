package peer

import (
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// noPartition is the partition in the header of a test's node-wide message.
const noPartition = 999

// laneHandler records the ids of messages when it has handled them. Partition 0 waits for the gate.
type laneHandler struct {
	node
	gate     chan struct{}
	openGate func()
	ids      []uint64
}

func (h *laneHandler) Receive(_ object.NodeID, ms []wire.Message, detach func()) {
	for _, m := range ms {
		if m.Head().Partition == 0 {
			<-h.gate
		}
		h.mu.Lock()
		h.ids = append(h.ids, m.Head().ID)
		h.mu.Unlock()
	}
	if len(ms)%2 == 0 {
		detach()
	}
}

func (h *laneHandler) handled() []uint64 {
	synctest.Wait()
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.Clone(h.ids)
}

// withLanes links a node without lanes to a node with four.
func withLanes(t *testing.T) (*node, *laneHandler) {
	net, h := newNetwork(), &laneHandler{gate: make(chan struct{})}
	sender := newNode(t, Options{Self: 1, Listener: net.listen(1), Dial: net.dialer(1)})
	h.links = start(t, Options{
		Self: 2, Incarnation: 1, Listener: net.listen(2), Dial: net.dialer(2), Handler: h, Lanes: 4,
		LaneOf: func(m wire.Message) (int, bool) { return int(m.Head().Partition), m.Head().Partition != noPartition },
	})
	h.openGate = sync.OnceFunc(func() { close(h.gate) })
	t.Cleanup(h.openGate)
	for _, links := range []*Links{sender.links, h.links} {
		links.SetPeers([]Peer{{ID: 1, Addr: address(1)}, {ID: 2, Addr: address(2)}})
	}
	synctest.Wait()
	sender.take()
	return sender, h
}

// sendTo sends a message for each partition. Its id is its position, from 1 on.
func sendTo(sender *node, bytes int, partitions ...uint16) {
	for i, partition := range partitions {
		m := request(uint64(i+1), 0, bytes)
		m.Partition = partition
		sender.links.Send(2, m)
	}
}

func TestOnlyOtherPartitionsOvertake(t *testing.T) {
	for _, c := range []struct {
		name  string
		bytes int
		later []uint16
		want  []uint64
	}{
		{"a node-wide message", 10, []uint16{noPartition, 1}, []uint64{2, 4, 1, 3, 1, 2}},
		{"a long message", 2 * longAbove, []uint16{1}, []uint64{2, 4, 1, 3, 1}},
	} {
		synctest.Test(t, func(t *testing.T) {
			sender, h := withLanes(t)
			sendTo(sender, 10, 0, 1, 0, 1)
			synctest.Wait()
			sendTo(sender, c.bytes, c.later...)
			if got := h.handled(); !slices.Equal(got, c.want[:2]) {
				t.Errorf("%s: while partition 0 waits, the handler has had %v", c.name, got)
			}
			h.openGate()
			if got := h.handled(); !slices.Equal(got, c.want) {
				t.Errorf("%s: the handler has had %v", c.name, got)
			}
		})
	}
}

func TestFullLaneStopsTheReader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sender, h := withLanes(t)
		partitions := slices.Repeat([]uint16{0, 1, 2, 3, 5}, 1000)
		sendTo(sender, 1000, partitions...)
		if got := len(h.handled()); got == 0 || got > len(partitions)/4 {
			t.Errorf("%d messages have passed a full lane", got)
		}
		h.openGate()
		got, last := h.handled(), map[uint16]uint64{}
		for _, id := range got {
			if last[partitions[id-1]] >= id {
				t.Fatalf("message %d is out of order", id)
			}
			last[partitions[id-1]] = id
		}
		if len(got) != len(partitions) {
			t.Errorf("%d of %d messages have arrived", len(got), len(partitions))
		}
	})
}

func TestHangingLaneTakesTheLinkDown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sender, _ := withLanes(t)
		sendTo(sender, 10, 0)
		time.Sleep(2 * time.Second)
		synctest.Wait()
		if events := sender.take(); !strings.HasPrefix(events, "[down 2") {
			t.Errorf("the sender has seen %s", events)
		}
	})
}
