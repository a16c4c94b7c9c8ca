package dynamo

import "testing"

// A restart opens all entries again. They would lock their keys at that replica until its hold-down ends.
func TestHeldDownReplicaDropsItsEntries(t *testing.T) {
	s, err := newStageOf("cluster nodes=3 replicas=3")
	if err != nil {
		t.Fatal(err)
	}
	leader, held := s.nodes[0], s.nodes[2]
	leader.heldDown = held.id
	err = s.runAll([]string{
		"unasked", "a: INCR k", "crash c", "a: INCR k", "advance 15s", "restart c", "a suspects c", "b suspects c", "expect entries 1 at c",
		"advance 2s", "expect entries 0 at a b c",
	})
	if err != nil {
		t.Fatal(err)
	}
}
