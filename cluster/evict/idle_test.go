package evict

import "testing"

func TestSinceUse(t *testing.T) {
	const then = 1 << 30
	u := NewUses(1, false)
	u.Touch(1, then)
	for now, want := range map[int64]int64{then: 0, then + 80: 80, then - 3: 0} {
		if got, known := u.SinceUse(1, now); !known || got != want {
			t.Errorf("%d ticks later: %d, %v", now-then, got, known)
		}
	}
	if _, known := u.SinceUse(2, then); known {
		t.Error("a key that was never used has an idle time")
	}
}
