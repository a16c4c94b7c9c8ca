package dynamo

import (
	"bytes"

	"github.com/rondokv/rondo/cluster/merkle"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
)

// wholeSlot: where no more rows than this differ, a slot's rows are gone through from end to end.
const wholeSlot = stepRows

// treeFinder compares one hash tree of all rows of the partition, which is the only comparison that members below wire.FeatureLevel3 know.
type treeFinder struct {
	scan   treeScan
	walk   merkle.Walk
	leaves []merkle.Difference
}

// treeScan makes the tree for one comparison. Rows that change meanwhile are in it as they were or as they are.
type treeScan struct {
	tree *merkle.Tree
	next []byte
	done bool
}

// step adds the next rows to the tree. After an error the tree is of no use.
func (s *treeScan) step(en *env) (err error) {
	shape := en.place.shape()
	lo, hi := en.place.bounds()
	if s.tree == nil {
		s.tree, s.next = shape.New(), lo
	}
	scan := newRowHashes(en)
	s.next, err = scan.each(object.Span{Lo: s.next, Hi: hi}, &budget{rows: stepRows, bytes: stepBytes}, func(_ []byte, k *object.RowKey, hash uint64) {
		leaf := shape.Leaf(uint16(k.Slot-en.place.firstSlot), k.KeyHash)
		sum, rows := s.tree.Leaf(leaf)
		s.tree.Set(leaf, merkle.Sum{Hash: sum ^ hash, Rows: uint32(rows) + 1})
	})
	s.done = bytes.Equal(s.next, hi)
	return err
}

func (f *treeFinder) walked() bool { return f.scan.done && f.walk.Ended() }

func (f *treeFinder) ended() bool { return f.walked() && len(f.leaves) == 0 }

func (f *treeFinder) ready(x *exchange) bool {
	if f.walked() {
		return len(f.leaves) > 0 && len(x.pieces) == 0
	}
	return len(x.asks) == 0
}

func (f *treeFinder) find(tr *transfers, now Time, t *transfer) error {
	switch {
	case !f.scan.done:
		if err := f.scan.step(tr.env); err != nil || !f.scan.done {
			return err
		}
		f.walk = merkle.Begin(tr.place.shape(), uint32(tr.host.Random()))
	case !f.walk.Ended():
		t.begun = true
		if q, ok := f.walk.Next(f.scan.tree); ok {
			tr.askPeer(now, t.x, &ask{about: askTree}, func(h wire.Header) wire.Message {
				return &wire.Compare{Header: h, Body: merkle.AppendQuestion(nil, &q)}
			})
		}
	default:
		for len(t.x.pieces) < maxAsks && len(f.leaves) > 0 {
			f.cut(tr, t)
		}
	}
	return nil
}

func (f *treeFinder) compared(_ *transfers, _ Time, t *transfer, _ *ask, body []byte) error {
	r, err := merkle.DecodeReply(body)
	if err == nil {
		err = f.walk.Step(f.scan.tree, &r)
	}
	if err != nil {
		return err
	}
	for _, d := range f.walk.Take() {
		if t.does.wants(&d) {
			f.leaves = append(f.leaves, d)
		}
	}
	return nil
}

// cut makes pieces of the leaves of the next slot, or slots, that differ.
func (f *treeFinder) cut(tr *transfers, t *transfer) {
	x, shape := t.x, tr.place.shape()
	first := uint16(tr.place.firstSlot)
	slot := shape.Range(f.leaves[0].Leaf).Slot
	n, rows := 0, 0
	for n < len(f.leaves) && shape.Range(f.leaves[n].Leaf).Slot == slot {
		rows += int(max(f.leaves[n].Mine.Rows, f.leaves[n].Theirs.Rows))
		n++
	}
	perSlot := shape.Leaves() / shape.Slots()
	r := shape.Range(f.leaves[0].Leaf)
	few := t.role == TransferRepair && !r.Databases() // replicas differ in single rows, new owners in all
	if n*2 >= perSlot || !few && rows+f.rowsIn(shape, slot) <= wholeSlot {
		f.leaves = f.leaves[n:]
		next := piece{from: object.AppendSlotKey(nil, first+slot), to: object.AppendSlotKey(nil, first+slot+1), rows: rows}
		if i := len(x.pieces) - 1; i >= 0 && bytes.Equal(x.pieces[i].to, next.from) && x.pieces[i].rows+rows <= stepRows {
			x.pieces[i].to, x.pieces[i].rows = next.to, x.pieces[i].rows+rows
			return
		}
		x.pieces = append(x.pieces, next)
		return
	}
	f.leaves = f.leaves[1:]
	lo, hi := r.KeyHashes()
	if few {
		at := object.Slot(first + slot)
		x.pieces = append(x.pieces, piece{from: object.AppendScanKey(nil, at, 0, lo), to: object.AppendScanKey(nil, at, object.DBCount-1, hi+1), leaf: true})
		return
	}
	for db := range uint8(object.DBCount) {
		from := object.AppendScanKey(nil, object.Slot(first+slot), db, lo)
		if r.Databases() {
			from = object.AppendDatabaseKey(nil, object.Slot(first+slot), db)
		}
		x.pieces = append(x.pieces, piece{from: from, to: object.AppendScanKey(nil, object.Slot(first+slot), db, hi+1)})
	}
}

// rowsIn returns how many rows this node had in a slot when it was scanned.
func (f *treeFinder) rowsIn(shape merkle.Shape, slot uint16) (n int) {
	perSlot := shape.Leaves() / shape.Slots()
	for l := range perSlot {
		_, rows := f.scan.tree.Leaf(merkle.Leaf(int(slot)*perSlot + l))
		n += rows
	}
	return n
}
