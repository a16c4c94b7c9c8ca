package cluster

import (
	"fmt"
	"testing"
	"testing/synctest"

	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/rows"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/test/memstore"
)

// wholeOp looks at all elements of a key, or at their number where they are left out.
type wholeOp struct {
	ref   object.KeyRef
	long  bool
	loads int // elements in the view
	count int
	clear object.Stamp
	at    object.HLC
}

func (o *wholeOp) Reads() object.ReadSet {
	return object.ReadSet{Keys: []object.KeyRef{o.ref}, Elements: []object.ElementRef{{Long: true}}}
}

func (*wholeOp) Needs() request.Needs     { return request.Needs{} }
func (*wholeOp) Outcome() request.Outcome { return request.Outcome{} }

func (o *wholeOp) Eval(_ *object.Input, v *object.View, _ *object.Mutation) {
	k := &v.Keys[0]
	o.long, o.loads = k.Long, len(k.Elements)
	s, at := k.Counted(object.SubHashField)
	o.count, o.clear, o.at = int(s.Count), s.Floor, at
}

// Elements that an operation leaves out are read as they were when it ran, piece by piece, while others write.
func TestElementsOfALongHash(t *testing.T) { synctest.Test(t, testElementsOfALongHash) }

func testElementsOfALongHash(t *testing.T) {
	n, err := newTestNode(Options{
		Store: memstore.WithLock(memstore.New()), ID: 1, Inc: 2, SlotsPerPartition: benchSlots(), RaiseCeiling: func(object.HLC) error { return nil },
	})
	if err != nil {
		t.Fatal(err)
	}
	saveAuditRecords(n)
	defer n.Close()
	b := &bench{t: t, node: n}
	for _, size := range []int{rows.LongElements, rows.LongElements + 1, 2000} {
		name := fmt.Sprint("hash", size)
		b.hash(name, size, 0)
		for _, able := range []bool{false, true} {
			o := &wholeOp{ref: object.KeyRef{Name: []byte(name)}}
			c := &Call{Request: request.Request{Op: o, Slot: slotOf(name), ReadsLong: able}}
			b.run(c)
			if long := able && size > rows.LongElements; o.long != long || o.count != size || (o.loads == 0) != long {
				t.Fatalf("%d elements, able %v: long %v, %d counted, %d loaded", size, able, o.long, o.count, o.loads)
			}
			if !o.long {
				if c.Snapshot != nil {
					t.Errorf("%d elements, able %v: a snapshot for nothing", size, able)
				}
				continue
			}
			all, seen, more := c.Elements(o.ref, object.SubHashField, o.clear, o.at), map[string]bool{}, true
			for more {
				piece := 0
				if more, err = all.Next(func(field []byte, e *object.ElementRow) bool {
					if seen[string(field)] || string(e.Value) != "v" {
						t.Errorf("%s = %s once more", field, e.Value)
					}
					seen[string(field)] = true
					piece++
					return piece < 300
				}); err != nil {
					t.Fatal(err)
				}
				b.del(name)
				b.hash(name, 10, 0)
			}
			if len(seen) != size {
				t.Errorf("%d of %d elements", len(seen), size)
			}
			c.Reset()
			if c.Snapshot != nil {
				t.Error("the snapshot outlives its call")
			}
		}
	}
}
