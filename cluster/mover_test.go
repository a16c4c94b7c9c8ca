package cluster

import (
	"testing"
	"time"

	"github.com/rondokv/rondo/cluster/epoch"
	"github.com/rondokv/rondo/cluster/ring"
)

type fakeKeeper struct {
	Keeper
	full  bool
	taken int
}

func (k *fakeKeeper) Progress(epoch.Progress) bool {
	k.taken += one(!k.full)
	return !k.full
}

// A report that the keeper had no room for is repeated. Otherwise no node would ever learn that a copy is done.
func TestProgressIsToldAgain(t *testing.T) {
	k := &fakeKeeper{full: true}
	n := &Node{keeper: k}
	n.catalog = newCatalogLink(n, &Options{})
	h := &haul{node: n, epoch: 3, owner: true}
	if !h.tell(time.Unix(1, 0)) || h.told.Epoch != 0 {
		t.Fatalf("lost, and not to be told again: %+v", h.told)
	}
	k.full = false
	if h.tell(time.Unix(2, 0)) || h.told.Epoch != 3 || k.taken != 1 {
		t.Fatalf("not told: %+v", h.told)
	}
}

// A node that has moved all its partitions is neither copied nor empty before the catalog has moved too.
func TestProgressWaitsForCatalog(t *testing.T) {
	r, err := ring.Build([]ring.Node{{ID: 1, Weight: 1}}, ring.Options{Replicas: 1, SlotsPerPartition: 1024})
	if err != nil {
		t.Fatal(err)
	}
	n := &Node{id: 1, keeper: &fakeKeeper{}}
	n.ring.Store(r)
	n.catalog = newCatalogLink(n, &Options{})
	h := &haul{node: n, epoch: r.Epoch(), stage: ring.Copying}
	if h.tell(time.Unix(1, 0)); h.told.Copied != 0 || h.told.Empty != 0 {
		t.Fatalf("too early: %+v", h.told)
	}
	n.catalog.records.Refresh()
	if h.tell(time.Unix(2, 0)); h.told.Copied != h.epoch || h.told.Empty != h.epoch {
		t.Fatalf("not reported: %+v", h.told)
	}
}
