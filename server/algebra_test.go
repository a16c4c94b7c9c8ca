package server

import (
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
)

// The members of a small set are looked up in large sets, in one slot and over several, also under the pending writes of a transaction.
func TestSmallSetAgainstLargeSets(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTown(t, 3, 3)
		for _, c := range []*client{newRig(t).dialForward(), w.servers[0].dialForward()} {
			set, sorted := []string{"SADD", "{c}s"}, []string{"ZADD", "{c}z"}
			for i := range 1000 {
				set, sorted = append(set, strconv.Itoa(i)), append(sorted, "2", strconv.Itoa(i))
			}
			plainly(c, set, sorted)
			for _, few := range []string{"{c}few", "far"} {
				var commands [][]string
				for _, line := range []string{"SADD F 1 998 999 x", "SREM {c}s 998", "SINTER {c}s F", "SADD {c}s 998", "SDIFF F {c}s", "ZINTERSTORE F 3 {c}z F {c}s", "ZSCORE F 998", "DEL F"} {
					commands = append(commands, strings.Fields(strings.ReplaceAll(line, " F", " "+few)))
				}
				for name, run := range map[string]way{"plain": plainly, "MULTI": inMulti, "script": inScript} {
					var got []string
					for _, reply := range run(c, commands...) {
						got = append(got, show(reply))
					}
					if want := `:4 :1 ["1" "999"] :1 ["x"] :3 "4" :1`; strings.Join(got, " ") != want {
						t.Errorf("%s, %s: %v, want %s", few, name, got, want)
					}
				}
			}
		}
	})
}
