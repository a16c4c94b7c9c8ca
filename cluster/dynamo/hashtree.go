package dynamo

import (
	"bytes"
	"errors"
	"fmt"
	"math/bits"
	"slices"

	"github.com/rondokv/rondo/cluster/merkle"
	"github.com/rondokv/rondo/cluster/rows"
	"github.com/rondokv/rondo/engine/object"
)

// The bounds of one step of a transfer.
const (
	stepRows  = 512
	stepBytes = 256 << 10
)

// A hash tree of the partition is kept between comparisons. Each write marks the leaf of its row as stale, and a comparison begins with a scan of
// the stale leaves. So a write pays for one bit, a comparison of replicas that did not change for nothing, and the tree cannot drift from the rows.

// hashTree is the partition's tree.
type hashTree struct {
	*env
	tree   *merkle.Tree
	stale  leafSet
	mortal leafSet      // leaves in which a purge may find work
	dbs    object.DBSet // databases that may have rows

	// job has leaves that are no longer marked as stale, and whose sums are not in the tree yet. So each scan completes it first, whichever
	// scan has begun it.
	job    leafJob
	failed int // jobs so far. After a failure, every scan under way begins again
}

// leafSet is a set of leaves, a bit each.
type leafSet []uint64

func (s leafSet) add(l merkle.Leaf)      { s[l>>6] |= 1 << (l & 63) }
func (s leafSet) remove(l merkle.Leaf)   { s[l>>6] &^= 1 << (l & 63) }
func (s leafSet) has(l merkle.Leaf) bool { return s[l>>6]>>(l&63)&1 != 0 }

func (s leafSet) addAll(t leafSet) {
	for i := range s {
		s[i] |= t[i]
	}
}

// next returns the first leaf of the set from one on; false for none.
func (s leafSet) next(from merkle.Leaf) (merkle.Leaf, bool) {
	for i := int(from >> 6); i < len(s); i++ {
		word := s[i]
		if i == int(from>>6) {
			word &= ^uint64(0) << (from & 63)
		}
		if word != 0 {
			return merkle.Leaf(i<<6 + bits.TrailingZeros64(word)), true
		}
	}
	return 0, false
}

// hashes returns the partition's tree. A new one is stale all over.
func (en *env) hashes() *hashTree {
	if en.out.tree == nil {
		shape := en.place.shape()
		words := (shape.Leaves() + 63) / 64
		en.out.tree = &hashTree{env: en, tree: shape.New(), stale: make(leafSet, words), mortal: make(leafSet, words)}
		en.out.tree.touchAll()
	}
	return en.out.tree
}

// touchAll marks all leaves. Their sums stay until they are scanned: a comparison may be under way. h may be nil.
func (h *hashTree) touchAll() {
	if h != nil {
		for i := range h.stale {
			h.stale[i] = ^uint64(0)
		}
	}
}

// touchMortal marks the leaves that a purge may change. h may be nil.
func (h *hashTree) touchMortal() {
	if h != nil {
		h.stale.addAll(h.mortal)
	}
}

// touch marks the leaf of a row that is about to change. h may be nil.
func (h *hashTree) touch(key []byte) {
	if h == nil || key[0] != object.SpaceData {
		return
	}
	if len(key) < object.ScanKeyLen { // a database's row: what it clears may be anywhere
		h.touchAll()
		return
	}
	slot, db, keyHash := object.ParseScanKey(key)
	h.dbs |= object.DBSetOf(db)
	h.stale.add(h.place.shape().Leaf(uint16(slot-h.place.firstSlot), keyHash))
}

// treeScan brings the partition's tree up to the rows as they are when it begins, a bounded piece at a time. Rows that change meanwhile are in
// it as they were or as they are.
type treeScan struct {
	begun  bool
	todo   leafSet
	failed int // hashTree.failed when todo was made
	done   bool
}

// leafJob is a scan of the rows of some neighbouring leaves.
type leafJob struct {
	first  merkle.Leaf
	sums   []merkle.Sum
	mortal []bool
	ranges [][2][]byte // of engine keys, still to be scanned
}

// scanSome goes on with the tree.
func (h *hashTree) scanSome(s *treeScan) error {
	if !s.begun && h.opts.HasCache() {
		h.touchMortal() // time alone may have purged some of it
	}
	if !s.begun || s.failed != h.failed {
		s.begun, s.todo, s.failed = true, slices.Clone(h.stale), h.failed
	}
	budget, j := budget{rows: stepRows, bytes: stepBytes}, &h.job
	for budget.left() {
		if len(j.ranges) == 0 && !h.nextJob(s) {
			s.done = true
			return nil
		}
		if err := h.scanJob(j, &budget); err != nil {
			h.dropJob()
			return fmt.Errorf("scan rows: %w", err)
		}
		if len(j.ranges) > 0 {
			continue // the rest comes in the next step
		}
		for i, sum := range j.sums {
			l := j.first + merkle.Leaf(i)
			if h.tree.Set(l, sum); j.mortal[i] {
				h.mortal.add(l)
			} else {
				h.mortal.remove(l)
			}
		}
		*j = leafJob{}
	}
	return nil
}

// dropJob marks the leaves of a job that has failed as stale again. Its sums may have some rows of the failed step.
func (h *hashTree) dropJob() {
	for i := range h.job.sums {
		h.stale.add(h.job.first + merkle.Leaf(i))
	}
	h.job = leafJob{}
	h.failed++
}

// budget is how much a step may still read.
type budget struct{ rows, bytes int }

func (b *budget) left() bool { return b.rows > 0 && b.bytes > 0 }

// nextJob takes the next leaves that are to be scanned: one, or all of its slot and of those behind it if many are. What is written from now on is for
// the next scan.
func (h *hashTree) nextJob(s *treeScan) bool {
	shape := h.place.shape()
	l, ok := s.todo.next(0)
	for ; ok && !h.stale.has(l); l, ok = s.todo.next(l) { // another comparison has scanned it meanwhile
		s.todo.remove(l)
	}
	if !ok {
		return false
	}
	perSlot := merkle.Leaf(shape.Leaves() / shape.Slots())
	first, r := l-l%perSlot, shape.Range(l)
	many := func(slot merkle.Leaf) bool {
		count := 0
		for i := range perSlot {
			if s.todo.has(slot*perSlot + i) {
				count++
			}
		}
		return count*4 >= int(perSlot)
	}
	slot := h.place.firstSlot + object.Slot(r.Slot)
	j := &h.job
	j.first = l
	if many(merkle.Leaf(r.Slot)) || r.Databases() {
		end := merkle.Leaf(r.Slot) + 1
		for int(end) < shape.Slots() && many(end) {
			end++
		}
		n := end*perSlot - first
		j.first = first
		j.sums, j.mortal = make([]merkle.Sum, n), make([]bool, n)
		j.ranges = append(j.ranges, [2][]byte{object.AppendSlotKey(nil, uint16(slot)), object.AppendSlotKey(nil, uint16(h.place.firstSlot)+uint16(end))})
	} else {
		j.sums, j.mortal = make([]merkle.Sum, 1), make([]bool, 1)
		lo, hi := r.KeyHashes()
		for db := range h.dbs.All() {
			j.ranges = append(j.ranges, [2][]byte{object.AppendScanKey(nil, slot, db, lo), object.AppendScanKey(nil, slot, db, hi+1)})
		}
	}
	for i := range j.sums {
		h.stale.remove(j.first + merkle.Leaf(i))
		s.todo.remove(j.first + merkle.Leaf(i))
	}
	return true
}

// scanJob adds rows to the sums of a job.
func (h *hashTree) scanJob(j *leafJob, b *budget) error {
	shape := h.place.shape()
	hasher := merkle.NewHasher(merkle.Secret(h.opts.Secret))
	left := leftovers{env: h.env}
	var room []byte
	for len(j.ranges) > 0 && b.left() {
		at := &j.ranges[0]
		var next []byte
		var bad error
		err := rows.Scan(h.host, at[0], at[1], func(key, row []byte) bool {
			if !b.left() {
				next = bytes.Clone(key)
				return false
			}
			b.rows--
			b.bytes -= len(key) + len(row)
			k, err := object.ParseRowKey(key)
			if err == nil {
				room, err = left.appendCanonical(room[:0], key, &k, row)
			}
			if bad = err; bad != nil {
				return false
			}
			h.dbs |= object.DBSetOf(k.Ref.DB)
			i := shape.Leaf(uint16(k.Slot-h.place.firstSlot), k.KeyHash) - j.first
			j.mortal[i] = j.mortal[i] || left.mortal
			if len(room) > 0 {
				j.sums[i].Hash ^= hasher.RowHash(key, room)
				j.sums[i].Rows++
			}
			return true
		})
		if err = errors.Join(err, bad); err != nil {
			return err
		}
		if next != nil {
			at[0] = next
			return nil
		}
		j.ranges = j.ranges[1:]
	}
	return nil
}

// leftovers tells of stored rows, in the order of their keys, what of them other replicas need: nothing of what a clear covers, for they have
// the clear, nor of what a round has purged.
type leftovers struct {
	env   *env
	key   []byte       // the last key row that was passed
	clear object.Stamp // of its elements

	mortal bool // a purge may remove or change the row that was passed last
}

// appendCanonical appends what is hashed of a row; nothing when nothing of it is left.
func (l *leftovers) appendCanonical(dst, key []byte, k *object.RowKey, row []byte) ([]byte, error) {
	database, forgotten := l.env.tombstones[k.Ref.DB], l.env.purgedOf(k.Ref.Name)
	switch {
	case k.Database:
		var d object.DatabaseRow
		if err := d.DecodeRow(row); err != nil {
			return dst, err
		}
		l.mortal = false
		return d.AppendCanonical(dst), nil
	case len(k.Sub) > 0:
		if err := l.pass(key[:len(key)-len(k.Sub)], database); err != nil {
			return dst, err
		}
		var e object.ElementRow
		if err := e.DecodeRow(row); err != nil {
			return dst, err
		}
		left := e.Left(l.clear, forgotten)
		l.mortal = e.Tombstone || !l.clear.Before(e.Stamp)
		return left.AppendCanonical(dst), nil
	}
	var r object.KeyRow
	if err := r.DecodeRow(row); err != nil {
		return dst, err
	}
	l.key, l.clear = append(l.key[:0], key...), object.MaxOf(database, r.Tombstone)
	left := r.Left(database, forgotten)
	l.mortal = mayPurge(&r, database, left.Expiry.At != 0)
	return left.AppendCanonical(dst), nil
}

// pass reads the key row of an element, if it was not the last one.
func (l *leftovers) pass(key []byte, database object.Stamp) error {
	if bytes.Equal(key, l.key) {
		return nil
	}
	row, err := l.env.host.Get(nil, key)
	var r object.KeyRow
	if err == nil && row != nil {
		err = r.DecodeRow(row)
	}
	l.key, l.clear = append(l.key[:0], key...), object.MaxOf(database, r.Tombstone)
	return err
}

// none reports whether nothing of a row is left.
func (l *leftovers) none(key []byte, k *object.RowKey, row []byte) (bool, error) {
	var room [256]byte
	b, err := l.appendCanonical(room[:0], key, k, row)
	return err == nil && len(b) == 0, err
}
