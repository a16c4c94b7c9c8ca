//go:build blackbox

package differential

import (
	"testing"

	"github.com/rondokv/rondo/test/harness"
)

// TestStreams plays random stream commands of DIFF_SEED: one for every five of DIFF_COMMANDS, as many on each port.
func TestStreams(t *testing.T) {
	start := func(t *testing.T, port Port) *Pair {
		pair := startPair(t, port)
		trimExactly(t, pair.Redis)
		if againstItself() {
			trimExactly(t, pair.Rondo)
		}
		return pair
	}
	playEpochs(t, harness.Number(t, "DIFF_COMMANDS", allCommands, shortCommands)/5, start, NewStreamEpoch)
}

// playEpochs plays whole epochs with at least so many commands: half of them on a standalone node, and half on a cluster.
func playEpochs(t *testing.T, commands int, start func(*testing.T, Port) *Pair, epoch func(port Port, seed uint64, number int) Epoch) {
	seed := uint64(harness.Number(t, "DIFF_SEED", defaultSeed, defaultSeed))
	on := []Port{Default, Ring}
	for _, port := range on {
		t.Run(port.String(), func(t *testing.T) {
			t.Parallel()
			pair := start(t, port)
			played, kinds := 0, map[string]int{}
			for n := 0; played < commands/len(on) && len(kinds) < maxDifferences; n++ {
				e := epoch(port, seed, n)
				d, steps, err := pair.Run(e.Steps, e.Conns)
				if err != nil {
					t.Fatalf("epoch %d: %v", n, err)
				}
				if played += steps; d == nil {
					continue
				}
				if kinds[d.signature()]++; kinds[d.signature()] == 1 {
					explain(t, pair, seed, e, d)
				}
			}
			t.Logf("%s port: %d commands, seed %d; differences by command: %v", port, played, seed, kinds)
			printReasons(t, pair)
		})
	}
}

// trimExactly makes a redis-server keep each entry in a block of its own, so that it trims exactly even with ~.
func trimExactly(t *testing.T, addr string) {
	t.Helper()
	if reply := harness.Dial(t, addr).Do("CONFIG", "SET", "stream-node-max-entries", "1"); reply != "+OK\r\n" {
		t.Fatalf("CONFIG SET: %q", reply)
	}
}
