package server

import (
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
)

// Scripts that follow each other on a key see ascending times and their own random numbers, however they reach the key.
func TestScriptsHaveOwnTimeAndRandomNumbers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const clients, each = 4, 10
		const source = `local t = redis.call('time')
		local now = string.format('%s.%06d', t[1], t[2])
		for _, key in ipairs(ARGV) do redis.call('rpush', key, now) end
		return redis.call('sadd', '{c}names', now, math.random(1e9) .. ' ' .. math.random(1e9))`
		for _, nodes := range []int{1, 3} {
			w := newTown(t, nodes, nodes)
			c := w.servers[0].dialForward()
			for _, keys := range []string{"2 {c}log {c}names {c}log", "0 {c}log", "3 {c}log {c}names far {c}log far"} {
				c.do("DEL", "{c}log", "{c}names")
				scripts := slices.Repeat([][]string{append([]string{"EVAL", source}, strings.Fields(keys)...)}, each)
				var running sync.WaitGroup
				for i := range clients {
					s, run := w.servers[i%nodes], []way{plainly, inMulti}[i%2]
					own := s.dialForward()
					running.Go(func() { run(own, scripts...) })
				}
				running.Wait()
				var times []string
				for _, e := range c.do("LRANGE", "{c}log", "0", "-1").Elems {
					times = append(times, e.Str)
				}
				if names := c.do("SCARD", "{c}names").Int; names != 2*clients*each || !slices.IsSorted(times) {
					t.Errorf("%d nodes, keys %s: %d names, times %v", nodes, keys, names, times)
				}
			}
		}
	})
}

func TestTimeOfScriptsThatWriteNothing(t *testing.T) {
	c := newRig(t).dialForward()
	const source = "return table.concat(redis.call('time'), ' ')"
	seen := map[string]bool{}
	for _, reply := range plainly(c, slices.Repeat([][]string{{"EVAL", source, "0"}, {"EVAL_RO", source, "1", "k"}}, 50)...) {
		seen[reply.Str] = true
	}
	if len(seen) != 100 {
		t.Errorf("100 scripts saw %d times", len(seen))
	}
}
