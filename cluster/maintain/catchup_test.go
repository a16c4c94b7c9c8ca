package maintain

import (
	"slices"
	"testing"
	"time"

	"github.com/rondokv/rondo/datatype/object"
)

func TestCatchUpBacksOff(t *testing.T) {
	c := catchUp{longest: 10 * time.Second}
	var asked []int64
	for second := range int64(60) {
		var behind []object.NodeID
		switch {
		case second < 2, second == 50:
		case second >= 40 && second%2 == 0: // a second node, which comes and goes
			behind = []object.NodeID{1, 2}
		default:
			behind = []object.NodeID{1}
		}
		if c.due(time.Unix(second, 0), behind) {
			asked = append(asked, second)
		}
	}
	if want := []int64{2, 4, 8, 16, 26, 36, 40, 42, 46, 51, 52, 54, 58}; !slices.Equal(asked, want) {
		t.Errorf("asked at %v, want %v", asked, want)
	}
}
