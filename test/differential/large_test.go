//go:build blackbox

package differential

import (
	"testing"
	"time"

	"github.com/rondokv/rondo/test/harness"
)

// TestLargeCollections plays DIFF_ROUNDS rounds of DIFF_SEED, each with scripts and transactions on large collections of one type.
// DIFF_ROUND plays that round only.
func TestLargeCollections(t *testing.T) {
	rounds, only := harness.Number(t, "DIFF_ROUNDS", 150, 5), harness.Number(t, "DIFF_ROUND", -1, -1)
	seed := uint64(harness.Number(t, "DIFF_SEED", defaultSeed, defaultSeed))
	for _, port := range []Port{Default, Ring} {
		t.Run(port.String(), func(t *testing.T) {
			t.Parallel()
			pair := startPair(t, port, "--operation-timeout", "30s", "--busy-reply-threshold", "30s")
			pair.Timeout = time.Minute
			first, end := 0, rounds
			if only >= 0 {
				first, end = only, only+1
			}
			for round, failed := first, 0; round < end && failed < maxDifferences; round++ {
				d, _, err := pair.Run(NewLargeRound(port, seed, round), 1)
				if err != nil {
					t.Fatalf("round %d: %v", round, err)
				}
				if d != nil {
					failed++
					t.Errorf("DIFF_SEED=%d DIFF_ROUND=%d, step %d: %s %.20q\nredis %.300q\nrondo %.300q",
						seed, round, d.Index, d.Step.name(), d.Queued[:min(len(d.Queued), 8)], d.Redis, d.Rondo)
				}
			}
		})
	}
}
