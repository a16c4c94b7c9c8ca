package command

import (
	"strings"
	"testing"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
)

// The loads succeed, but never bring the range that the operation lacks.
func TestSeekingThatGoesInACircleIsEnded(t *testing.T) {
	op := NewSeeking([]byte("k"), 0, func(r KeyRows) resp.Value {
		r.All(object.Span{Lo: []byte{1}, Hi: []byte{2}})
		return resp.Int(1)
	})
	loads := 0
	in := object.Input{Load: func(*object.ReadSet) error {
		if loads++; loads > 1000 {
			t.Fatal("the operation goes on")
		}
		return nil
	}}
	var m object.Mutation
	reply := op.Eval(&in, &object.View{Keys: []object.KeyState{{Row: object.KeyRow{HasElements: true}}}}, &m)
	if !strings.Contains(reply.Str, "keeps asking") || m.WantsMore() {
		t.Errorf("the reply is %+v after %d loads", reply, loads)
	}
}
