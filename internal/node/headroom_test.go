package node

import "testing"

func TestHeadroom(t *testing.T) {
	const ceiling, rest, live = 100, 30, 20
	for _, c := range []struct {
		bytes           int
		room, collected bool
	}{{10, true, false}, {50, true, true}, {51, false, true}, {80, false, false}} {
		garbage := int64(40)
		h := headroom{ceiling: ceiling, measure: func() (int64, int64) { return live + garbage, rest }, collect: func() { garbage = 0 }}
		room := h.hasRoom(c.bytes)
		if room != c.room || (garbage == 0) != c.collected {
			t.Errorf("%d bytes: room is %t, with %d bytes of garbage", c.bytes, room, garbage)
		}
	}
}
