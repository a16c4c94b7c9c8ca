package dynamo

import (
	"fmt"
	"testing"

	"github.com/rondokv/rondo/engine/object"
)

// manyKeys is enough for a scan of several steps.
const manyKeys = 6 * stepRows

// stageWithManyKeys returns a stage on which a command was run for each of manyKeys numbers.
func stageWithManyKeys(t *testing.T, cluster string, commands ...string) *stage {
	t.Helper()
	s, err := newStageOf(cluster)
	if err != nil {
		t.Fatal(err)
	}
	s.quiet = true
	for i := range manyKeys {
		mustRun(t, s, fmt.Sprintf(commands[i%len(commands)], i))
	}
	return s
}

func mustRun(t *testing.T, s *stage, commands ...string) {
	t.Helper()
	if err := s.runAll(commands); err != nil {
		t.Fatal(err)
	}
}

func storedRows(t *testing.T, a *actor) (count int) {
	t.Helper()
	lo, hi := a.p.place.bounds()
	if err := a.store.Scan(lo, hi, func(_, _ []byte) bool { count++; return true }); err != nil {
		t.Fatal(err)
	}
	return count
}

// TestCopyAfterUnfinishedScan: the sources of a copy have begun a scan for another comparison, which is given up or has failed. The new owner
// gets all rows nevertheless.
func TestCopyAfterUnfinishedScan(t *testing.T) {
	for _, fails := range []bool{false, true} {
		s := stageWithManyKeys(t, "cluster nodes=4 replicas=3", "a: SET k%d 1")
		mustRun(t, s, "plan copying abc>bcd", "adopt all")
		for _, a := range s.nodes[:3] {
			var other treeScan
			if err := a.p.hashes().scanSome(&other); err != nil || other.done {
				t.Fatalf("after one step the scan is done: %t, %v", other.done, err)
			}
			if fails {
				a.lost = []object.Span{{Lo: []byte{object.SpaceData}, Hi: []byte{object.SpaceData + 1}}}
				if a.p.hashes().scanSome(&other) == nil {
					t.Fatal("rows that cannot be read were scanned")
				}
				a.lost = nil
			}
		}
		if err := s.moveAll(); err != nil {
			t.Fatal(err)
		}
		if got := storedRows(t, s.nodes[3]); got != manyKeys {
			t.Errorf("the scan fails: %t. The new owner has %d of %d rows", fails, got, manyKeys)
		}
	}
}
