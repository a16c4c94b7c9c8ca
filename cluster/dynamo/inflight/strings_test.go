package inflight

import (
	"testing"

	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// A field that was set with KEEPTTL has no expiry once a concurrent DEL of its key has covered that expiry.
func TestFieldWithoutItsValueIsStillAField(t *testing.T) {
	sub, set := []byte{object.SubHashField, 'f'}, object.Stamp{HLC: 9, Node: 1, Inc: 2}
	for _, expiry := range []object.Expiry{{}, {At: 1 << 41, Stamp: object.Stamp{HLC: 10, Node: 1, Inc: 2}}} {
		field := object.ElementRow{Stamp: set, Key: &object.KeyRow{
			Tombstone: set.Below(), Expiry: expiry, Value: object.Value{Stamp: set, Kind: object.ValueBytes, Bytes: []byte("value")},
		}}
		k := object.KeyState{Elements: []object.ElementState{{Sub: sub, Row: field}}}
		sent := []wire.Row{{Sub: sub, Bytes: field.AppendWireRow(nil)}}
		Strings{{Fields: map[string]object.Stamp{string(sub): set}, Omitted: true}}.omitFields(0, &k, sent)
		var got object.ElementRow
		if err := got.DecodeRow(sent[0].Bytes); err != nil {
			t.Fatalf("expiry %d: %v", expiry.At, err)
		}
		if hasValue := got.Key.Value.Len() > 0; got.Key.Expiry != expiry || hasValue != (expiry.At == 0) {
			t.Errorf("expiry %d: sent %+v", expiry.At, got.Key)
		}
	}
}
