package merkle

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"pgregory.net/rapid"
)

// A row as tests have it: the tree sees no more of it than leaf and hash.
type row struct {
	leaf Leaf
	hash uint64
}

func drawRows(t *rapid.T, s Shape, name string) []row {
	return rapid.SliceOfN(rapid.Custom(func(t *rapid.T) row {
		return row{
			leaf: Leaf(rapid.IntRange(0, s.Leaves()-1).Draw(t, "leaf")),
			hash: max(rapid.Uint64().Draw(t, "hash"), 1),
		}
	}), 0, 200).Draw(t, name)
}

func build(s Shape, rows []row) *Tree {
	t := s.New()
	for _, r := range rows {
		t.change(r.leaf, 0, r.hash)
	}
	return t
}

// twin is the obvious tree: all levels from the leaves, every time.
func twin(s Shape, rows []row) [][]uint64 {
	levels := make([][]uint64, s.depth()+1)
	for i := range levels {
		levels[i] = make([]uint64, s.width(i))
	}
	for _, r := range rows {
		levels[s.depth()][r.leaf] ^= r.hash
	}
	for i := s.depth() - 1; i >= 0; i-- {
		for n := range levels[i] {
			levels[i][n] = combine(levels[i+1][n*s.fan(i) : (n+1)*s.fan(i)])
		}
	}
	return levels
}

func same(t *rapid.T, what string, tree *Tree, rows []row) {
	t.Helper()
	levels := twin(tree.shape, rows)
	for i, level := range levels {
		for n, want := range level {
			if got := tree.hash(i, n); got != want {
				t.Fatalf("%s: level %d node %d is %#x, not %#x", what, i, n, got, want)
			}
		}
	}
	if tree.Root() != levels[0][0] || tree.rows() != int64(len(rows)) {
		t.Fatalf("%s: root %#x of %d rows, not %#x of %d", what, tree.Root(), tree.rows(), levels[0][0], len(rows))
	}
}

func TestAnyOrderGivesTheTreeBuiltAtOnce(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s := drawShape(t)
		rows := drawRows(t, s, "rows")
		same(t, "in order", build(s, rows), rows)
		same(t, "in another order", build(s, rapid.Permutation(rows).Draw(t, "order")), rows)

		// Rows come in as other versions first, with looks at the root between.
		tree := s.New()
		old := make([]uint64, len(rows))
		for i, r := range rows {
			old[i] = max(rapid.Uint64().Draw(t, "old"), 1)
			tree.change(r.leaf, 0, old[i])
		}
		for _, i := range rapid.Permutation(indexes(len(rows))).Draw(t, "changes") {
			tree.change(rows[i].leaf, old[i], rows[i].hash)
			if rapid.Bool().Draw(t, "look") {
				tree.Root()
			}
		}
		same(t, "changed", tree, rows)
		if err := tree.check(); err != nil {
			t.Fatal(err)
		}
	})
}

func indexes(n int) []int {
	all := make([]int, n)
	for i := range all {
		all[i] = i
	}
	return all
}

func TestWhatIsTakenOutIsGone(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s := drawShape(t)
		stay, leave := drawRows(t, s, "stay"), drawRows(t, s, "leave")
		tree := build(s, append(slices.Clone(stay), leave...))
		tree.Root()
		for _, r := range rapid.Permutation(leave).Draw(t, "order") {
			tree.change(r.leaf, r.hash, 0)
		}
		same(t, "without them", tree, stay)
		for _, r := range stay {
			tree.change(r.leaf, r.hash, 0)
		}
		if tree.Root() != 0 || tree.rows() != 0 || tree.check() != nil {
			t.Fatalf("empty: root %#x, %d rows, %v", tree.Root(), tree.rows(), tree.check())
		}
	})
}

// Leaves that trade their hashes, and children that trade theirs, show in the root.
func TestPlacesOfHashesMatter(t *testing.T) {
	a, _ := newTree(16, 1024)
	b, _ := newTree(16, 1024)
	for _, d := range []Leaf{1, 32, 512} {
		a.change(0, 0, 5)
		a.change(d, 0, 6)
		b.change(0, 0, 6)
		b.change(d, 0, 5)
		if a.Root() == b.Root() {
			t.Errorf("leaves 0 and %d traded: the same root", d)
		}
		a, b = a.shape.New(), b.shape.New()
	}
}

func TestAnEmptyTreeTakesNoMemory(t *testing.T) {
	s, err := NewShape(16, 1024)
	if err != nil {
		t.Fatal(err)
	}
	tree := s.New()
	n := testing.AllocsPerRun(100, func() {
		tree.change(5, 0, 0)
		tree.Root()
		tree.Leaf(5)
		if tree.check() != nil {
			t.Fatal("empty and wrong")
		}
	})
	if n != 0 || tree.nodes != nil {
		t.Errorf("%v allocations", n)
	}
}

func randomRows(rng *rand.Rand, s Shape, n int) []row {
	rows := make([]row, n)
	for i := range rows {
		rows[i] = row{leaf: Leaf(rng.IntN(s.Leaves())), hash: max(rng.Uint64(), 1)}
	}
	return rows
}

// newTree returns an empty tree; its arguments are NewShape's.
func newTree(slots, leaves int) (*Tree, error) {
	s, err := NewShape(slots, leaves)
	if err != nil {
		return nil, err
	}
	return s.New(), nil
}

// check returns errWrong if a leaf has less than no rows, or a hash without rows, or one row without a hash: some change
// told of a version that was never there. A tree that passes may still be wrong.
func (t *Tree) check() error {
	if t.nodes == nil {
		return nil
	}
	for i, h := range t.nodes[len(t.nodes)-1] {
		if n := t.count[i]; n < 0 || n == 0 && h != 0 || n == 1 && h == 0 {
			return fmt.Errorf("%w: leaf %d with hash %#x says it has %d rows", errWrong, i, h, n)
		}
	}
	return nil
}

var errWrong = errors.New("tree is of no rows")

// change replaces one version of a row in the sum of its leaf, as the next scan would. The hash 0 stands for no row.
func (t *Tree) change(l Leaf, before, after uint64) {
	hash, rows := t.Leaf(l)
	t.Set(l, Sum{Hash: hash ^ before ^ after, Rows: uint32(rows + int(min(after, 1)) - int(min(before, 1)))})
}

// rows returns the sum of the counts of all leaves.
func (t *Tree) rows() (sum int64) {
	for _, n := range t.count {
		sum += int64(n)
	}
	return sum
}
