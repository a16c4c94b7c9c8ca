package throttle

import (
	"testing"
	"time"
)

func TestDeleteThrottle(t *testing.T) {
	const reserve = 100 * shares
	var throttle Deletes
	now := time.Unix(1, 0)
	for range 2 {
		throttle.Add(99, reserve, now)
		if throttle.Delays(now) {
			t.Error("deletes wait before they have used their share")
		}
		throttle.Add(1, reserve, now)
		if !throttle.Delays(now) {
			t.Error("deletes do not wait after they have used their share")
		}
		now = now.Add(Longest)
	}
}
