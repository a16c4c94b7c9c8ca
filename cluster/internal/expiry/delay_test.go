package expiry

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/cluster/ask"
)

func TestDelayOfASilentNodeEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := Expirer{delays: newDelays(nil, ask.New(t.Context(), ask.Options{}))}
		e.delays.Set(7, time.Second)
		time.Sleep(delayLease / 2)
		e.delays.Set(8, time.Millisecond)
		for _, want := range []time.Duration{time.Second, time.Millisecond, 0} {
			if got := e.Delay(); got != want {
				t.Errorf("the delay is %v, want %v", got, want)
			}
			time.Sleep(delayLease / 2)
		}
	})
}
