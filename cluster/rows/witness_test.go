package rows

import (
	"testing"

	"github.com/rondokv/rondo/datatype/object"
)

// A Read may still be on its way when the next operation reuses the memory of the view.
func TestLikelyWitnessOutlivesTheView(t *testing.T) {
	sub := []byte{object.SubHashField, 'f'}
	k := &object.KeyState{Elements: []object.ElementState{{Sub: sub, Row: object.ElementRow{Stamp: object.Stamp{HLC: 1, Node: 1}}}}}
	want, witness := string(sub), Key{state: k}.LikelyWitness(true)
	clear(sub)
	if string(witness) != want {
		t.Errorf("the witness is %q, want %q", witness, want)
	}
}
