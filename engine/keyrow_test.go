package engine

import (
	"bytes"
	"slices"
	"testing"

	"github.com/rondokv/rondo/engine/internal/layout"
	"github.com/rondokv/rondo/engine/object"
)

// The end of a range can be any prefix of a key.
func TestBufferSlotAscendsWithTheKey(t *testing.T) {
	prefixes := []string{tierHeadPrefix + "d", object.HeadPrefix + "c", object.HeadPrefix + "d", object.HeadPrefix + "e"}
	for space := byte(object.SpaceData); space <= object.SpaceJournal; space++ {
		prefixes = append(prefixes, string([]byte{space}))
	}
	var keys [][]byte
	for _, prefix := range prefixes {
		for _, slot := range []int{0, 7, 8, 255, 256, layout.StripeSlots - 1, layout.StripeSlots, object.SlotCount - 1, object.SlotCount, object.SlotCount + 2, 0xffff} {
			for key := append([]byte(prefix), byte(slot>>8), byte(slot), 0xff); len(key) > 0; key = key[:len(key)-1] {
				keys = append(keys, key)
			}
		}
	}
	slices.SortFunc(keys, bytes.Compare)
	for i, key := range keys[1:] {
		if before, chain := layout.ChainOf(keys[i]), layout.ChainOf(key); chain < before || chain > layout.LastChain {
			t.Fatalf("%q is in chain %d, and %q in chain %d", keys[i], before, key, chain)
		}
	}
	for chain := range layout.LastChain + 1 {
		if got := layout.ChainOf(layout.ChainStart(chain)); got != chain {
			t.Fatalf("the start of chain %d is in chain %d", chain, got)
		}
	}
}
