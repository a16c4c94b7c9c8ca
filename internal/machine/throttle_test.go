package machine

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestDeleteThrottle(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const reserve = 100 * shares
		var throttle DeleteThrottle
		for range 2 {
			throttle.Add(99, reserve)
			if throttle.Delays() {
				t.Error("deletes wait before they have used their share")
			}
			throttle.Add(1, reserve)
			if !throttle.Delays() {
				t.Error("deletes do not wait after they have used their share")
			}
			<-time.After(LongestDeleteDelay)
		}
	})
}

func TestDelayIsRenewed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var delay DeleteDelay
		for range 3 {
			delay.Set(3 * time.Second)
			<-time.After(2 * time.Second)
			if !delay.Active() {
				t.Error("the delay has ended early")
			}
		}
		<-time.After(time.Second)
		if delay.Active() {
			t.Error("the delay has not ended")
		}
	})
}
