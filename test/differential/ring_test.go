//go:build blackbox

package differential

import (
	"testing"
	"time"

	"github.com/rondokv/rondo/test/harness"
)

// TestRing compares a ring with one plain redis-server, on keys without hash tags: DIFF_COMMANDS random commands, DIFF_SCRIPTS scripts and
// functions that run random commands, and DIFF_SCRIPTS random Lua scripts. Each part takes turns with the ports and the nodes.
func TestRing(t *testing.T) {
	t.Run("commands", func(t *testing.T) {
		t.Parallel()
		commands := harness.Number(t, "DIFF_COMMANDS", allCommands, 2_400)
		playCommands(t, startRingPairs(t), commands, max(commands/6, 1))
	})
	t.Run("scripts", func(t *testing.T) {
		t.Parallel()
		pairs, scripts := startRingPairs(t), harness.Number(t, "DIFF_SCRIPTS", allScripts, 200)
		t.Run("calls", func(t *testing.T) { playCalls(t, pairs, scripts, NewCallsEpoch) })
		t.Run("lua", func(t *testing.T) { playLua(t, pairs, scripts, NewLuaGenerator) })
	})
}

// playCalls plays epochs such as those of NewCallsEpoch, until so many scripts with untagged keys have had their replies compared.
func playCalls(t *testing.T, pairs []*Pair, scripts int, epoch func(port Port, seed uint64, number, scripts int) Epoch) {
	seed := uint64(harness.Number(t, "DIFF_SEED", defaultSeed, defaultSeed))
	only := harness.Number(t, "DIFF_EPOCH", -1, -1)
	began, played, kinds := time.Now(), 0, map[string]int{}
	for n := max(only, 0); played < scripts && len(kinds) < maxDifferences && (only < 0 || n == only); n++ {
		pair := pairs[n%len(pairs)]
		e := epoch(pair.Port, seed, n, min(callsPerEpoch, scripts/4+1))
		d, steps, err := pair.Run(e.Steps, e.Conns)
		if err != nil {
			t.Fatalf("epoch %d: %v", n, err)
		}
		for _, s := range e.Steps[:steps] {
			if e.Untagged && scriptCalls(s.Args) != nil {
				played++
			}
		}
		if d != nil {
			if kinds[d.signature()]++; kinds[d.signature()] == 1 {
				explain(t, pair, seed, e, d)
			}
		}
		if n%20 == 19 {
			t.Logf("%d scripts so far", played)
		}
	}
	t.Logf("%d scripts in %v, seed %d; differences by command: %v", played, time.Since(began).Round(time.Second), seed, kinds)
	printReasons(t, pairs[0])
}

func startRing(t *testing.T, flags ...string) *harness.Ring {
	t.Helper()
	flags = append([]string{"--operation-timeout", "8s"}, flags...) // a busy machine must not change replies
	return harness.StartRing(t, 3, harness.Options{Flags: flags})
}

// startRingPairs starts a ring and a redis-server. It returns pairs that share them and their counts of reasons: Ring and RingDefault for
// the first node, and the same for the second.
func startRingPairs(t *testing.T) (pairs []*Pair) {
	t.Helper()
	if againstItself() {
		return []*Pair{startPair(t, Ring)}
	}
	redis, excused := harness.StartRedis(t, "--enable-debug-command", "yes").Addr, map[string]int{}
	for _, n := range startRing(t, append([]string{"--operation-timeout", "30s", "--busy-reply-threshold", "30s"}, redisLimits()...)...).Nodes[:2] {
		pairs = append(pairs,
			&Pair{Port: Ring, Redis: redis, Rondo: n.Forward, Timeout: time.Minute, Excused: excused, Extra: redis70Reasons()},
			&Pair{Port: RingDefault, Redis: redis, Rondo: n.Clients, Whole: n.Forward, Timeout: time.Minute, Excused: excused, Extra: redis70Reasons()})
	}
	return pairs
}
