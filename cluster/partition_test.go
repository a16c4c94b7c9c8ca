package cluster

import (
	"bytes"
	"errors"
	"fmt"
	"runtime"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
	"unsafe"
	"weak"

	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// TestPartitionLines checks that the fields of a partition which every operation uses are in one cache line.
func TestPartitionLines(t *testing.T) {
	const line = 64
	var p partition
	if size := unsafe.Sizeof(p); size%line != 0 {
		t.Errorf("a partition takes %d bytes: pad it to whole lines", size)
	}
	if end := unsafe.Offsetof(p.aside) + unsafe.Sizeof(p.aside); end > line {
		t.Errorf("what every operation touches ends at %d, past the first line", end)
	}
}

func setX(m *object.Mutation, _ *object.Input) { m.Set(0, []byte("x"), 0) }

func TestLevels(t *testing.T) { synctest.Test(t, testLevels) }

func testLevels(t *testing.T) {
	b := start(t, newHeldStore(), 0)
	defer b.node.Close()
	for _, c := range []struct {
		level quorum.Level
		bad   bool
	}{
		{0, false}, {quorum.Any, false}, {quorum.One, false}, {quorum.Quorum, false}, {quorum.All, false},
		{quorum.Two, true}, {quorum.Three, true}, {16, true}, {quorum.LocalOne, true}, {quorum.LocalQuorum, true}, {quorum.EachQuorum, true},
	} {
		for _, write := range []bool{true, false} {
			call, o := b.call("k"+c.level.String(), write, nil)
			if write {
				o.do = setX
				call.WriteLevel.Level = c.level
			} else {
				call.ReadLevel.Level = c.level
			}
			b.node.Start(call)
			b.node.Finish([]*Call{call})
			var level *quorum.LevelError
			if errors.As(call.Err, &level) != c.bad || (call.Err != nil) != c.bad {
				t.Errorf("%v, write %v: %v", c.level, write, call.Err)
			}
			if !write && o.had != !c.bad {
				t.Errorf("%v: the key is there: %v", c.level, o.had)
			}
			if c.level == 0 && (call.WriteLevel.Level != quorum.Quorum || call.ReadLevel.Level != quorum.Quorum || call.Deadline == 0) {
				t.Errorf("defaults: %v %v %v", call.ReadLevel, call.WriteLevel, call.Deadline)
			}
		}
	}
}

// If the store refuses a batch, nothing has happened, and later operations work as if the operation had never been tried.
func TestRefusedByTheStore(t *testing.T) { synctest.Test(t, testRefusedByTheStore) }

func testRefusedByTheStore(t *testing.T) {
	store := newHeldStore()
	b := start(t, store, 0)
	defer b.node.Close()
	b.set(0, "a", "old", 0)
	store.refuse = errBroken
	for _, name := range []string{"a", "ab"} {
		c, _ := b.call(name, true, setX)
		b.node.Start(c)
		b.node.Finish([]*Call{c})
		if !errors.Is(c.Err, errBroken) {
			t.Fatalf("%s: %v", name, c.Err)
		}
	}
	store.refuse = nil
	if v, _ := b.get(0, "a"); v != "old" {
		t.Fatalf("a = %q", v)
	}
	if _, ok := b.get(0, "ab"); ok || b.node.Keyspace().Databases()[0].Keys != 1 {
		t.Fatalf("ab is there: %v, %+v", ok, b.node.Keyspace().Databases()[0])
	}
	b.set(0, "a", "new", 0)
	if v, _ := b.get(0, "a"); v != "new" {
		t.Fatalf("a = %q", v)
	}
}

// The batches that the node stores by itself have numbers in the same sequence as those of operations. So a read waits for
// everything that its partition stored before.
func TestOneSequenceOfBatches(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := newHeldStore()
		b := start(t, store, 0)
		defer b.node.Close()
		b.set(0, "a", "v", time.Second)
		time.Sleep(2 * time.Second) // the sweeper removes the key: batch 2
		synctest.Wait()
		b.set(0, "a", "v", 0) // batch 3
		store.held = true
		var flushed, read atomic.Bool
		go func() {
			if err := b.node.Flush(-1, quorum.Choice{}); err != nil { // batch 4
				t.Error(err)
			}
			flushed.Store(true)
		}()
		synctest.Wait()
		r, _ := b.call("a", false, nil)
		b.node.Start(r)
		if r.Seq != 4 {
			t.Fatalf("the read waits for batch %d", r.Seq)
		}
		go func() { b.node.Finish([]*Call{r}); read.Store(true) }()
		synctest.Wait()
		if flushed.Load() || read.Load() {
			t.Fatal("answered before the commit")
		}
		store.Release()
		synctest.Wait()
		if !flushed.Load() || !read.Load() || r.Err != nil {
			t.Fatal("not answered after the commit", r.Err)
		}
	})
}

// The core releases an answer when its batch is durable, even if the batch became durable before the core asked.
func TestCoreLearnsWhatIsDurable(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := newHeldStore()
		b := start(t, store, 0)
		defer b.node.Close()
		store.held = true
		w, o := b.call("a", true, setX)
		b.node.Start(w)
		p := b.node.partitions.of(w.Slot)
		ask := func() bool {
			p.mu.Lock()
			defer p.mu.Unlock()
			p.core.Receive(0, 9, &wire.Read{
				Header: wire.Header{Partition: uint16(w.Slot >> 4), Epoch: 1, ID: 1, Asker: 1}, Slot: w.Slot, Keys: []wire.KeyRead{{Ref: o.ref}},
			})
			p.readyLocked(0, nil)
			return p.core.Holds()
		}
		if !ask() {
			t.Fatal("the core answers a peer before its rows are durable")
		}
		go b.node.Finish([]*Call{w})
		synctest.Wait()
		store.Release()
		synctest.Wait()
		if p.core.Holds() || p.holds.Load() || w.Err != nil {
			t.Fatal("the core holds what is durable", w.Err)
		}
		store.held = false
		b.run(mustCall(b, "a"))
		if ask() {
			t.Fatal("the core holds what has been durable before")
		}
	})
}

func mustCall(b *bench, name string) *Call {
	c, _ := b.call(name, true, setX)
	return c
}

// The times that a step issues and reads are both the present.
func TestStepsFollowTheClock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := start(t, newHeldStore(), 0)
		defer b.node.Close()
		for range 3 {
			time.Sleep(5 * time.Second)
			r, o := b.call("a", false, nil)
			b.run(r)
			if s := b.set(0, "a", "v", 0); s.HLC.Millis() != time.Now().UnixMilli() || o.now.HLC.Millis() != time.Now().UnixMilli() {
				t.Fatalf("read at %v, stamped %v, at %d", o.now.HLC, s, time.Now().UnixMilli())
			}
		}
	})
}

// A row with a stamp ahead of the clock moves the clock, as a peer's reading would, or the key cannot be written. Neither case
// loops.
func TestRowAheadOfTheClock(t *testing.T) { synctest.Test(t, testRowAheadOfTheClock) }

func testRowAheadOfTheClock(t *testing.T) {
	for _, ahead := range []time.Duration{3 * time.Second, time.Hour} {
		store := newHeldStore()
		b := start(t, store, 0)
		slot := slotOf("a")
		at := object.HLCOf(time.Now().Add(ahead).UnixMilli())
		row := object.KeyRow{Value: object.Value{Stamp: object.Stamp{HLC: at, Node: 7, Inc: 7}, Kind: object.ValueBytes, Bytes: []byte("v")}}
		key := object.AppendRowKey(nil, object.Secret{K0: 1, K1: 2}, slot, object.KeyRef{Name: []byte("a")}, nil)
		if _, err := store.Apply([]object.Write{{Key: key, Row: row.AppendRow(nil)}}); err != nil {
			t.Fatal(err)
		}
		c, o := b.call("a", true, setX)
		b.node.Start(c)
		b.node.Finish([]*Call{c})
		if refused := ahead > time.Minute; refused != errors.Is(c.Err, request.ErrClockCeiling) || !refused && (c.Err != nil || o.now.HLC <= at) {
			t.Errorf("%v ahead: stamped %v, %v", ahead, o.now, c.Err)
		}
		b.node.Close()
	}
}

// A flush of one database drops the whole data space only if it knows that the other databases are empty.
func TestFlushKeepsWhatItCannotRead(t *testing.T) { synctest.Test(t, testFlushKeepsWhatItCannotRead) }

func testFlushKeepsWhatItCannotRead(t *testing.T) {
	store := newHeldStore()
	key := object.AppendDatabaseKey(nil, 0, 5)
	if _, err := store.Apply([]object.Write{{Key: key, Row: []byte("garbage")}}); err != nil {
		t.Fatal(err)
	}
	b := start(t, store, 0)
	defer b.node.Close()
	b.counted()
	for _, db := range []int{0, -1} {
		if err := b.node.Flush(db, quorum.Choice{}); err != nil {
			t.Fatal(err)
		}
		if row, _ := store.Get(nil, key); bytes.Equal(row, []byte("garbage")) != (db == 0) {
			t.Errorf("after the flush of %d: %q", db, row)
		}
	}
}

// Most of a thousand partitions are idle. So a partition must be small, and must not keep the last operation in memory.
func TestIdlePartitionsHoldLittle(t *testing.T) { synctest.Test(t, testIdlePartitionsHoldLittle) }

func testIdlePartitionsHoldLittle(t *testing.T) {
	core, whole := unsafe.Sizeof(dynamo.Partition{}), unsafe.Sizeof(partition{})
	t.Logf("a partition: %d bytes of core, %d around it", core, whole)
	if core+whole > 2<<10 {
		t.Error("more than 2 KiB a partition")
	}
	b := start(t, newHeldStore(), 0)
	defer b.node.Close()
	last := func() weak.Pointer[Call] {
		c := mustCall(b, "a")
		b.run(c)
		return weak.Make(c)
	}()
	runtime.GC()
	if last.Value() != nil {
		t.Error("the last operation is kept")
	}
}

// A node's memory must follow its keys, and not the number of slots and databases.
func TestEmptyNodeHoldsLittle(t *testing.T) { synctest.Test(t, testEmptyNodeHoldsLittle) }

func testEmptyNodeHoldsLittle(t *testing.T) {
	heap := func() int64 {
		var m runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&m)
		return int64(m.HeapAlloc)
	}
	before := heap()
	b := start(t, newHeldStore(), 0)
	defer b.node.Close()
	b.run(mustCall(b, "a"))
	held := heap() - before
	t.Logf("a node with one key and %d partitions holds %d KiB", len(b.node.partitions), held>>10)
	if held > 4<<20 {
		t.Error("more than 4 MiB")
	}
}

// void is Links that lose all messages, and report that no other node can be asked for the permission to write.
type void struct{ nobody }

func (void) Send(_ object.NodeID, m wire.Message) bool { return m.Kind() != wire.KindAsk }

// A blind write is stored in the step that begins it. If the store refuses it there, a call at ALL must be finished at once: no other
// node was asked, so no answer will wake it.
func TestBlindWriteThatTheStoreRefuses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := newHeldStore()
		store.refuse = errBroken
		n := silent(t, store, 3, 0, raised)
		defer n.Close()
		refused := 0
		for slot := object.Slot(0); slot < object.SlotCount; slot += 512 {
			call := &Call{Request: request.Request{
				Op: &textOp{verb: "SET", key: "k", value: "v"}, Slot: slot, Write: true, WriteLevel: quorum.Choice{Level: quorum.All},
			}}
			n.Start(call)
			finished := call.Finished
			if n.Finish([]*Call{call}); finished && !errors.Is(call.Err, errBroken) {
				t.Fatalf("slot %d: the call was finished, and nobody woke it: %v", slot, call.Err)
			}
			if errors.Is(call.Err, errBroken) {
				refused++
			}
		}
		if refused == 0 {
			t.Error("the node was the primary of no slot")
		}
	})
}

// setFieldsOp writes fields of the hash k.
type setFieldsOp []object.ElementRef

func (o setFieldsOp) Reads() object.ReadSet {
	return object.ReadSet{Keys: []object.KeyRef{{Name: []byte("k")}}, Elements: o}
}

func (setFieldsOp) Needs() request.Needs     { return request.Needs{} }
func (setFieldsOp) Outcome() request.Outcome { return request.Outcome{} }

func (o setFieldsOp) Eval(_ *object.Input, _ *object.View, m *object.Mutation) {
	m.Changes = make([]object.Change, 0, len(o))
	for _, e := range o {
		m.SetElement(0, e.Sub, nil)
	}
}

// A large write fills the heap, so each copy of its rows causes garbage collections.
func TestGarbageOfLargeTransaction(t *testing.T) { synctest.Test(t, testGarbageOfLargeTransaction) }

func testGarbageOfLargeTransaction(t *testing.T) {
	const fields, mostBytesPerField = 20_000, 8500
	c, op := newTestCluster(t, 3, 3), make(setFieldsOp, fields)
	for i := range op {
		op[i].Sub = object.Field(fmt.Appendf(nil, "%06d", i))
	}
	n, all := c.nodes[c.nodes[0].view.Primary(slotOf("k"))-1], quorum.Choice{Level: quorum.All}
	call := &Call{Request: request.Request{Op: op, Slot: slotOf("k"), Write: true, Atomic: true, ReadLevel: all, WriteLevel: all}}
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	n.Start(call)
	n.Finish([]*Call{call})
	runtime.ReadMemStats(&after)
	if got := (after.TotalAlloc - before.TotalAlloc) / fields; call.Err != nil || got > mostBytesPerField {
		t.Errorf("three nodes have allocated %d bytes for each field, want at most %d; error: %v", got, mostBytesPerField, call.Err)
	}
}
