package executor

import (
	"testing"

	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/resp"
)

// panickingOp panics when it is evaluated.
type panickingOp struct{}

func (panickingOp) Reads() object.ReadSet { return object.ReadSet{} }

func (panickingOp) Eval(*object.Input, *object.View, *object.Mutation) resp.Value { panic("here") }

func TestPanicOfAPassedOperation(t *testing.T) {
	var told any
	o := &forwardedOp{op: panickingOp{}, receiver: &Receiver{OnPanic: func(cause any, _ []byte) { told = cause }}}
	var m object.Mutation
	m.Set(0, []byte("x"), 0)
	o.Eval(new(object.Input), new(object.View), &m)
	if len(m.Changes) > 0 || told != "here" {
		t.Errorf("%d changes stand, told %v", len(m.Changes), told)
	}
	if v, err := resp.ParseCompact(o.AppendReply(nil)); err != nil || v.Str != string(ErrInternal) {
		t.Errorf("%+v, %v", v, err)
	}
}
