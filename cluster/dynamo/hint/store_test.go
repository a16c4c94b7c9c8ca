package hint

import (
	"bytes"
	"testing"

	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

func TestHintsOfABlockKeepAllBits(t *testing.T) {
	var hint []byte
	for i, bits := range []byte{1, 2, 4} {
		e := object.ElementRow{Stamp: object.Stamp{HLC: object.HLC(i + 1), Node: 1, Inc: 1}, Value: []byte{bits}}
		merged, err := mergeRow(hint, &wire.Row{Sub: []byte{object.SubBloomBlock, 1}, Bytes: e.AppendRow(nil)})
		if err != nil {
			t.Fatal(err)
		}
		hint = merged
	}
	var e object.ElementRow
	if err := e.DecodeRow(hint); err != nil {
		t.Fatal(err)
	}
	if got, _ := e.Shown(object.SubBloomBlock, object.Stamp{}, 9); !bytes.Equal(got, []byte{7}) {
		t.Errorf("the hint has the bits %x", got)
	}
}
