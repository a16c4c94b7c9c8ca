package cluster

import (
	"errors"
	"testing"
	"testing/synctest"

	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/datatype/object"
)

func TestClosedFenceAcknowledgesNoWrite(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := start(t, newHeldStore(), 0)
		defer b.node.Close()
		set := func(m *object.Mutation, _ *object.Input) { m.Set(0, []byte("v"), 0) }
		running, _ := b.call("running", true, set)
		late, _ := b.call("late", true, set)
		refusal := errors.New("refused")

		b.node.Start(running)
		b.node.Fence().Close(refusal)
		b.node.Start(late)
		b.node.Finish([]*Call{running, late})
		if _, unknown := errors.AsType[*request.TimeoutError](running.Err); !unknown {
			t.Errorf("a running write ends with %v", running.Err)
		}
		if _, stored := b.get(0, "late"); stored || !errors.Is(late.Err, refusal) {
			t.Errorf("a new write ends with %v, and is stored: %t", late.Err, stored)
		}
		b.node.Fence().Open()
		b.set(0, "late", "v", 0)
	})
}
