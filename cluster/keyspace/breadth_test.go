package keyspace

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/sickness"
	"github.com/rondokv/rondo/datatype/object"
)

const fleetKeys = 120

// fleet is some nodes whose ring and health a test changes. At first the ring has the nodes 1 to 3.
type fleet struct {
	t          *testing.T
	all        nodes
	ring       *ring.Ring
	down, sick []object.NodeID
}

func newFleet(t *testing.T) *fleet { return newFleetOf(t, 4) }

func newFleetOf(t *testing.T, size int) *fleet {
	f := &fleet{t: t, all: newNodes(t, size)}
	f.all.store("key", fleetKeys, true, spread)
	f.setMembers(1, 2, 3)
	for _, n := range f.all {
		n.o.Ring = func() *ring.Ring { return f.ring }
		n.o.Peer = func(id object.NodeID) local.Peer {
			p := local.Peer{Alive: !slices.Contains(f.down, id)}
			if slices.Contains(f.sick, id) {
				p.Sickness = sickness.DiskSlow
			}
			return p
		}
	}
	return f
}

func (f *fleet) setMembers(ids ...ring.NodeID) {
	var members []ring.Node
	for _, id := range ids {
		members = append(members, ring.Node{ID: id, Weight: 1})
	}
	var err error
	f.ring, err = ring.Build(members, ring.Options{Replicas: min(3, len(ids)), SlotsPerPartition: 1024})
	if err != nil {
		f.t.Fatal(err)
	}
}

// primaries returns the nodes in a client's map.
func (f *fleet) primaries() (ids []object.NodeID) {
	v := f.all[0].view()
	for slot := uint64(0); slot < object.SlotCount; slot = partitionEnd(v.Ring, slot) {
		ids = append(ids, v.server(Own, f.all[0].o.ID, slot))
	}
	slices.Sort(ids)
	return slices.Compact(ids)
}

// round is the result of scanning the nodes in turn.
type round struct{ pages, distinct, returned int }

// scan scans the nodes of a map in turn, and calls change after so many pages. It skips a node that has gone, even within its scan.
func (f *fleet) scan(scope Scope, after int, change func(*fleet)) (r round) {
	seen := map[string]bool{}
	for _, id := range f.primaries() {
		for cursor, first := uint64(0), true; (first || cursor != 0) && !slices.Contains(f.down, id); first = false {
			next, err := f.all[id-1].Scan(scope, 0, cursor, 15, func(name []byte, _ object.Type) { seen[string(name)], r.returned = true, r.returned+1 })
			if err != nil || ShortCursor(next) >= 1e14 {
				f.t.Fatalf("cursor %d: %v", next, err)
			}
			cursor, r.pages = next, r.pages+1
			if r.pages == after {
				change(f)
			}
		}
	}
	r.distinct = len(seen)
	return r
}

func TestScanInTurnMissesNoKey(t *testing.T) {
	down := func(ids ...object.NodeID) func(*fleet) { return func(f *fleet) { f.down, f.sick = ids, nil } }
	members := func(ids ...ring.NodeID) func(*fleet) { return func(f *fleet) { f.setMembers(ids...) } }
	for _, c := range []struct {
		name           string
		before, change func(*fleet)
	}{
		{"the first node returns", down(1), down()},
		{"the last node returns", down(3), down()},
		{"two nodes return", down(2, 3), down()},
		{"a sick node recovers", func(f *fleet) { f.sick = []object.NodeID{3} }, down()},
		{"a node falls sick", down(), func(f *fleet) { f.sick = []object.NodeID{3} }},
		{"the first node dies", down(), down(1)},
		{"the second node dies", down(), down(2)},
		{"a node returns, and another falls sick", down(3), func(f *fleet) { f.down, f.sick = nil, []object.NodeID{2} }},
		{"a node joins", down(), members(1, 2, 3, 4)},
		{"a node joins a standalone node", members(1), members(1, 2)},
		{"a node leaves", members(1, 2, 3, 4), members(2, 3, 4)},
		{"one node is left", members(1, 2), members(2)},
	} {
		for _, scope := range []Scope{Own, OwnInDatacenter} {
			t.Run(fmt.Sprint(c.name, ", scope ", scope), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					f := newFleet(t)
					c.before(f)
					for after := range f.scan(scope, 0, nil).pages {
						f.down, f.sick = nil, nil
						f.setMembers(1, 2, 3)
						c.before(f)
						<-time.After(scanPause)
						if r := f.scan(scope, after+1, c.change); r.distinct != fleetKeys {
							t.Errorf("after a change behind page %d, the scan finds %d keys of %d", after+1, r.distinct, fleetKeys)
						}
					}
				})
			})
		}
	}
}

func TestScanInTurnRepeatsFewKeys(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFleet(t)
		want := func(when string, most int) {
			if r := f.scan(Own, 0, nil); r.distinct != fleetKeys || r.returned > most {
				t.Errorf("%s: %+v, want at most %d", when, r, most)
			}
		}
		f.setMembers(1, 2, 3, 4)
		want("after a join that no scan has met", fleetKeys)
		f.down = []object.NodeID{2}
		want("while a node is down", 2*fleetKeys)
		f.down = nil
		want("after its return", fleetKeys)
		f.setMembers(1, 2, 3)
		for range 5 {
			want("after a leave", 3*fleetKeys)
			<-time.After(scanPause / 5)
		}
		want("long after a leave", fleetKeys)
	})
}

// remove takes the last member out of the ring, and moves as few partitions as possible.
func (f *fleet) remove() {
	members := f.ring.Members()
	var err error
	f.ring, err = ring.Rebuild(f.ring, members[:len(members)-1], ring.Options{Replicas: 3, SlotsPerPartition: f.ring.SlotsPerPartition()})
	if err != nil {
		f.t.Fatal(err)
	}
}

func TestScanAfterARemovalRepeatsOnlyMovedKeys(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFleetOf(t, 8)
		f.setMembers(1, 2, 3, 4, 5, 6, 7, 8)
		f.scan(Own, 0, nil)
		before, moved := f.ring, 0
		f.remove()
		for i := range fleetKeys {
			if slot := ring.Slot(spread(i)); before.Lookup(slot)[0] != f.ring.Lookup(slot)[0] {
				moved++
			}
		}
		if r := f.scan(Own, 0, nil); r.distinct != fleetKeys || r.returned != fleetKeys+6*moved || moved == fleetKeys {
			t.Errorf("%+v after %d keys have moved", r, moved)
		}
	})
}

// Another client scans after each change, and so changes the logs of all nodes.
func TestScanInTurnAcrossTwoChanges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFleet(t)
		change := func(ids ...ring.NodeID) round {
			f.setMembers(ids...)
			return f.scan(Own, 0, nil)
		}
		for _, last := range [][]ring.NodeID{{1, 2, 3}, {2, 3, 4}} {
			for after, pages := 1, 1; after <= pages; after++ {
				<-time.After(scanPause)
				change(1, 2, 3)
				pages = change(1, 2, 4).pages
				if r := f.scan(Own, after, func(*fleet) { change(last...) }); r.distinct != fleetKeys {
					t.Errorf("after a change to %v behind page %d: %+v", last, after, r)
				}
			}
		}
	})
}

// Keys whose hashes differ only in the bits that a broader cursor drops must not stop the scan.
func TestBroadScanPassesCloseKeys(t *testing.T) { synctest.Test(t, testBroadScanPassesCloseKeys) }

// newFleetWithCloseKeys adds two keys whose hashes are equal after cut.
func newFleetWithCloseKeys(t *testing.T, cut func(hash uint64) uint64) *fleet {
	f, byPosition := newFleet(t), map[uint64]string{}
	for i := 0; ; i++ {
		name := fmt.Sprint("close", i, "-")
		position := cut(object.Secret{}.KeyHash([]byte(name + "0")))
		if other, found := byPosition[position]; found {
			f.all.store(name, 1, true, lastSlot)
			f.all.store(other, 1, true, lastSlot)
			return f
		}
		byPosition[position] = name
	}
}

func testBroadScanPassesCloseKeys(t *testing.T) {
	f := newFleetWithCloseKeys(t, allSlots.cursor)
	seen := map[string]bool{}
	for cursor, pages := allSlots.cursor(0), 0; cursor != 0; pages++ {
		var err error
		cursor, err = f.all[0].Scan(Own, 0, cursor, 1, func(name []byte, _ object.Type) { seen[string(name)] = true })
		if err != nil || pages > 10*fleetKeys {
			t.Fatalf("page %d: %v", pages, err)
		}
	}
	if len(seen) != fleetKeys+2 {
		t.Errorf("%d keys", len(seen))
	}
}

// Keys whose hashes differ only in the bits that a short cursor drops share a page.
func TestShortCursorPassesCloseKeys(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFleetWithCloseKeys(t, object.PageStart)
		for cursor, listed := uint64(0), 0; ; {
			next, err := f.all[0].Scan(All, 0, LongCursor(cursor), 1, func([]byte, object.Type) { listed++ })
			if cursor = ShortCursor(next); err != nil || listed > fleetKeys+2 || cursor == 0 && listed < fleetKeys+2 {
				t.Fatalf("%d keys, error %v", listed, err)
			}
			if cursor == 0 {
				return
			}
		}
	})
}
