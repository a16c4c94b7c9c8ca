package merkle

import (
	"encoding/binary"
	"math/bits"

	"github.com/dchest/siphash"
)

// FanOut is how many children an inner node has. The root alone may have fewer.
const FanOut = 1 << fanBits

const fanBits = 5

// Tree is the hash tree of one partition on one node. It is not safe for concurrent use, not even by those who only read:
// inner nodes are computed when they are asked for. An empty tree takes no memory but its own few words.
//
//	level 0       root                        0 where there is no row, else a hash of its children
//	level 1       FanOut inner nodes, or fewer
//	...
//	level Depth   leaves                      each the XOR of the hashes of its rows
type Tree struct {
	shape Shape
	nodes [][]uint64 // by level; nil until the first change
	count []int32    // of rows, by leaf
	dirty [][]uint64 // by inner level: a bit for each node to compute again
}

// New returns an empty tree. REQUIRES: a shape of NewShape's.
func (s Shape) New() *Tree { return &Tree{shape: s} }

// depth returns how many levels of nodes are above the leaves.
func (s Shape) depth() int { return (int(s.leafBits) + fanBits - 1) / fanBits }

// width returns how many nodes a level has.
func (s Shape) width(level int) int {
	return 1 << max(int(s.leafBits)-fanBits*(s.depth()-level), 0)
}

// fan returns how many children a node of an inner level has.
func (s Shape) fan(level int) int { return s.width(level+1) / s.width(level) }

func (t *Tree) grow() {
	depth := t.shape.depth()
	t.nodes = make([][]uint64, depth+1)
	t.dirty = make([][]uint64, depth)
	for i := range t.nodes {
		t.nodes[i] = make([]uint64, t.shape.width(i))
	}
	for i := range t.dirty {
		t.dirty[i] = make([]uint64, (t.shape.width(i)+63)/64)
	}
	t.count = make([]int32, t.shape.Leaves())
}

// Set puts the sum of a leaf's rows, as a scan has found them, in the place of what it was. REQUIRES: a leaf of the tree's shape.
func (t *Tree) Set(l Leaf, s Sum) {
	if was, rows := t.Leaf(l); was == s.Hash && rows == int(s.Rows) {
		return
	}
	if t.nodes == nil {
		t.grow()
	}
	t.nodes[len(t.nodes)-1][l] = s.Hash
	t.count[l] = int32(s.Rows)
	t.mark(len(t.dirty)-1, int(l)/t.shape.fan(len(t.dirty)-1))
}

// mark records that node n of an inner level must be computed again.
func (t *Tree) mark(level, n int) { t.dirty[level][n>>6] |= 1 << (n & 63) }

// Leaf returns the XOR of a leaf's hashes and how many rows they are of. REQUIRES: a leaf of the tree's shape.
func (t *Tree) Leaf(l Leaf) (hash uint64, rows int) {
	if t.nodes == nil {
		return 0, 0
	}
	return t.nodes[len(t.nodes)-1][l], int(t.count[l])
}

// Root returns the hash of the whole tree: equal for trees of equal rows, 0 for none.
func (t *Tree) Root() uint64 { return t.hash(0, 0) }

// settle computes again the inner nodes above changed leaves.
func (t *Tree) settle() {
	for level := len(t.dirty) - 1; level >= 0; level-- {
		fan := t.shape.fan(level)
		for w, set := range t.dirty[level] {
			for ; set != 0; set &= set - 1 {
				n := w<<6 | bits.TrailingZeros64(set)
				t.nodes[level][n] = combine(t.nodes[level+1][n*fan : (n+1)*fan])
				if level > 0 {
					t.mark(level-1, n/t.shape.fan(level-1))
				}
			}
			t.dirty[level][w] = 0
		}
	}
}

// combine hashes the children of a node. What it hashes is keyed and secret already: its own key is a constant.
func combine(children []uint64) uint64 {
	var room [FanOut * 8]byte
	var any uint64
	for i, c := range children {
		binary.LittleEndian.PutUint64(room[i*8:], c)
		any |= c
	}
	if any == 0 {
		return 0
	}
	return max(siphash.Hash(combineK0, combineK1, room[:len(children)*8]), 1)
}

const combineK0, combineK1 = 0x726f6e646f206d65, 0x726b6c65206e6f64
