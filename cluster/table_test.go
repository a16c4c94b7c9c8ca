package cluster

import (
	"testing"

	"github.com/rondokv/rondo/datatype/object"
)

func TestPartitionTableCoversAllSlots(t *testing.T) {
	for slots := 1; slots <= 1024; slots *= 2 {
		table := make(partitionTable, object.SlotCount/slots)
		for slot := range object.Slot(object.SlotCount) {
			i := int(slot) / slots
			if table.of(slot) != &table[i] || slot < table.firstSlot(i) || slot >= table.firstSlot(i+1) {
				t.Fatalf("%d slots a partition: slot %d is not in partition %d", slots, slot, i)
			}
		}
	}
}
