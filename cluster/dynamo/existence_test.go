package dynamo

import (
	"fmt"
	"testing"

	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/engine/object"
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

// writeSees runs opType as a write at node 1.
func (g *gap) writeSees(want object.Type, elements ...object.ElementRef) {
	g.t.Helper()
	r := g.begin(g.node(1), opType(elements...), true, strict, strict)
	for g.deliver(g.count); !r.Finished; g.deliver(g.count) {
		g.forward(1)
	}
	g.done(r, fmt.Sprint(int(want)))
}

func TestWriteSeesTheTypeOfAQuorum(t *testing.T) {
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
	reads := map[string][]object.ElementRef{"push": nil, "add": {{Sub: object.Member([]byte("new"))}}, "pop": {{Run: storyRun()}}}
	for history, play := range histories {
		for read, elements := range reads {
			t.Run(history+"/"+read, func(t *testing.T) {
				for _, kind := range []byte{object.SubSetMember, object.SubZSetMember, object.SubListElement} {
					for _, stale := range []object.NodeID{1, 3} {
						for _, size := range []int{2, 300} {
							g := newGap(t, kind, stale)
							g.writeSees(play(g, numbers(0, size, 1)), elements...)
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
	full.writeSees(object.TypeSet, member)
	empty.change(nil, numbers(0, backlog, 1), empty.fresh)
	empty.writeSees(object.TypeNone, member)
	if full.rows+empty.rows > 0 {
		t.Errorf("%d rows have moved for a large set, and %d for an empty set", full.rows, empty.rows)
	}
}
