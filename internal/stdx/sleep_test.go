package stdx

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestPollsShareTheirTicks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		slow := Tick(100 * time.Millisecond)
		time.Sleep(87 * time.Millisecond)
		if a, b := <-Tick(20*time.Millisecond), <-slow; !a.Equal(b) {
			t.Errorf("ticks at %v and at %v", a, b)
		}
	})
}
