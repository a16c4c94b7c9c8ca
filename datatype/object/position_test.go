package object

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/rondokv/rondo/test/testseed"
)

func TestPositionsOfPushes(t *testing.T) {
	a, b := Stamp{HLC: 10, Node: 2, Inc: 9}, Stamp{HLC: 11, Node: 1, Inc: 1}
	twin := Stamp{HLC: 10, Node: 3, Inc: 1}
	want := [][]byte{
		ListElement(Head, b, 1), ListElement(Head, b, 0), ListElement(Head, twin, 0), ListElement(Head, a, 0),
		ListElement(Tail, a, 0), ListElement(Tail, a, 1), ListElement(Tail, a, 256), ListElement(Tail, twin, 0), ListElement(Tail, b, 0),
	}
	for i := range want[1:] {
		if bytes.Compare(want[i], want[i+1]) >= 0 {
			t.Errorf("position %d is not before the next: %x, %x", i, want[i], want[i+1])
		}
	}
}

// listModel is a list on one replica: the positions that it has, sorted.
type listModel struct {
	now  HLC
	node NodeID
	subs [][]byte
	made map[string]bool // by all replicas
}

func (m *listModel) tick() Stamp {
	m.now++
	return Stamp{HLC: m.now, Node: m.node, Inc: 1}
}

func (m *listModel) put(t *testing.T, at int, sub []byte) {
	if at > 0 && bytes.Compare(m.subs[at-1], sub) >= 0 || at < len(m.subs) && bytes.Compare(sub, m.subs[at]) >= 0 {
		t.Fatalf("%x does not stand at %d of %x", sub, at, m.subs)
	}
	if m.made[string(sub)] {
		t.Fatalf("%x was made twice", sub)
	}
	m.made[string(sub)] = true
	m.subs = slices.Insert(m.subs, at, sub)
}

func (m *listModel) insert(t *testing.T, at int) {
	var left, right []byte
	if at > 0 {
		left = m.subs[at-1]
	}
	if at < len(m.subs) {
		right = m.subs[at]
	}
	m.put(t, at, ListElementBetween(left, right, m.tick()))
}

func (m *listModel) merge(in *listModel) {
	m.subs = slices.Concat(m.subs, in.subs)
	slices.SortFunc(m.subs, bytes.Compare)
	m.subs = slices.CompactFunc(m.subs, bytes.Equal)
	m.now = max(m.now, in.now)
}

// Replicas that push, insert and remove, and now and then merge, never make one position twice, put each element where it was asked for, and
// keep the order of what they had.
func TestPositionsOfReplicas(t *testing.T) {
	for seed := range testseed.Range(300) {
		rnd := rand.New(rand.NewPCG(seed, 1))
		made := map[string]bool{}
		nodes := []*listModel{{node: 1, made: made}, {node: 2, made: made}, {node: ^NodeID(0), made: made}}
		for range 200 {
			m := nodes[rnd.IntN(len(nodes))]
			before := len(m.subs)
			switch at := rnd.IntN(before + 1); rnd.IntN(10) {
			case 0:
				m.merge(nodes[rnd.IntN(len(nodes))])
				continue
			case 1:
				if at < before {
					m.subs = slices.Delete(slices.Clone(m.subs), at, at+1)
				}
				continue
			case 2, 3:
				m.put(t, 0, ListElement(Head, m.tick(), rnd.IntN(2)))
			case 4, 5:
				m.put(t, before, ListElement(Tail, m.tick(), rnd.IntN(2)))
			default:
				m.insert(t, at)
			}
		}
		one := &listModel{}
		other := &listModel{}
		for i := range nodes {
			one.merge(nodes[i])
			other.merge(nodes[len(nodes)-1-i])
		}
		if !slices.EqualFunc(one.subs, other.subs, bytes.Equal) {
			t.Fatalf("seed %d: two lists out of one history", seed)
		}
	}
}

// Positions stay short where all inserts are before one element, behind one, or behind the latest.
func TestPositionsAreShort(t *testing.T) {
	for name, at := range map[string]func(n int) int{
		"before one element":     func(n int) int { return n - 1 },
		"behind one element":     func(int) int { return 1 },
		"in the order of a list": func(n int) int { return n - 1 },
	} {
		m := &listModel{node: 1, made: map[string]bool{}}
		m.put(t, 0, ListElement(Tail, m.tick(), 0))
		m.put(t, 1, ListElement(Tail, m.tick(), 0))
		for range 2000 {
			m.insert(t, at(len(m.subs)))
		}
		if longest := slices.MaxFunc(m.subs, func(a, b []byte) int { return len(a) - len(b) }); len(longest) > 1+2*stepLen {
			t.Errorf("%s: %d bytes", name, len(longest))
		}
	}
}

func ExampleListElementBetween() {
	left, right := ListElement(Tail, Stamp{HLC: 1, Node: 1}, 0), ListElement(Tail, Stamp{HLC: 2, Node: 1}, 0)
	fmt.Println(len(left), len(ListElementBetween(left, right, Stamp{HLC: 3, Node: 1})), len(ListElementBetween(nil, left, Stamp{HLC: 3, Node: 1})))
	// Output: 22 43 22
}
