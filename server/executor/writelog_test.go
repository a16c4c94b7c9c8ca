package executor

import (
	"fmt"
	"testing"

	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/cluster/operation/span"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/server/routing/topology"
)

// Writes that WAIT cannot remember count with the replicas that their level guarantees.
func TestWaitForgets(t *testing.T) {
	var w writeLog
	key := func(i int) []object.KeyRef { return []object.KeyRef{{Name: []byte(fmt.Sprint("key", i))}} }
	w.add(1, key(0), anywhere(2), false)
	w.add(1, key(0), anywhere(3), false)
	if len(w.last) != 1 || w.holders().Count() != 2 {
		t.Fatalf("two elements of a key: %+v", w.last)
	}
	w.add(1, key(0), anywhere(3), true)
	if len(w.last) != 1 || w.holders().Count() != 3 {
		t.Fatalf("an overwrite: %+v", w.last)
	}
	w.add(1, key(1), anywhere(1), false)
	for i := 2; i < 2+waitWrites; i++ {
		w.add(1, key(i), anywhere(2), false)
	}
	if len(w.last) != waitWrites || !w.overflowed || w.floor.Count() != 1 {
		t.Errorf("%d writes kept, overflowed %v, floor %v", len(w.last), w.overflowed, w.floor)
	}
	w.add(2, []object.KeyRef{{Name: make([]byte, waitNames+1)}}, anywhere(2), false)
	w.add(3, make([]object.KeyRef, waitKeys+1), anywhere(2), false)
	w.add(4, nil, anywhere(2), false)
	if kept := w.last[(w.next+waitWrites-1)%waitWrites]; len(kept.keys) > 0 || cap(kept.name) > waitNames {
		t.Errorf("kept %d keys", len(kept.keys))
	}
}

// WAIT does not shorten the list of partitions that WAITAOF syncs.
func TestWrittenPartitions(t *testing.T) {
	x := newExecutor(new(fakeNode))
	x.Topology = newPair(t, [][]object.NodeID{{1}, {2}, {1}, {2}})
	level := quorum.Choice{Level: quorum.Quorum}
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
	x.LogFlush(true)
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

func TestHoldersOfLocalLevels(t *testing.T) {
	for datacenters, want := range map[string][2]Holders{
		"aaa":    {{All: 2, Near: 1}, {All: 2, Near: 2}},
		"aaabbb": {{All: 4, Near: 1}, {All: 4, Near: 2}},
		"abb":    {{All: 2, Near: 1}, {All: 2, Near: 1}},
	} {
		v := topology.View{Version: 1, Self: 1, Lists: make([][]object.NodeID, 1)}
		for i, dc := range datacenters {
			v.Members = append(v.Members, topology.Member{Node: object.NodeID(i + 1), Host: "127.0.0.1", Port: i + 1, DC: string(dc)})
			v.Lists[0] = append(v.Lists[0], object.NodeID(i+1))
		}
		top, err := topology.New(v)
		if err != nil {
			t.Fatal(err)
		}
		for i, level := range []quorum.Level{quorum.LocalOne, quorum.LocalQuorum} {
			if got := holdersAt(top, quorum.Choice{Level: level}, 0); got != want[i] {
				t.Errorf("%s at %v: %+v, want %+v", datacenters, level, got, want[i])
			}
		}
	}
}
