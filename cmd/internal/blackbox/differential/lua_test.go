//go:build blackbox

package differential

import (
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/rondokv/rondo/cmd/internal/blackbox/harness"
)

// TestRandomScripts runs DIFF_SCRIPTS random scripts of DIFF_SEED on redis-server, on a standalone node and on a cluster. Each must have the same reply.
func TestRandomScripts(t *testing.T) {
	count := harness.Number(t, "DIFF_SCRIPTS", 50_000, 1_000)
	seed := uint64(harness.Number(t, "DIFF_SEED", defaultSeed, defaultSeed))
	for _, port := range []Port{Forward, Ring} {
		t.Run(port.String(), func(t *testing.T) {
			t.Parallel()
			servers := dialBoth(t, startPair(t, port, "--operation-timeout", "10s")) // a busy machine must not end a script
			g := NewLuaGenerator(seed)
			failed, sent := 0, 0
			for sent < count && failed < maxDifferences {
				steps := []Step{{Args: []string{"FLUSHALL"}}, {Args: []string{"SCRIPT", "FLUSH"}}, {Args: []string{"SET", "{t}text", "not a number"}}}
				for range min(programsPerBatch, count-sent) {
					steps = append(steps, Step{Args: []string{"EVAL", g.Script(), "0"}})
					sent++
				}
				redis, rondo := servers.play(steps)
				for i, step := range steps {
					script := strings.TrimPrefix(step.Args[min(1, len(step.Args)-1)], luaPrelude)
					if a, b := redis[i].String(), rondo[i].String(); a != b && !sameScripts(a, b) {
						failed++
						t.Errorf("%s\nredis %q\nrondo %q", script, shorten(a, 2000), shorten(b, 2000))
						break // the data may differ from here on
					}
				}
			}
			t.Logf("%s port: %d scripts of seed %d", port, sent, seed)
		})
	}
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
