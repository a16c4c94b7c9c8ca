package pubsub

import (
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// shardedStreet has slot i on three houses, from the index i+moves on. The channel "a" has slot 0, and so on.
type shardedStreet struct {
	street
	houses      []*house
	moves, sent int
}

func newShardedStreet(t *testing.T, size int) *shardedStreet {
	s := new(shardedStreet)
	s.lose = func(object.NodeID, *wire.Notice) bool { s.sent++; return false }
	var ids []object.NodeID
	for i := range size {
		ids = append(ids, object.NodeID(i+1))
	}
	for i, id := range ids {
		h := s.open(t, id, 1, slices.Concat(ids[:i], ids[i+1:])...)
		h.o.Epoch = func() uint64 { return uint64(1 + s.moves) }
		h.o.Holds = func(slot object.Slot) bool { return (i+size-(int(slot)+s.moves)%size)%size < 3 }
		h.Attend(User{Deliver: h.deliver, Missed: h.missed, Slot: func(name []byte) object.Slot { return object.Slot(name[0] - 'a') }})
		s.houses = append(s.houses, h)
	}
	s.tick()
	return s
}

func (s *shardedStreet) tick() {
	for _, h := range s.houses {
		h.Tick()
		synctest.Wait()
	}
}

func (s *shardedStreet) wantCost(t *testing.T, what string, want int, do func()) {
	t.Helper()
	synctest.Wait()
	s.sent = 0
	do()
	synctest.Wait()
	if s.sent != want {
		t.Errorf("%d nodes: %s took %d notices, want %d", len(s.houses), what, s.sent, want)
	}
}

func (h *house) ssubscribe(name string, clients, whole int) {
	h.Tell([]Interest{{Topic: Shard, Name: name, Clients: clients, Whole: whole}}).Wait()
}

func (h *house) spublish(name string) int {
	return h.Publish(&Message{Topic: Shard, Name: []byte(name)})
}

func TestShardChannelsCostTheSameInAnyCluster(t *testing.T) {
	for _, size := range []int{3, 24} {
		synctest.Test(t, func(t *testing.T) {
			s := newShardedStreet(t, size)
			s.wantCost(t, "SSUBSCRIBE", 4, func() { s.houses[0].ssubscribe("a", 1, 0) })
			s.wantCost(t, "SPUBLISH", 1, func() { s.houses[1].spublish("a") })
			s.wantCost(t, "its confirmation", 2, s.tick)
			s.wantCost(t, "an idle second", 0, s.tick)

			last := s.houses[size-1]
			last.Follow([]byte("a")).Wait()
			if n := last.Clients(Shard, "a"); n != 1 {
				t.Errorf("a follower counts %d subscribers", n)
			}
			s.wantCost(t, "a follower's SPUBLISH", 1, func() { last.spublish("a") })
			s.tick()
			time.Sleep(followFor)
			s.tick()
			s.wantCost(t, "SUNSUBSCRIBE", 4, func() { s.houses[0].ssubscribe("a", 0, 0) })
			if n := last.Clients(Shard, "a"); n != 0 {
				t.Errorf("a former follower counts %d subscribers", n)
			}
		})
	}
}

func TestSomeShardSubscribersAreKnownEverywhere(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newShardedStreet(t, 5)
		s.houses[0].ssubscribe("a", 3, 1)
		if n := s.houses[4].Clients(Shard, "a"); n != 1 {
			t.Errorf("a node without a replica counts %d subscribers, want 1", n)
		}
	})
}

// Any node publishes right after any other has subscribed, while slots move, scopes change and notices are lost.
func TestScopesLoseNoMessage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, r := newShardedStreet(t, 6), rand.New(rand.NewPCG(1, 2))
		for range 500 {
			order, name := r.Perm(6), string(rune('a'+r.IntN(6)))
			from, to := s.houses[order[0]], s.houses[order[1]]
			time.Sleep(followFor)
			s.moves += r.IntN(8) / 7
			from.Tick()
			to.ssubscribe(name, 1, 0)
			if r.IntN(3) == 0 {
				synctest.Wait()
				s.lose = func(_ object.NodeID, m *wire.Notice) bool { return m.What == whatStatus && r.IntN(2) == 0 }
			}
			for range 2 {
				if !from.ShardWanted([]byte(name)) {
					t.Fatal("a message would get no copy")
				}
				from.spublish(name)
				expect(t, to, name+"=")
			}
			s.lose = nil
			to.ssubscribe(name, 0, 0)
			time.Sleep(RepeatAfter)
			s.tick()
			for _, h := range s.houses {
				h.messages()
			}
		}
	})
}

func TestNewReplicaWaitsForSubscribers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newShardedStreet(t, 5)
		s.lose = func(object.NodeID, *wire.Notice) bool { return true }
		s.moves++
		h := s.houses[3]
		h.Tick()
		gained, kept := h.Follow([]byte("a")), h.Follow([]byte("b"))
		if !gained.Pending() || kept.Pending() {
			t.Errorf("a new slot waits: %v; an old slot waits: %v", gained.Pending(), kept.Pending())
		}
	})
}
