package cluster

import (
	"bytes"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/test/memstore"
)

// slowStore has the key "slow" on a disk whose reads end when release is closed.
type slowStore struct {
	*brittle
	memstore.Engine
	announces bool // Fetch knows that the row is not in memory
	release   chan struct{}
	waiting   atomic.Int32 // calls of Get
}

func (s *slowStore) isSlow(key []byte) bool {
	select {
	case <-s.release:
		return false
	default:
		return bytes.Contains(key, []byte("slow"))
	}
}

func (s *slowStore) Misses() int64         { return int64(one(s.announces)) }
func (s *slowStore) Fetch(key []byte) bool { return s.announces && s.isSlow(key) }

func (s *slowStore) Warm(key []byte) bool {
	waits := s.Fetch(key)
	if waits {
		<-s.release
	}
	return waits
}

func (s *slowStore) Get(dst, key []byte) ([]byte, error) {
	if s.isSlow(key) {
		s.waiting.Add(1)
		<-s.release
	}
	return s.brittle.Get(dst, key)
}

// receiveAsALink is Node.Receive with a reader that the inbox can replace.
func receiveAsALink(n *Node, readers *sync.WaitGroup) func(object.NodeID, []wire.Message) {
	return func(from object.NodeID, ms []wire.Message) {
		free := make(chan struct{})
		goOn := sync.OnceFunc(func() { close(free) })
		readers.Go(func() {
			n.Inbox().Receive(from, ms, goOn)
			goOn()
		})
		<-free
	}
}

// keyBeside returns a key in the log of another key. It is in the same partition, or else in another.
func keyBeside(n *Node, key string, samePartition bool) string {
	p := n.partitions.of(slotOf(key)).number
	for i := 0; ; i++ {
		name := fmt.Sprint("key", i)
		if other := n.partitions.of(slotOf(name)).number; n.logs.of[other] == n.logs.of[p] && (other == p) == samePartition {
			return name
		}
	}
}

// With three replicas a follower merges on the goroutine that has waited for the disk, and with five on the link's reader.
func TestSlowMergeHoldsUpNoOtherPartition(t *testing.T) {
	for _, replicas := range []int{3, 5} {
		for _, announces := range []bool{false, true} {
			t.Run(fmt.Sprint(replicas, " replicas, announced: ", announces), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) { testSlowMerge(t, replicas, announces) })
			})
		}
	}
}

func testSlowMerge(t *testing.T, replicas int, announces bool) {
	var readers sync.WaitGroup
	t.Cleanup(readers.Wait)
	c := newLogCluster(t, replicas)
	owners := c.owners("slow")
	leader, follower := owners[0], owners[1]
	store := &slowStore{brittle: c.stores[follower], announces: announces, release: make(chan struct{})}
	store.Rows = store
	n := c.restart(follower, func(o *Options) { o.Store, o.Engine = store, store })
	c.Attach(follower, receiveAsALink(n, &readers))
	for _, i := range owners[quorum.Majority(replicas):] { // each majority needs the follower
		c.kill(i)
	}
	<-time.After(2500 * time.Millisecond) // between two rounds of the background work, which locks all partitions

	began, other := time.Now(), keyBeside(n, "slow", false)
	c.must(leader, "INCR slow", quorum.Quorum, "1")
	synctest.Wait()
	c.must(follower, "INCR "+other, quorum.Quorum, "1")
	c.must(leader, "INCR "+other, quorum.Quorum, "2")
	c.must(follower, "GET "+other, quorum.Quorum, "2")
	limit := 2 * time.Duration(detachAfter)
	if announces {
		c.must(follower, "GET "+keyBeside(n, "slow", true), quorum.One, "")
		limit = 0
	}
	if took := time.Since(began); took > limit {
		t.Errorf("the other partition has waited for %v", took)
	}
	if waiting := store.waiting.Load(); int(waiting) != one(!announces) {
		t.Errorf("%d reads wait under a lock", waiting)
	}
	close(store.release)
	synctest.Wait()
	c.must(follower, "GET slow", quorum.One, "1")
}
