package cluster

import (
	"errors"
	"testing"
	"testing/synctest"

	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
)

// void is Links that lose all messages, and report that no other node can be asked for the permission to write.
type void struct{ nobody }

func (void) Send(_ object.NodeID, m wire.Message) bool { return m.Kind() != wire.KindAsk }

// A blind write is stored in the step that begins it. If the store refuses it there, a call at ALL must be finished at once: no other
// node was asked, so no answer will wake it.
func TestBlindWriteThatTheStoreRefuses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := newHeldStore()
		store.refuse = errBroken
		n := silent(t, store, 3, 0, raised)
		defer n.Close()
		refused := 0
		for slot := object.Slot(0); slot < object.SlotCount; slot += 512 {
			call := &Call{Request: dynamo.Request{
				Op: &textOp{verb: "SET", key: "k", value: "v"}, Slot: slot, Write: true, WriteLevel: Level{Level: quorum.All},
			}}
			n.Start(call)
			finished := call.Finished
			if n.Finish([]*Call{call}); finished && !errors.Is(call.Err, errBroken) {
				t.Fatalf("slot %d: the call was finished, and nobody woke it: %v", slot, call.Err)
			}
			if errors.Is(call.Err, errBroken) {
				refused++
			}
		}
		if refused == 0 {
			t.Error("the node was the primary of no slot")
		}
	})
}
