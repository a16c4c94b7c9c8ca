package node

import (
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/node/canary"
	"github.com/rondokv/rondo/test/clustertest"
	"github.com/rondokv/rondo/test/memstore"
)

type unreadableStore struct {
	cluster.Store
	broken atomic.Bool
}

func (s *unreadableStore) Get(dst, key []byte) ([]byte, error) {
	if s.broken.Load() {
		return nil, errors.New("unreadable")
	}
	return s.Store.Get(dst, key)
}

// No member is down, so only a read shows the fault.
func TestProbeFollowsReads(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := &unreadableStore{Store: memstore.WithLock(memstore.New())}
		core, err := cluster.NewNode(clustertest.Complete(cluster.Options{
			Store: store, ID: 1, Inc: 1, Secret: object.Secret{K0: 1, K1: 2}, SlotsPerPartition: 1024, RaiseCeiling: func(object.HLC) error { return nil },
		}))
		if err != nil {
			t.Fatal(err)
		}
		defer core.Close()
		var p quorumProbe
		p.start(new(settings), nil, canary.Reader{Node: core, Self: 1, Down: func() func(ring.NodeID) bool { return downIn(nil) }})
		defer p.close()
		for _, broken := range []bool{false, false, true, false} {
			store.broken.Store(broken)
			time.Sleep(10 * time.Second)
			if err := p.checkAt(quorum.All); (err != nil) != broken {
				t.Fatalf("the store is broken: %v; the check says: %v", broken, err)
			}
		}
	})
}
