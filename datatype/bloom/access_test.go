package bloom

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"testing"

	"pgregory.net/rapid"

	"github.com/rondokv/rondo/datatype/object"
)

// replica holds all rows of a filter. Replicas share a clock.
type replica struct {
	object.KeyState
	node  object.NodeID
	clock *object.HLC
}

func newReplicas(n int) (all []*replica) {
	clock := object.HLCOf(1)
	for i := range n {
		all = append(all, &replica{node: object.NodeID(i + 1), clock: &clock})
	}
	return all
}

func (r *replica) stamp() object.Stamp {
	*r.clock++
	r.Look(*r.clock)
	return object.Stamp{HLC: *r.clock, Node: r.node, Inc: 1}
}

// run evaluates on views that have only the rows that the access has asked for.
func (r *replica) run(items [][]byte, eval func(*Access) ([]bool, error)) ([]bool, error) {
	for a := NewAccess(items); ; a.Extend() {
		view, named := r.KeyState, map[string]bool{}
		for _, ref := range a.Reads() {
			named[string(ref.Sub)] = true
		}
		view.Elements = slices.DeleteFunc(slices.Clone(r.Elements), func(e object.ElementState) bool {
			return e.Sub[0] == object.SubBloomBlock && !named[string(e.Sub)]
		})
		a.Open(&view)
		results, err := eval(a)
		if !errors.Is(err, ErrLacking) {
			return results, err
		}
	}
}

func (r *replica) add(o Options, items [][]byte) ([]bool, error) {
	in, m := object.Input{Stamp: r.stamp()}, object.Mutation{}
	added, err := r.run(items, func(a *Access) ([]bool, error) { return a.Add(&in, &m, o) })
	for i := range m.Changes {
		r.Apply(&m.Changes[i], in.Stamp)
	}
	return added, err
}

func (r *replica) fill(t rapid.TB, o Options, items [][]byte) {
	for part := range slices.Chunk(items, 20_000) {
		if _, err := r.add(o, part); err != nil {
			t.Fatal(err)
		}
	}
}

// found returns how many of the items the filter reports.
func (r *replica) found(t rapid.TB, items [][]byte) (n int) {
	for part := range slices.Chunk(items, 20_000) {
		results, err := r.run(part, (*Access).Contains)
		if err != nil {
			t.Fatal(err)
		}
		n += len(slices.DeleteFunc(results, func(found bool) bool { return !found }))
	}
	return n
}

func (r *replica) hear(t rapid.TB, from *replica) {
	if lost, err := r.Merge(&from.KeyState); err != nil || lost != nil {
		t.Fatalf("merge: %v, lost %v", err, lost)
	}
}

func numbered(prefix string, n int) [][]byte {
	items := make([][]byte, n)
	for i := range items {
		items[i] = strconv.AppendInt([]byte(prefix), int64(i), 10)
	}
	return items
}

func TestErrorRate(t *testing.T) {
	n, rates := 1_000_000, []float64{0.01, 0.0001}
	if testing.Short() {
		n, rates = 20_000, []float64{0.25, 0.01}
	}
	items, others := numbered("item:", n), numbered("other:", 2*n)
	for _, rate := range rates {
		for _, o := range []Options{{rate, uint32(n), 0}, {rate, uint32(n), 2}, {rate, 100, 2}, {rate, uint32(n / 4), 1}} {
			t.Run(fmt.Sprint(o), func(t *testing.T) {
				r := newReplicas(1)[0]
				r.fill(t, o, items)
				absent, got := n-r.found(t, items), float64(r.found(t, others))/float64(len(others))
				t.Logf("%.5f %% false positives, %d layers, %d bytes", 100*got, r.Count(object.SubBloomLayer), BlockBytes*r.Count(object.SubBloomBlock))
				oversized := int(o.Capacity) == n && got < rate/4
				if absent > 0 || got > rate || oversized {
					t.Errorf("%d items are absent, and the error rate is %g", absent, got)
				}
			})
		}
	}
}

// Replicas create the filter with different options, add, delete and merge at random. Every item from after the last DEL must stay.
func TestNoItemIsLostInASplit(t *testing.T) {
	options := []Options{{0.01, 2, 2}, {0.01, 3, 1}, {0.0001, 2, 2}, {0.01, 900, 2}, {0.1, 4, 0}}
	rapid.Check(t, func(t *rapid.T) {
		replicas, pool := newReplicas(3), numbered("", 40)
		pick := func() *replica { return replicas[rapid.IntRange(0, 2).Draw(t, "replica")] }
		var want [][]byte
		for range 30 {
			switch r, action := pick(), rapid.IntRange(0, 12).Draw(t, "action"); {
			case action < 8:
				items := rapid.SliceOfN(rapid.SampledFrom(pool), 0, 4).Draw(t, "items")
				added, err := r.add(rapid.SampledFrom(options).Draw(t, "options"), items)
				if err != nil && !errors.Is(err, ErrFull) {
					t.Fatal(err)
				}
				want = append(want, items[:len(added)]...)
			case action == 8:
				r.Apply(&object.Change{Clear: object.ClearAll}, r.stamp())
				want = nil
			default:
				r.hear(t, pick())
			}
		}
		for _, r := range replicas {
			for _, from := range replicas {
				r.hear(t, from)
			}
			if got := r.found(t, want); got != len(want) {
				t.Fatalf("node %d has %d of %d items", r.node, got, len(want))
			}
		}
	})
}

func TestGrowthOnTwoSidesAtMostDoublesTheErrorRate(t *testing.T) {
	sides, o := newReplicas(2), DefaultOptions()
	sides[0].fill(t, o, numbered("a", 6000))
	sides[1].fill(t, o, numbered("b", 6000))
	sides[0].hear(t, sides[1])
	if n := sides[0].found(t, numbered("other", 20_000)); float64(n) > 2*o.ErrorRate*20_000 {
		t.Errorf("%d false positives", n)
	}
}

func TestAnAddReadsOneBlockOfEachLayer(t *testing.T) {
	r, a := newReplicas(1)[0], NewAccess(numbered("new", 1))
	r.fill(t, DefaultOptions(), numbered("", 5000))
	in, m := object.Input{Stamp: r.stamp()}, object.Mutation{}
	layers := len(a.Open(&r.KeyState))
	if _, err := a.Add(&in, &m, Options{}); !errors.Is(err, ErrLacking) || len(a.Extend()) != layers {
		t.Fatalf("%d reads for %d layers: %v", len(a.Reads()), layers, err)
	}
	a.Open(&r.KeyState)
	if _, err := a.Add(&in, &m, Options{}); err != nil || len(m.Changes) != 2 {
		t.Errorf("%d changes, want a layer and a block: %v", len(m.Changes), err)
	}
}

func TestLimits(t *testing.T) {
	r, o := newReplicas(1)[0], Options{MinErrorRate, 1, 1}
	if _, err := r.add(o, numbered("", MaxProbes/MaxLayers+1)); !errors.Is(err, ErrTooManyItems) || r.Exists() {
		t.Errorf("too many probes: %v", err)
	}
	if added, err := r.add(o, numbered("", MaxLayers+1)); len(added) != MaxLayers || !errors.Is(err, ErrLayers) {
		t.Errorf("%d items were added: %v", len(added), err)
	}
	l := newLayer(Options{MinErrorRate, MaxCapacity, 1}, MaxLayers-1, 1)
	if got := layerRate(MaxCapacity/float64(l.Blocks), float64(l.Hashes)); got > l.Rate() {
		t.Errorf("the largest layer has %d blocks and the error rate %g", l.Blocks, got)
	}
}
