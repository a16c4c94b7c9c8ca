package script_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/test/servertest"
)

// drawKeys is a script that creates the keys in ARGV, and returns 100 random keys.
const drawKeys = `for _, key in ipairs(ARGV) do redis.call('set', key, 1) end
	local drawn = {}
	for i = 1, 100 do drawn[i] = redis.call('randomkey') end
	for _, key in ipairs(ARGV) do redis.call('del', key) end
	return drawn`

// sampleKeys returns how often each key is among 600 replies of RANDOMKEY. A script creates the keys in created before it draws.
func sampleKeys(c *servertest.Client, scripted bool, created ...string) map[string]int {
	times := map[string]int{}
	for drawn := 0; drawn < 600; {
		var keys []resp.Value
		if scripted {
			keys = c.Do(append([]string{"EVAL", drawKeys, "0"}, created...)...).Elems
		} else {
			keys = append(keys, c.Do("RANDOMKEY"))
		}
		for _, key := range keys {
			times[key.Str]++
		}
		drawn += max(len(keys), 1)
	}
	return times
}

func numbered(prefix string, n int) (keys []string) {
	for i := range n {
		keys = append(keys, fmt.Sprint(prefix, i))
	}
	return keys
}

func setAll(c *servertest.Client, keys []string) {
	args := []string{"MSET"}
	for _, key := range keys {
		args = append(args, key, "1")
	}
	c.Want("OK", args...)
}

// A hash tag puts most keys into one slot of one node. The limits are about six standard deviations from the mean of 60.
func TestRandomKeyIsFairToSlots(t *testing.T) {
	standaloneAndInCluster(t, func(t *testing.T, r *servertest.Server) {
		c, jobs := r.DialForward(), numbered("{mail}", 180)
		check := func(way string, times map[string]int) {
			sessions := 0
			for key, n := range times {
				if strings.HasPrefix(key, "session") {
					sessions += n
				}
			}
			if sessions < 20 || sessions > 110 || len(times) < 140 {
				t.Errorf("%s: a tenth of the keys was drawn %d times of 600, and %d keys of 200 were drawn", way, sessions, len(times))
			}
		}
		setAll(c, numbered("session", 20))
		check("keys that the script has created", sampleKeys(c, true, jobs...))
		setAll(c, jobs)
		check("a plain command", sampleKeys(c, false))
		check("a script", sampleKeys(c, true))
	})
}

// The hashes of a few keys divide their slot unevenly. The limits are about six standard deviations from the mean of 100.
func TestRandomKeyIsFairWithinASlot(t *testing.T) {
	standaloneAndInCluster(t, func(t *testing.T, r *servertest.Server) {
		c, keys := r.DialForward(), numbered("{mail}", 6)
		setAll(c, keys)
		for _, scripted := range []bool{false, true} {
			times := sampleKeys(c, scripted)
			for _, key := range keys {
				if times[key] < 48 || times[key] > 158 {
					t.Errorf("in a script: %t: %s was drawn %d times of 600", scripted, key, times[key])
				}
			}
		}
	})
}
