package sim

import (
	"testing"

	"github.com/rondokv/rondo/datatype/object"
)

// The checks must agree with repair about the elements that a replica may have purged.
func TestOnlyPurgeableElementsAreDead(t *testing.T) {
	at := func(ms int64) object.Stamp { return object.Stamp{HLC: object.HLCOf(ms), Node: 1, Inc: 2} }
	total, reset := at(10), at(30)
	for name, c := range map[string]struct {
		value object.Value
		clear object.Stamp
		dead  bool
	}{
		"a removal whose total is cleared":    {object.Value{Stamp: reset}, at(20), true},
		"a removal whose total still counts":  {object.Value{Stamp: reset}, at(5), false},
		"an overwrite whose total is cleared": {object.Value{Stamp: reset, Kind: object.ValueBase, Int: 7}, at(20), false},
	} {
		e := object.ElementRow{Stamp: reset, Key: &object.KeyRow{
			Value: c.value, Tombstone: reset.Below(), Expiry: object.Expiry{Stamp: reset}, Seen: []object.Seen{{Name: total, N: 1, Stamp: reset}},
		}}
		left := e.Left(c.clear, reset.HLC)
		if dead := elementVersion(&e, c.clear).dead; dead != c.dead || left.IsZero() != c.dead {
			t.Errorf("%s: dead is %v, and repair sees %+v", name, dead, left)
		}
	}
}
