package writebuffer

import (
	"testing"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/engine/layout"
)

func TestRowsOfASlotShareAPart(t *testing.T) {
	for count := 1; count <= layout.DataStripes; count *= 2 {
		parts := make(partList, count)
		for slot := range object.Slot(object.SlotCount) {
			key := object.AppendRowKey(nil, object.Secret{}, slot, object.KeyRef{Name: []byte("a")}, nil)
			ws := []object.Write{
				{Key: key}, {Key: append([]byte(object.HeadPrefix), key...)}, {Key: object.AppendSideKey(nil, object.SpaceExpiry, slot)},
				{Key: object.AppendSideKey(nil, object.SpaceJournal, slot), End: object.AppendSideKey(nil, object.SpaceJournal, slot+1)},
			}
			if got, want := parts.changedBy(ws), bitSet(1)<<(int(slot)*count/object.SlotCount); got != want {
				t.Fatalf("slot %d of %d parts: got the parts %b, want %b", slot, count, got, want)
			}
		}
	}
}
