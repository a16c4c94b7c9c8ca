package cluster

import (
	"fmt"
	"runtime"
	"testing"
	"testing/synctest"

	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/engine/object"
)

// setFieldsOp writes fields of the hash k.
type setFieldsOp []object.ElementRef

func (o setFieldsOp) Reads() object.ReadSet {
	return object.ReadSet{Keys: []object.KeyRef{{Name: []byte("k")}}, Elements: o}
}

func (o setFieldsOp) Eval(_ *object.Input, _ *object.View, m *object.Mutation) {
	m.Changes = make([]object.Change, 0, len(o))
	for _, e := range o {
		m.SetElement(0, e.Sub, nil)
	}
}

// A large write fills the heap, so each copy of its rows causes garbage collections.
func TestGarbageOfLargeTransaction(t *testing.T) { synctest.Test(t, testGarbageOfLargeTransaction) }

func testGarbageOfLargeTransaction(t *testing.T) {
	const fields, mostBytesPerField = 20_000, 8500
	c, op := newTestCluster(t, 3, 3), make(setFieldsOp, fields)
	for i := range op {
		op[i].Sub = object.Field(fmt.Appendf(nil, "%06d", i))
	}
	n, all := c.nodes[c.nodes[0].view.Primary(slotOf("k"))-1], Level{Level: quorum.All}
	call := &Call{Request: dynamo.Request{Op: op, Slot: slotOf("k"), Write: true, Atomic: true, ReadLevel: all, WriteLevel: all}}
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	n.Start(call)
	n.Finish([]*Call{call})
	runtime.ReadMemStats(&after)
	if got := (after.TotalAlloc - before.TotalAlloc) / fields; call.Err != nil || got > mostBytesPerField {
		t.Errorf("three nodes have allocated %d bytes for each field, want at most %d; error: %v", got, mostBytesPerField, call.Err)
	}
}
