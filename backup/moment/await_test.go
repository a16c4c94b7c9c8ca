package moment

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestAwaitEnd(t *testing.T) {
	for name, c := range map[string]struct {
		lag       time.Duration // of the end, at the first look
		growing   bool
		mostLooks int
	}{
		"a growing range":      {lag: 10 * time.Second, growing: true, mostLooks: 10},
		"it has just stopped":  {lag: 10 * time.Second, mostLooks: 30},
		"it stopped last week": {lag: 7 * 24 * time.Hour, mostLooks: 1},
	} {
		synctest.Test(t, func(t *testing.T) {
			asked, looks := time.Now(), 0
			end := asked.Add(-c.lag)
			err := AwaitEnd(t.Context(), asked, 45*time.Second, func() (time.Time, error) {
				looks++
				if c.growing {
					end = time.Now().Add(-c.lag)
				}
				return end, nil
			})
			refused := err != nil && strings.HasSuffix(err.Error(), "--at "+Format(end))
			if refused == c.growing || c.growing && (err != nil || !end.After(asked)) || looks > c.mostLooks {
				t.Errorf("%s: %v after %d looks", name, err, looks)
			}
		})
	}
}
