package dynamo

import (
	"fmt"
	"testing"
)

// rowsInStep is how many rows one step of a transfer reads.
const rowsInStep = 512

// manyKeys is enough for a scan of several steps.
const manyKeys = 6 * rowsInStep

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
	lo, hi := a.p.en.Place.Bounds()
	if err := a.store.Scan(lo, hi, func(_, _ []byte) bool { count++; return true }); err != nil {
		t.Fatal(err)
	}
	return count
}

// TestCopyOfManyRows: a new owner gets all rows by a comparison of several steps.
func TestCopyOfManyRows(t *testing.T) {
	s := stageWithManyKeys(t, "cluster nodes=4 replicas=3", "a: SET k%d 1", "a: HSET k%d f 1")
	mustRun(t, s, "plan copying abc>bcd", "adopt all")
	if err := s.moveAll(); err != nil {
		t.Fatal(err)
	}
	if got := storedRows(t, s.nodes[3]); got != manyKeys {
		t.Errorf("the new owner has %d of %d rows", got, manyKeys)
	}
}
