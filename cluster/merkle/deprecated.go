package merkle

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"math/bits"

	"github.com/dchest/siphash"

	"github.com/rondokv/rondo/cluster/codec"
)

// A Walk finds the leaves in which two Trees differ. It sends a Question for each level, and the other side returns a Reply. Numbers are
// big-endian, and counts of rows are uvarints. A reply without hashes says that the roots are equal.
//
//	question | version 1 | 'q' | seq u32 | log2 slots u8 | log2 leaves u8 | level 0 | root u64                |
//	         |           |     |         |               |                | level   | count u8 | node u16 ... |
//	reply    | version 1 | 'r' | seq u32 | log2 slots u8 | log2 leaves u8 | level   | count u16 | hash u64 ... | rows of leaves ... |

// KeyHashBits is the width of a key's key hash within its slot: the keyed hash by which rows of a slot are sorted.
const KeyHashBits = 38

// Bounds of a Shape.
const (
	MinLeaves     = 32
	MaxLeaves     = 1 << 16
	MaxSlots      = 1 << 14
	DefaultLeaves = 1024
)

// ErrShape reports a shape that cannot be, or trees of two shapes.
var ErrShape = errors.New("merkle: bad shape")

// Shape says how a partition is cut into leaves: by slot, then by leading bits of the key hash. Replicas of a
// partition use the same. The zero Shape is of no tree.
//
// Deprecated: Rondo stores no trees. Repair computes them from its journal.
type Shape struct {
	slotBits uint8 // slots of the partition, log2
	leafBits uint8 // leaves of the tree, log2
}

// NewShape returns the shape of a partition of that many slots cut into that many leaves: powers of two, slots up to
// MaxSlots, leaves from MinLeaves to MaxLeaves and no fewer than slots. ErrShape otherwise.
//
// Deprecated: Rondo stores no trees. Repair computes them from its journal.
func NewShape(slots, leaves int) (Shape, error) {
	if slots < 1 || slots > MaxSlots || slots&(slots-1) != 0 ||
		leaves < MinLeaves || leaves > MaxLeaves || leaves&(leaves-1) != 0 || leaves < slots {
		return Shape{}, fmt.Errorf("%w: %d slots in %d leaves", ErrShape, slots, leaves)
	}
	return Shape{slotBits: uint8(bits.TrailingZeros(uint(slots))), leafBits: uint8(bits.TrailingZeros(uint(leaves)))}, nil
}

// Slots returns how many slots the partition has.
func (s Shape) Slots() int { return 1 << s.slotBits }

// Leaves returns how many leaves the tree has.
func (s Shape) Leaves() int { return 1 << s.leafBits }

func (s Shape) valid() bool {
	again, err := NewShape(1<<(s.slotBits&31), 1<<(s.leafBits&31))
	return err == nil && again == s
}

// Leaf numbers a leaf of a tree, in the order of the slots and key hashes that they cover.
type Leaf uint32

// Leaf returns the leaf of the rows at that key hash of that slot. The slot may be counted from the partition's first or
// from 0, for a partition begins at a multiple of its size. The database rows of a partition, which have no key hash, are in
// leaf 0, as if at key hash 0 of the first slot.
func (s Shape) Leaf(slot uint16, keyHash uint64) Leaf {
	perSlot := s.leafBits - s.slotBits
	l := uint64(slot)<<perSlot | keyHash>>(KeyHashBits-perSlot)&(1<<perSlot-1)
	return Leaf(l & (1<<s.leafBits - 1))
}

// Range returns what the leaf covers.
func (s Shape) Range(l Leaf) Range {
	perSlot := s.leafBits - s.slotBits
	l &= 1<<s.leafBits - 1
	return Range{
		Slot:    uint16(l >> perSlot),
		KeyHash: Prefix{Bits: perSlot, Value: uint64(l & (1<<perSlot - 1))},
	}
}

// Prefix says how the leading bits of a number are: Bits of them, and as a number Value.
type Prefix struct {
	Bits  uint8
	Value uint64
}

// Range is the rows of one slot whose key hash begins with KeyHash: one contiguous run of the engine's keys in each database.
type Range struct {
	Slot    uint16 // from the partition's first
	KeyHash Prefix
}

// KeyHashes returns the first and the last key hash of the range: what to scan.
func (r Range) KeyHashes() (first, last uint64) {
	free := KeyHashBits - r.KeyHash.Bits
	first = r.KeyHash.Value << free
	return first, first | (1<<free - 1)
}

// Databases reports whether database rows can be in the range, as rows at key hash 0. They sort before their database's key hashes:
// begin the scan there.
func (r Range) Databases() bool { return r.Slot == 0 && r.KeyHash.Value == 0 }

// String gives slots and leaves: "16/1024".
func (s Shape) String() string { return fmt.Sprintf("%d/%d", s.Slots(), s.Leaves()) }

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
//
// Deprecated: Rondo stores no trees. Repair computes them from its journal.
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

// MaxNodes is how many nodes one Question names at most.
const MaxNodes = 16

// Errors of an exchange.
var (
	// ErrUnasked reports an answer to no question that is open: a late one or a duplicate. Nothing has changed.
	ErrUnasked = errors.New("merkle: answer to no question")
	// ErrMessage reports a question or an answer that no Walk or Answer makes. Nothing has changed.
	ErrMessage = errors.New("merkle: malformed message")
)

// Question asks another replica for the children of nodes of its tree. It can be asked again at will.
//
// Deprecated: Rondo stores no trees. Repair computes them from its journal.
type Question struct {
	Seq   uint32 // comes back in the answer
	Shape Shape
	Level uint8
	Root  uint64   // at level 0: the asker's, so that the answer can be that it is the same
	Nodes []uint16 // at other levels: ascending, from 1 to MaxNodes
}

// Reply answers a Question.
//
// Deprecated: Rondo stores no trees. Repair computes them from its journal.
type Reply struct {
	Seq    uint32
	Shape  Shape
	Level  uint8    // the question's
	Same   bool     // at level 0: the roots are equal; there is nothing else then
	Hashes []uint64 // of the children, node by node
	Rows   []uint32 // of each where the children are leaves
}

// Answer answers from a tree. It keeps nothing of the question: whoever answers has no state. ErrShape if the asker's tree
// is cut in another way, ErrMessage for what is no question.
func (t *Tree) Answer(q *Question) (Reply, error) {
	if q.Shape != t.shape {
		return Reply{}, fmt.Errorf("%w: asked about %s, have %s", ErrShape, q.Shape, t.shape)
	}
	if !q.valid() {
		return Reply{}, fmt.Errorf("%w: question", ErrMessage)
	}
	r := Reply{Seq: q.Seq, Shape: q.Shape, Level: q.Level}
	level, nodes := int(q.Level), q.Nodes
	if level == 0 {
		nodes = []uint16{0}
		if r.Same = t.Root() == q.Root; r.Same {
			return r, nil
		}
	}
	fan, leaves := t.shape.fan(level), level == t.shape.depth()-1
	r.Hashes = make([]uint64, 0, len(nodes)*fan)
	if leaves {
		r.Rows = make([]uint32, 0, len(nodes)*fan)
	}
	for _, n := range nodes {
		first := int(n) * fan
		for c := first; c < first+fan; c++ {
			r.Hashes = append(r.Hashes, t.hash(level+1, c))
			if leaves {
				_, rows := t.Leaf(Leaf(c))
				r.Rows = append(r.Rows, uint32(rows))
			}
		}
	}
	return r, nil
}

// hash returns the hash of a node.
func (t *Tree) hash(level, n int) uint64 {
	if t.nodes == nil {
		return 0
	}
	t.settle()
	return t.nodes[level][n]
}

func (q *Question) valid() bool {
	if !q.Shape.valid() || int(q.Level) >= q.Shape.depth() {
		return false
	}
	if q.Level == 0 {
		return len(q.Nodes) == 0
	}
	if q.Root != 0 || len(q.Nodes) == 0 || len(q.Nodes) > MaxNodes {
		return false
	}
	for i, n := range q.Nodes {
		if i > 0 && n <= q.Nodes[i-1] {
			return false
		}
	}
	return int(q.Nodes[len(q.Nodes)-1]) < q.Shape.width(int(q.Level))
}

// Difference is a leaf that is not the same in two trees.
type Difference struct {
	Leaf         Leaf
	Mine, Theirs Sum
}

// Sum is what a tree or a scan says of some rows: the XOR of their hashes and how many they are.
type Sum struct {
	Hash uint64
	Rows uint32
}

// Walk compares a tree with another replica's by questions and answers, level by level. It is the asker's state; the zero
// Walk has ended. A Walk holds at most a word for every inner node above the leaves and what it has found and not given.
//
// Deprecated: Rondo stores no trees. Repair computes them from its journal.
type Walk struct {
	shape   Shape
	level   int
	seq     uint32
	root    bool     // the question of the root is open or to be asked
	pending []uint16 // nodes of level whose children are to be asked for, ascending
	next    []uint16 // nodes of level+1 found to differ
	open    int      // how many of pending the question that is out is about
	found   []Difference
}

// Begin returns a walk of the whole tree. Seq numbers its first question: let it differ from walk to walk, so that no late
// answer to an earlier walk fits.
//
// Deprecated: Rondo stores no trees. Repair computes them from its journal.
func Begin(s Shape, seq uint32) Walk { return Walk{shape: s, seq: seq, root: true} }

// Next returns the question to ask, the same until it is answered; false if the walk has ended. Its nodes are the walk's
// until the next Step.
func (w *Walk) Next(t *Tree) (Question, bool) {
	q := Question{Seq: w.seq, Shape: w.shape, Level: uint8(w.level)}
	switch {
	case w.root:
		q.Root = t.Root()
	case len(w.pending) > 0:
		w.open = min(len(w.pending), MaxNodes)
		q.Nodes = w.pending[:w.open]
	default:
		return Question{}, false
	}
	return q, true
}

// Ended reports whether all has been compared.
func (w *Walk) Ended() bool { return !w.root && len(w.pending) == 0 }

// Step takes an answer to the question that Next gave. ErrShape if one of the trees is cut in another way, ErrUnasked and
// ErrMessage; after an error the walk is as before.
func (w *Walk) Step(t *Tree, r *Reply) error {
	if err := w.fits(t, r); err != nil {
		return err
	}
	w.seq++
	asked := w.pending[:w.open]
	if w.root {
		w.root, asked = false, []uint16{0}
	}
	if !r.Same {
		w.compare(t, r, asked)
	}
	w.pending = w.pending[w.open:]
	w.open = 0
	if len(w.pending) == 0 {
		w.level++
		w.pending, w.next = w.next, nil
	}
	return nil
}

func (w *Walk) fits(t *Tree, r *Reply) error {
	if t.shape != w.shape || r.Shape != w.shape {
		return fmt.Errorf("%w: walk %s, mine %s, theirs %s", ErrShape, w.shape, t.shape, r.Shape)
	}
	if r.Seq != w.seq || !w.root && w.open == 0 {
		return ErrUnasked
	}
	nodes := w.open
	if w.root {
		nodes = 1
	}
	want, rows := nodes*w.shape.fan(w.level), 0
	if w.level == w.shape.depth()-1 {
		rows = want
	}
	if r.Same {
		want, rows = 0, 0
	}
	if int(r.Level) != w.level || r.Same && !w.root || len(r.Hashes) != want || len(r.Rows) != rows {
		return fmt.Errorf("%w: answer", ErrMessage)
	}
	return nil
}

func (w *Walk) compare(t *Tree, r *Reply, asked []uint16) {
	fan := w.shape.fan(w.level)
	for i, theirs := range r.Hashes {
		child := int(asked[i/fan])*fan + i%fan
		mine := t.hash(w.level+1, child)
		if mine == theirs {
			continue
		}
		if w.level < w.shape.depth()-1 {
			w.next = append(w.next, uint16(child))
			continue
		}
		_, rows := t.Leaf(Leaf(child))
		w.found = append(w.found, Difference{Leaf: Leaf(child), Mine: Sum{mine, uint32(rows)}, Theirs: Sum{theirs, r.Rows[i]}})
	}
}

// Take returns what has been found since the last Take, ascending, and lets it go.
func (w *Walk) Take() []Difference {
	found := w.found
	w.found = nil
	return found
}

const (
	messageVersion = 1

	kindQuestion = 'q'
	kindReply    = 'r'

	// MaxMessage bounds the encoded length of every message, in bytes.
	MaxMessage = 2 + 2 + 4 + 1 + 1 + 2 + MaxNodes*FanOut*(8+binary.MaxVarintLen32)
)

// ErrVersion reports bytes that a newer version of Rondo wrote.
var ErrVersion = errors.New("merkle: newer format")

func appendHead(dst []byte, kind byte, seq uint32) []byte {
	return binary.BigEndian.AppendUint32(append(dst, messageVersion, kind), seq)
}

func appendShape(dst []byte, s Shape) []byte { return append(dst, s.slotBits, s.leafBits) }

// AppendQuestion appends the bytes of a question that Walk.Next made.
func AppendQuestion(dst []byte, q *Question) []byte {
	dst = append(appendShape(appendHead(dst, kindQuestion, q.Seq), q.Shape), q.Level)
	if q.Level == 0 {
		return binary.BigEndian.AppendUint64(dst, q.Root)
	}
	dst = append(dst, byte(len(q.Nodes)))
	for _, n := range q.Nodes {
		dst = binary.BigEndian.AppendUint16(dst, n)
	}
	return dst
}

// DecodeQuestion takes apart what AppendQuestion makes, and nothing else: ErrMessage, ErrVersion.
func DecodeQuestion(b []byte) (Question, error) {
	r := reader{codec.NewReader(b, ErrMessage)}
	q := Question{Seq: r.head(kindQuestion), Shape: r.shape(), Level: r.Uint8()}
	if q.Level == 0 {
		q.Root = r.Uint64()
	} else {
		n := int(r.Uint8())
		r.Require(n <= MaxNodes && r.Len() == 2*n)
		for range r.Len() / 2 {
			q.Nodes = append(q.Nodes, r.Uint16())
		}
	}
	r.Require(q.valid())
	return q, r.end("question")
}

// AppendReply appends the bytes of an answer that Tree.Answer made.
func AppendReply(dst []byte, a *Reply) []byte {
	dst = append(appendShape(appendHead(dst, kindReply, a.Seq), a.Shape), a.Level)
	dst = binary.BigEndian.AppendUint16(dst, uint16(len(a.Hashes)))
	for _, h := range a.Hashes {
		dst = binary.BigEndian.AppendUint64(dst, h)
	}
	for _, n := range a.Rows {
		dst = binary.AppendUvarint(dst, uint64(n))
	}
	return dst
}

// DecodeReply takes apart what AppendReply makes, and nothing else: ErrMessage, ErrVersion.
func DecodeReply(b []byte) (Reply, error) {
	r := reader{codec.NewReader(b, ErrMessage)}
	a := Reply{Seq: r.head(kindReply), Shape: r.shape(), Level: r.Uint8()}
	n := int(r.Uint16())
	a.Same = n == 0
	r.Require(a.fits(n) && r.Len() >= 8*n)
	if r.Err() != nil {
		return Reply{}, r.end("answer")
	}
	for range n {
		a.Hashes = append(a.Hashes, r.Uint64())
	}
	if !a.Same && int(a.Level) == a.Shape.depth()-1 {
		for range n {
			a.Rows = append(a.Rows, uint32(r.Uvarint(math.MaxUint32)))
		}
	}
	return a, r.end("answer")
}

// fits reports whether some question is answered by n hashes.
func (a *Reply) fits(n int) bool {
	if !a.Shape.valid() || int(a.Level) >= a.Shape.depth() {
		return false
	}
	fan := a.Shape.fan(int(a.Level))
	if a.Level == 0 {
		return n == 0 || n == fan
	}
	return n > 0 && n%fan == 0 && n/fan <= MaxNodes
}

// reader reads the fields of a message.
type reader struct{ codec.Reader }

func (r *reader) shape() Shape { return Shape{slotBits: r.Uint8(), leafBits: r.Uint8()} }

func (r *reader) head(kind byte) (seq uint32) {
	if v := r.Uint8(); v > messageVersion {
		r.Fail(ErrVersion)
	} else if v != messageVersion {
		r.Fail(ErrMessage)
	}
	r.Require(r.Uint8() == kind)
	return r.Uint32()
}

// end returns the first fault; bytes left over are one.
func (r *reader) end(what string) error {
	if err := r.End(); err != nil {
		return fmt.Errorf("%w: %s", err, what)
	}
	return nil
}
