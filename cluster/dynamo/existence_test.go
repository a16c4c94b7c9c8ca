package dynamo

import (
	"fmt"
	"testing"

	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/test/testseed"
)

// opType answers with the number of the key's type.
func opType(elements ...object.ElementRef) *trialOp {
	return &trialOp{
		name: "type", read: object.ReadSet{Keys: keysOf("k"), Elements: elements},
		eval: func(_ *object.Input, v *object.View, _ *object.Mutation) string {
			return fmt.Sprint(int(v.Keys[0].Type()))
		},
	}
}

// sees runs opType at node 1.
func (g *gap) sees(write bool, want object.Type, elements ...object.ElementRef) {
	g.t.Helper()
	r := g.begin(g.node(1), opType(elements...), write, strict, strict)
	for g.deliver(g.count); !r.Finished; g.deliver(g.count) {
		g.forward(1)
	}
	g.done(r, fmt.Sprint(int(want)))
}

func TestOperationSeesTheTypeOfAQuorum(t *testing.T) {
	histories := map[string]func(g *gap, all []int) object.Type{
		"missed creation": func(g *gap, all []int) object.Type {
			g.change(all, nil, g.fresh)
			return object.TypeOfKind(g.kind)
		},
		"missed removals": func(g *gap, all []int) object.Type {
			g.change(all, nil, g.stale, g.fresh)
			g.change(nil, all, g.fresh)
			return object.TypeNone
		},
		"each missed some removals": func(g *gap, all []int) object.Type {
			g.change(all, nil, g.stale, g.fresh)
			g.change(nil, all[:len(all)/2], g.fresh)
			g.change(nil, all[len(all)/2:], g.stale)
			return object.TypeNone
		},
		"missed another type": func(g *gap, all []int) object.Type {
			g.change(all, nil, g.stale, g.fresh)
			g.change(nil, all, g.fresh)
			g.kind = object.SubHashField
			g.change(all[:1], nil, g.fresh)
			return object.TypeHash
		},
	}
	reads := map[string][]object.ElementRef{"key": nil, "element": {{Sub: object.Member([]byte("new"))}}, "run": {{Run: storyRun()}}}
	for history, play := range histories {
		for read, elements := range reads {
			t.Run(history+"/"+read, func(t *testing.T) {
				for _, kind := range []byte{object.SubSetMember, object.SubZSetMember, object.SubListElement}[:testseed.Size(3, 1)] {
					for _, stale := range []object.NodeID{1, 3} {
						for _, size := range []int{2, 300} {
							for _, write := range []bool{false, true} {
								g := newGap(t, kind, stale)
								g.sees(write, play(g, numbers(0, size, 1)), elements...)
							}
						}
					}
				}
			})
		}
	}
}

func TestReadSeesThatALargeKeyWasEmptied(t *testing.T) {
	g := newGap(t, object.SubSetMember, 1)
	g.change(numbers(0, 300, 1), nil, g.stale, g.fresh)
	g.change(nil, numbers(0, 300, 1), g.fresh)
	g.ask(1, func() *trialOp { return opType() }, quorum.Quorum, int(object.TypeNone), g.count)
}

// Replicas that differ in thousands of other elements, or tombstones, exchange none of them to agree on the type.
func TestProofOfTheTypeMovesNoRows(t *testing.T) {
	member := object.ElementRef{Sub: object.Member([]byte("new"))}
	full, empty := newGap(t, object.SubSetMember, 1), newGap(t, object.SubSetMember, 1)
	full.fill()
	full.change(numbers(backlog, backlog, 1), nil, full.fresh)
	full.sees(false, object.TypeSet)
	full.sees(true, object.TypeSet, member)
	empty.change(nil, numbers(0, backlog, 1), empty.fresh)
	empty.sees(false, object.TypeNone, member)
	empty.sees(true, object.TypeNone, member)
	if full.rows+empty.rows > 0 {
		t.Errorf("%d rows have moved for a large set, and %d for an empty set", full.rows, empty.rows)
	}
}

// emptiedByHalves returns a set of which each live replica has missed one of the two removals.
func emptiedByHalves(t *testing.T) *gap {
	g := newGap(t, object.SubSetMember, 1)
	g.change([]int{0, 1}, nil, g.stale, g.fresh)
	g.change(nil, []int{0}, g.stale)
	g.change(nil, []int{1}, g.fresh)
	return g
}

func TestMultiReadDisputesAnEmptiedKey(t *testing.T) {
	g := emptiedByHalves(t)
	digest := func(p *Partition) uint64 {
		d, _ := new(SlotReader).describe(&p.en, nil, &wire.SlotRead{Slot: p.en.Place.FirstSlot, Keys: keysOf("k")})
		return d
	}
	if digest(g.stale.p) == digest(g.fresh.p) {
		t.Error("the replicas agree that the key exists")
	}
}

// A proof needs no message of its own, even if a replica is late. Replicas that are in sync search for no witness.
func TestProofOfTheTypeTakesOneRoundTrip(t *testing.T) {
	for _, late := range []object.NodeID{0, 1, 3} {
		g := newGap(t, object.SubSetMember, max(late, 1))
		g.change(numbers(0, 50, 1), nil, g.stale, g.fresh)
		if late != 0 {
			g.change([]int{0, 50}, []int{7}, g.fresh)
		}
		g.stale.scanned, g.fresh.scanned = 0, 0
		messages := 0
		g.ask(1, func() *trialOp { return opType() }, quorum.Quorum, int(object.TypeSet), func(d parcel) bool {
			messages++
			return g.count(d)
		})
		if scanned := g.stale.scanned + g.fresh.scanned; messages != 2 || late == 0 && scanned > 0 {
			t.Errorf("late replica %d: %d messages, %d rows scanned", late, messages, scanned)
		}
	}
}
