package rows

import (
	"slices"
	"testing"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/test/invariantstest"
)

// packedHash returns a store with a packed hash of two fields, and the state in which both are loaded and about to be stored again.
func packedHash(t *testing.T) (*testHost, *Scratch, *object.KeyState) {
	h := newTestHost(t, false, Options{})
	h.store.opts.PackBytes = object.PackMax
	h.write([]byte("1"), []byte{object.SubHashField, 'f'}, []byte{object.SubHashField, 'g'})
	s := new(Scratch)
	k := h.load(s, object.ElementRef{})
	k.Apply(&object.Change{SetExpiry: true}, object.Stamp{HLC: h.clock + 9, Node: 1})
	k.Row.Summaries = slices.Clone(k.Row.Summaries)
	return h, s, k
}

func TestWrongRowsBreakInvariants(t *testing.T) {
	for text, spoil := range map[string]func(*object.KeyState){
		"elements of a key are out of order": func(k *object.KeyState) { slices.Reverse(k.Elements) },
		"miscounted":                         func(k *object.KeyState) { k.Row.Summaries[0].Count++ },
		"key row does not decode":            func(k *object.KeyState) { k.Row.Indexed = true },
		"key row decodes to another":         func(k *object.KeyState) { k.Row.Value.Kind = object.ValueBase },
	} {
		invariantstest.Breaks(t, text, func(t *testing.T) {
			h, s, k := packedHash(t)
			spoil(k)
			h.store.Key(k, 0, testKey).Put(Write{Scratch: s}, nil)
		})
	}
	stamp := object.Stamp{HLC: 1}
	for text, e := range map[string]object.ElementRow{
		"element does not decode":    {Stamp: stamp, Tombstone: true, Value: []byte("1")},
		"element decodes to another": {Stamp: stamp, Key: &object.KeyRow{Totals: []object.Total{{Name: stamp, N: 1, Stamp: stamp.Tick(1)}}}},
	} {
		invariantstest.Breaks(t, text, func(t *testing.T) {
			h, _, k := packedHash(t)
			h.store.Key(k, 0, testKey).putElement([]byte{object.SubHashField, 'f'}, &e, nil)
		})
	}
}

// A wrong count that comes from the disk is no broken invariant.
func TestMiscountedRowFromDiskIsWritten(t *testing.T) {
	h, _, k := packedHash(t)
	k.Row.Summaries[0].Count++
	k.Row.Expiry = object.Expiry{}
	h.rows[0].Row = k.Row.AppendRow(nil)
	h.write([]byte("2"), []byte{object.SubHashField, 'h'})
	if got := h.load(new(Scratch), object.ElementRef{}); len(got.Elements) != 3 {
		t.Errorf("the hash has %d fields", len(got.Elements))
	}
}
