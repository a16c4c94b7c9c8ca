package dynamo

import (
	"testing"

	"github.com/rondokv/rondo/datatype/object"
)

// A follower stores the rows of an entry before its leader does, and a read at the leader merges them. The commit then brings
// nothing new, but the leader must still record that it continues its total.
func TestLeaderContinuesTotalAfterEarlyRows(t *testing.T) {
	for increment, read := range map[string]string{"INCR n": "GET n", "HINCRBY n f 1": "HGET n f"} {
		s, err := newStageOf("cluster nodes=3 replicas=3")
		if err != nil {
			t.Fatal(err)
		}
		write := "c: MULTI SET y 1 ; " + increment
		for _, line := range []string{
			write, "hold read a->c", "a: " + read + " ALL", "unhold",
			"hold accepted", write, "deliver read a->c", "expect #2 2",
			"release", write, "a: " + read, "expect #5 3",
		} {
			err = s.run(line)
			if err != nil {
				t.Fatalf("%s: %v\n%s", line, err, printed(s))
			}
		}
		if got := storedTotals(t, s.nodes[0]); got != 1 {
			t.Errorf("%s: the counter has %d totals, want 1\n%s", increment, got, printed(s))
		}
	}
}

// storedTotals counts the totals in a node's keys and elements.
func storedTotals(t *testing.T, a *actor) (totals int) {
	count := func(e *object.ElementRow) {
		if e.Key != nil {
			totals += len(e.Key.Totals)
		}
	}
	a.stored(object.SpaceData, func(_ object.NodeID, k object.RowKey, row []byte) {
		var key object.KeyRow
		var element object.ElementRow
		decode := key.DecodeRow
		if len(k.Sub) > 0 {
			decode = element.DecodeRow
		}
		err := decode(row)
		if err != nil {
			t.Fatal(err)
		}
		totals += len(key.Totals)
		count(&element)
		for _, e := range key.Packed.All() {
			count(e)
		}
	})
	return totals
}
