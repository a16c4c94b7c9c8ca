package server

import (
	"fmt"
	"runtime"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/rondokv/rondo/engine/testseed"
)

// Ten times as many commands in one operation allocate about ten times as much. Copying or sorting the key for each command would show as a
// hundred times as much.
func TestLongOperationsAllocateLinearly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTown(t, 1, 1)
		c, _ := w.dialFor("{c}")
		allocated := func(run way, line string, n int) uint64 {
			c.do(keyed("DEL H S Z L T", "")...)
			fillCollections(c, "", 2*n)
			commands := make([][]string, n)
			for i := range commands {
				commands[i] = keyed(strings.NewReplacer("@", fmt.Sprintf("e%06d", i), "#", fmt.Sprint(i)).Replace(line), "")
			}
			var before, after runtime.MemStats
			runtime.ReadMemStats(&before)
			run(c, commands...)
			runtime.ReadMemStats(&after)
			return after.TotalAlloc - before.TotalAlloc
		}
		n := testseed.Size(150, 50)
		for _, line := range []string{"ZPOPMIN Z", "ZRANK Z @", "ZRANGEBYSCORE Z # #", "LPOP L", "SPOP S", "HRANDFIELD H 3", "HSET H n# 1", "APPEND T " + strings.Repeat("x", 500)} {
			for name, run := range map[string]way{"MULTI": inMulti, "script": inScript} {
				if few, many := allocated(run, line, n), allocated(run, line, 10*n); many > 30*few {
					t.Errorf("%s, %.20s: %d bytes for %d commands, %d for %d", name, line, few, n, many, 10*n)
				}
			}
		}
	})
}

// SPOP in a transaction or a script takes each member once, also members that were added there, and in no fixed order.
func TestPopsOfOneOperationTakeEachMemberOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _ := newTown(t, 1, 1).dialFor("{c}")
		for _, run := range []way{inMulti, inScript} {
			fillCollections(c, "", 600)
			commands := append([][]string{keyed("SADD S added", ""), keyed("SREM S e000001", "")}, slices.Repeat([][]string{keyed("SPOP S 3", "")}, 200)...)
			var popped []string
			for _, reply := range run(c, commands...)[2:] {
				for _, member := range reply.Elems {
					popped = append(popped, member.Str)
				}
			}
			if first := popped[:90]; slices.Max(first) < "e000400" || slices.Min(first) > "e000200" {
				t.Errorf("the first members are %v", first)
			}
			slices.Sort(popped)
			if popped = slices.Compact(popped); len(popped) != 600 || popped[0] != "added" || slices.Contains(popped, "e000001") {
				t.Errorf("%d members: %.100v", len(popped), popped)
			}
			c.want(":0", keyed("EXISTS S", "")...)
		}
	})
}
