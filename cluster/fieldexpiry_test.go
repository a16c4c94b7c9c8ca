package cluster

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/cluster/keyspace"
	"github.com/rondokv/rondo/engine/object"
)

// expiring makes a hash of which the first fields expire in five seconds.
func (b *bench) expiring(name string, fields, expire int) {
	b.t.Helper()
	c, o := b.call(name, true, func(m *object.Mutation, in *object.Input) {
		for i := range fields {
			at := int64(0)
			if i < expire {
				at = in.Now() + 5000
			}
			m.SetElementUntil(0, object.Field(fmt.Append(nil, i)), []byte("v"), at)
		}
	})
	for i := range fields {
		o.subs = append(o.subs, object.Field(fmt.Append(nil, i)))
	}
	b.run(c)
}

// The sweep removes fields that have expired, many at once or one by one, and a key with its last field.
func TestExpiredFieldsGo(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := start(t, newHeldStore(), nil, 0)
		defer b.node.Close()
		b.expiring("some", 10, 3)
		b.expiring("all", 10, 10)
		b.expiring("long", 10_500, 20)
		if size, _ := b.node.Keyspace().Size(keyspace.All, 0); size != 3 || b.store.len() != 10_520+3 {
			t.Fatalf("%d keys, %d rows", size, b.store.len())
		}
		time.Sleep(30 * time.Second)
		synctest.Wait()
		if size, _ := b.node.Keyspace().Size(keyspace.All, 0); size != 2 || b.store.len() != 7+10_480+2 {
			t.Errorf("%d keys, %d rows", size, b.store.len())
		}
		if n := b.node.Expirer().Count(); n != 0 {
			t.Errorf("%d keys count as expired, whose fields did", n)
		}
		for name, want := range map[string]uint64{"some": 7, "long": 10_480} {
			row, err := b.store.Get(nil, object.AppendRowKey(nil, b.node.secret, slotOf(name), object.KeyRef{Name: []byte(name)}, nil))
			var k object.KeyRow
			if err != nil || k.DecodeRow(row) != nil || k.Summaries[0].Count != want {
				t.Errorf("%s: the key row says %+v, %v", name, k.Summaries, err)
			}
		}
	})
}

// A standalone node removes expired keys and fields on a full disk too, although removing some fields of a hash stores its key row.
func TestExpiryOnFullDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := start(t, newHeldStore(), nil, 0)
		defer b.node.Close()
		var log expiryLog
		b.node.Expirer().Notify(&log)
		b.set(0, "string", "v", 5*time.Second)
		b.expiring("some", 10, 3)
		b.expiring("all", 300, 300)
		b.store.full.Store(true)
		time.Sleep(6 * time.Second)
		synctest.Wait()
		if size, _ := b.node.Keyspace().Size(keyspace.All, 0); size != 1 || b.store.len() != 7+1 {
			t.Errorf("%d keys, %d rows", size, b.store.len())
		}
		slices.Sort(log.events)
		if want := []string{"del all", "expired string", "hexpired all", "hexpired some"}; !slices.Equal(log.events, want) {
			t.Errorf("events %q, want %q", log.events, want)
		}
		c, _ := b.call("some", true, func(m *object.Mutation, _ *object.Input) { m.Set(0, []byte("v"), 0) })
		b.node.Start(c)
		if b.node.Finish([]*Call{c}); c.Err == nil {
			t.Error("the full disk accepted a client's write")
		}
	})
}

// rowLog is a RowWatch that notes the keys. It is used under the mutex of one partition.
type rowLog struct{ changed []string }

func (*rowLog) Watches() bool { return true }
func (*rowLog) Flushed()      {}
func (l *rowLog) Changed(keys [][]byte, _ any) {
	for _, key := range keys {
		l.changed = append(l.changed, string(key))
	}
}

// Clients keep copies of hashes, so they must hear when fields go.
func TestExpiredFieldsAreToldOf(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := start(t, newHeldStore(), nil, 0)
		defer b.node.Close()
		b.expiring("some", 10, 3)
		var log rowLog
		b.node.WatchRows(&log)
		time.Sleep(30 * time.Second)
		synctest.Wait()
		if !slices.Contains(log.changed, "some") {
			t.Errorf("told of %q", log.changed)
		}
	})
}

// Where nothing removes them, scans do not show a key of which only expired fields are left.
func TestScansLeaveOutExpiredHashes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := start(t, newHeldStore(), nil, 0)
		defer b.node.Close()
		b.expiring("some", 10, 3)
		b.expiring("all", 10, 10)
		b.node.stop() // the sweep
		time.Sleep(6 * time.Second)
		if got := b.scanAll(0, 10); !slices.Equal(got, []string{"some"}) {
			t.Errorf("a scan finds %v", got)
		}
		if b.store.len() != 22 {
			t.Errorf("%d rows are left", b.store.len())
		}
	})
}

// counting is an operation that is shown how many fields a hash has.
type counting struct {
	op
	count int
}

func (o *counting) Reads() object.ReadSet {
	return object.ReadSet{Keys: []object.KeyRef{o.ref}, Elements: []object.ElementRef{{Count: true}}}
}

func (o *counting) Eval(_ *object.Input, v *object.View, _ *object.Mutation) {
	o.count = v.Keys[0].Count(object.SubHashField)
}

// What it took a walk to find out is known to the next who asks, and the next write stores it.
func TestCountAfterExpiryLasts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := start(t, newHeldStore(), nil, 0)
		defer b.node.Close()
		b.expiring("h", 2000, 5)
		b.node.stop() // the sweep
		time.Sleep(6 * time.Second)
		stored := func() object.Summary {
			row, err := b.store.Get(nil, object.AppendRowKey(nil, b.node.secret, slotOf("h"), object.KeyRef{Name: []byte("h")}, nil))
			var k object.KeyRow
			if err != nil || k.DecodeRow(row) != nil {
				t.Fatal(err)
			}
			return k.Summaries[0]
		}
		write := func() {
			c, o := b.call("h", true, func(m *object.Mutation, _ *object.Input) { m.SetElement(0, object.Field([]byte("7")), nil) })
			o.subs = [][]byte{object.Field([]byte("7"))}
			b.run(c)
		}
		if write(); stored().Count != 2000 {
			t.Fatalf("a write has counted: %+v", stored())
		}
		for range 2 {
			o := &counting{op: op{ref: object.KeyRef{Name: []byte("h")}}}
			b.run(&Call{Request: dynamo.Request{Op: o, Slot: slotOf("h")}})
			if o.count != 1995 {
				t.Errorf("%d fields", o.count)
			}
		}
		if write(); stored().Count != 1995 || stored().Expires != 0 {
			t.Errorf("stored after a walk and a write: %+v", stored())
		}
	})
}
