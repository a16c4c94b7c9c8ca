package writebuffer

import (
	"math"
	"testing"

	"github.com/rondokv/rondo/engine/layout"
)

func TestChooseStripes(t *testing.T) {
	for _, c := range []struct {
		name                string
		bytes               []int // of 100
		read, overdue, want layout.StripeSet
	}{
		{"much room", []int{10, 12, 10, 10, 10, 10}, 0, 0, 0},
		{"a quarter is left: the fullest", []int{12, 15, 12, 12, 12, 12}, 0, 0, 0b10},
		{"one hot stripe needs more room meanwhile", []int{0, 0, 40}, 0, 0, 0b100},
		{"those that were read go along", []int{15, 14, 13, 3}, 0b0110, 0, 0b0111},
		{"no more than fit in a memtable", []int{24, 23, 22, 21}, 0b1111, 0, 0b0011},
		{"overdue, however small", []int{20, 0}, 0, 0b10, 0b10},
	} {
		var loads []stripeLoad
		for n, bytes := range c.bytes {
			loads = append(loads, stripeLoad{n, bytes, c.read>>n&1 != 0, c.overdue>>n&1 != 0})
		}
		if got := chooseStripes(loads, 100); got != c.want {
			t.Errorf("%s: %b, want %b", c.name, got, c.want)
		}
	}
}

func TestLullOutlastsItsCounter(t *testing.T) {
	var l idleTimer
	l.ticks.Store(math.MaxInt32)
	l.tick(0, nearlyIdleBytes)
	if l.ticks.Load() < IdleTicks {
		t.Error("the store is busy again without a write")
	}
}
