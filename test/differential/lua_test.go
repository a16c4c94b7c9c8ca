//go:build blackbox

package differential

import (
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/rondokv/rondo/test/harness"
)

// TestRandomScripts runs DIFF_SCRIPTS random scripts on redis-server and on a standalone node.
func TestRandomScripts(t *testing.T) {
	pair := startPair(t, Forward, "--operation-timeout", "10s") // a busy machine must not end a script
	playLua(t, []*Pair{pair}, harness.Number(t, "DIFF_SCRIPTS", allScripts, 1_000), NewLuaGenerator)
}

// playLua runs random scripts of DIFF_SEED, a batch on each pair in turn. Each must have the same reply from both servers. On a ring it
// counts only the scripts with untagged keys.
func playLua(t *testing.T, pairs []*Pair, count int, generator func(seed uint64) *LuaGenerator) {
	seed := uint64(harness.Number(t, "DIFF_SEED", defaultSeed, defaultSeed))
	g := generator(seed)
	failed, sent := 0, 0
	for n := 0; sent < count && failed < maxDifferences; n++ {
		pair, size := pairs[n%len(pairs)], min(programsPerBatch, count-sent)
		e := Epoch{Number: n, Steps: []Step{{Args: []string{"SCRIPT", "FLUSH"}}, {Args: []string{"SET", "{t}text", "not a number"}}}}
		for range size {
			e.Steps = append(e.Steps, Step{Args: []string{"EVAL", g.Script(), "0"}})
		}
		if e = e.forPort(pair.Port); e.Untagged || !pair.Port.onRing() {
			sent += size
		}
		servers := openBoth(t, pair)
		redis, rondo := servers.play(e.Steps)
		servers.redis.close()
		servers.rondo.close()
		for i, step := range e.Steps {
			if a, b := redis[i].String(), rondo[i].String(); a != b && !sameScripts(a, b) {
				failed++
				t.Errorf("%s port:\n%s\nredis %q\nrondo %q", pair.Port, strings.TrimPrefix(step.Args[1], luaPrelude), shorten(a, 2000), shorten(b, 2000))
				break // the data may differ from here on
			}
		}
	}
	t.Logf("%d scripts of seed %d", sent, seed)
}

// sameScripts reports whether two replies differ only by addresses, or by the last digits of a power.
func sameScripts(redis, rondo string) bool {
	address := regexp.MustCompile(`0x[0-9a-f]+`) // of 14 characters in both
	fraction := regexp.MustCompile(`\d+\.\d{9,}(e[+-]\d+)?`)
	plain := func(reply string) string {
		return fraction.ReplaceAllStringFunc(address.ReplaceAllString(reply, ""), func(text string) string {
			f, _ := strconv.ParseFloat(text, 64) // it is one
			return strconv.FormatFloat(f, 'g', 12, 64)
		})
	}
	return plain(redis) == plain(rondo)
}
