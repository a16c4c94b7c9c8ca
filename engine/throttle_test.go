package engine

import (
	"testing"
	"time"
)

func TestDeleteThrottle(t *testing.T) {
	const reserve = 100 * throttleShares
	var throttle deleteThrottle
	now := time.Unix(1, 0)
	for range 2 {
		throttle.add(99, reserve, now)
		if throttle.delays(now) {
			t.Error("deletes wait before they have used their share")
		}
		throttle.add(1, reserve, now)
		if !throttle.delays(now) {
			t.Error("deletes do not wait after they have used their share")
		}
		now = now.Add(longestThrottle)
	}
}
