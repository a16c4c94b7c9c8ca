package executor

import (
	"fmt"
	"testing"

	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/cluster/span"
	"github.com/rondokv/rondo/engine/object"
)

// Writes that WAIT cannot remember count with the replicas that their level guarantees.
func TestWaitForgets(t *testing.T) {
	var w writeLog
	key := func(i int) []object.KeyRef { return []object.KeyRef{{Name: []byte(fmt.Sprint("key", i))}} }
	w.add(1, key(0), 2)
	w.add(1, key(0), 3)
	if len(w.last) != 1 || w.last[0].acks != 3 {
		t.Fatalf("one key twice: %+v", w.last)
	}
	w.add(1, key(1), 1)
	for i := 2; i < 2+waitWrites; i++ {
		w.add(1, key(i), 2)
	}
	if len(w.last) != waitWrites || !w.overflowed || w.floor != 1 {
		t.Errorf("%d writes kept, overflowed %v, floor %d", len(w.last), w.overflowed, w.floor)
	}
	w.add(2, []object.KeyRef{{Name: make([]byte, waitNames+1)}}, 2)
	w.add(3, make([]object.KeyRef, waitKeys+1), 2)
	w.add(4, nil, 2)
	if kept := w.last[(w.next+waitWrites-1)%waitWrites]; len(kept.keys) > 0 || cap(kept.name) > waitNames {
		t.Errorf("kept %d keys", len(kept.keys))
	}
}

// WAIT does not shorten the list of partitions that WAITAOF syncs.
func TestWrittenPartitions(t *testing.T) {
	x := newExecutor(new(fakeNode))
	x.Topology = newPair(t, [][]object.NodeID{{1}, {2}, {1}, {2}})
	level := cluster.Level{Level: cluster.LevelQuorum}
	write := func(slot object.Slot) {
		var c cluster.Call
		c.WriteLevel = level
		c.Op, c.Slot, c.Write = &Step{op: okOp{}}, slot, true
		x.logWrites([]*cluster.Call{&c})
	}
	want := func(text string) {
		t.Helper()
		if got := fmt.Sprint(x.TakeWritten()); got != text {
			t.Errorf("got %s, want %s", got, text)
		}
	}
	write(5)
	x.CountReplicas(0, 0)
	write(9000)
	want("[0 8192] 7")
	want("[0 8192] 7")
	write(5000)
	want("[4096] 7")
	x.LogFlush()
	want("[0 4096 8192 12288] 7")
	level.Sloppy = true
	write(5)
	want("[0] 0")

	key := object.KeyRef{Name: []byte("b")} // in the first partition
	for text, m := range map[string]*cluster.MultiSlot{
		"[0] 7":      {},
		"[0] 0":      {Keys: []object.KeyRef{key}},
		"[0 8192] 7": {Validation: &span.Validation{HomeSlot: 9000}},
	} {
		var c cluster.Call
		c.Op, c.Write, c.Multi = &Step{op: keyOp{name: key.Name}}, true, m
		x.logTwoPhase(&c)
		want(text)
	}
}
