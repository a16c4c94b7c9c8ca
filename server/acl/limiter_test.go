package acl

import (
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// Five connections wait for a rate of 1. The first is killed, and the fourth has given up. Neither costs the others any time.
func TestLeavingTheLineCostsNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, began := newLimiter(1), time.Now()
		if !l.Allow(1) || l.Allow(1) {
			t.Fatal("the burst is not one command")
		}
		killed := make(chan struct{})
		ran := make([]time.Duration, 5)
		var wg sync.WaitGroup
		for i := range ran {
			w := Waiter{Closed: func() bool { return false }, GaveUp: func() bool { return i == 3 }}
			if i == 0 {
				w.Killed = killed
			}
			wg.Go(func() {
				if l.Wait(1, w) {
					ran[i] = time.Since(began).Round(time.Millisecond)
				}
			})
			synctest.Wait()
		}
		time.Sleep(time.Second / 2)
		close(killed)
		wg.Wait()
		if want := []time.Duration{0, time.Second, 2 * time.Second, 0, 3 * time.Second}; !slices.Equal(ran, want) {
			t.Errorf("the commands have run after %v, want %v", ran, want)
		}
	})
}
