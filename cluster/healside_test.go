package cluster

import (
	"testing"
	"testing/synctest"

	"github.com/rondokv/rondo/engine/object"
)

// edgeChecked refuses a cut that ends in damage, like the engine.
type edgeChecked struct{ *brittle }

func (b edgeChecked) Lose(span object.Span, keep []object.Write) error {
	for _, edge := range [][]byte{span.Lo, span.Hi} {
		if err := b.check(edge, object.KeyEnd(edge)); err != nil {
			return err
		}
	}
	return b.brittle.Lose(span, keep)
}

func TestSideDamageAtBothEdgesOfAPartitionHeals(t *testing.T) {
	synctest.Test(t, testSideDamageAtBothEdgesOfAPartitionHeals)
}

func testSideDamageAtBothEdgesOfAPartitionHeals(t *testing.T) {
	c := newTestCluster(t, 3, 3)
	n, b := c.nodes[0], c.stores[0]
	h := healer{view: n.healer.view, partitions: n.partitions, store: edgeChecked{b}, log: n.log}
	first, end := n.partitions.firstSlot(1), n.partitions.firstSlot(2)
	for space := byte(object.SpaceExpiry); space <= object.SpaceJournal; space++ {
		left, right := object.SideSpan(space, first-1, first+1), object.SideSpan(space, end-1, end+1)
		b.mu.Lock()
		b.damaged = []object.Span{left, right}
		b.mu.Unlock()
		for _, span := range []object.Span{left, right} {
			done, err := h.heal(span)
			if read := b.check(span.Lo, span.Hi); !done || err != nil || read != nil {
				t.Errorf("span %x: healed %v, %v; a read gives %v", span, done, err, read)
			}
		}
	}
}
