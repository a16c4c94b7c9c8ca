package cluster

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/cluster/keyspace"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/engine/object"
)

// expiryLog is an ExpiryWatch that notes events as Redis names them.
type expiryLog struct {
	mu     sync.Mutex
	events []string
}

func (l *expiryLog) KeyExpired(key object.KeyRef) { l.add("expired", key) }

func (l *expiryLog) FieldsExpired(key object.KeyRef, last bool) {
	if l.add("hexpired", key); last {
		l.add("del", key)
	}
}

func (l *expiryLog) add(event string, key object.KeyRef) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.events = append(l.events, event+" "+string(key.Name))
}

// of returns the events of one key.
func (l *expiryLog) of(name string) string {
	l.mu.Lock()
	defer l.mu.Unlock()
	var events []string
	for _, e := range l.events {
		if event, ok := strings.CutSuffix(e, " "+name); ok {
			events = append(events, event)
		}
	}
	return strings.Join(events, " ")
}

// A key that is looked at too early lives on, with its expiry. One that has expired is told of once.
func TestOnlyExpiredKeysEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := start(t, newHeldStore(), nil, 0)
		defer b.node.Close()
		b.set(0, "k", "v", time.Hour)
		b.set(0, "for ever", "v", 0)
		var log expiryLog
		b.node.Expirer().Notify(&log)
		look := func() {
			t.Helper()
			var rows [][]byte
			for _, name := range []string{"k", "for ever"} {
				rows = append(rows, object.AppendRowKey(nil, b.node.secret, slotOf(name), object.KeyRef{Name: []byte(name)}, nil))
			}
			b.node.sweeper.Lock()
			defer b.node.sweeper.Unlock()
			_, err := b.node.sweeper.Remove(t.Context(), rows)
			if err != nil {
				t.Fatal(err)
			}
		}
		look()
		if _, ok := b.get(0, "k"); !ok || len(log.events) > 0 {
			t.Errorf("the key is there: %v; told of %q", ok, log.events)
		}
		b.node.stop() // the sweeper would take the row away
		time.Sleep(time.Hour + time.Second)
		look()
		look()
		_, gone := b.get(0, "k")
		_, there := b.get(0, "for ever")
		if gone || !there || !slices.Equal(log.events, []string{"expired k"}) {
			t.Errorf("the expired key is there: %v, the other: %v; told of %q", gone, there, log.events)
		}
	})
}

// primaryOf returns a bench on the node that is the primary of a key now.
func (c *testCluster) primaryOf(name string) *bench {
	for i, n := range c.nodes {
		if !c.Down[i].Load() && n.view.IsPrimary(slotOf(name)) {
			return &bench{t: c.t, node: n}
		}
	}
	c.t.Fatalf("%s has no primary", name)
	return nil
}

// watchExpiry returns a log of the events of all nodes.
func (c *testCluster) watchExpiry() *expiryLog {
	log := new(expiryLog)
	for _, n := range c.nodes {
		n.Expirer().Notify(log)
	}
	return log
}

// wantSwept checks that each node has so many keys, knows their size, and has no row left that its sweep would look at.
func (c *testCluster) wantSwept(keys int64) {
	c.t.Helper()
	synctest.Wait()
	for i, n := range c.nodes {
		left, _, err := n.store.ExpiredCandidates(n.NowMillis(), nil, 10)
		if got := n.Keyspace().Databases()[0].Keys; got != keys || len(left) > 0 || err != nil {
			c.t.Errorf("node %d has %d keys, want %d; expired rows: %q, %v", i, got, keys, left, err)
		}
		if got, want := n.DataBytes(), sizeOfRows(c.t, n); got != want {
			c.t.Errorf("node %d counts %d bytes, its rows have %d", i, got, want)
		}
	}
}

// Expired fields leave a cluster as they leave a standalone node: with Redis's events, once, and a few fields at a time.
func TestFieldsExpireEverywhere(t *testing.T) {
	for _, nodes := range []int{1, 3} {
		t.Run(fmt.Sprint(nodes, " nodes"), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newTestCluster(t, nodes, nodes)
				log := c.watchExpiry()
				c.primaryOf("one").expiring("one", 1, 1)
				c.primaryOf("some").expiring("some", 10, 3)
				c.primaryOf("all").expiring("all", 3*dynamo.MaxExpiryFields, 3*dynamo.MaxExpiryFields)
				c.primaryOf("most").expiring("most", 20*dynamo.MaxExpiryFields+1, 20*dynamo.MaxExpiryFields)
				time.Sleep(6 * time.Second)
				c.wantSwept(2)
				for name, want := range map[string]string{"one": "hexpired del", "some": "hexpired", "all": "hexpired del"} {
					if got := log.of(name); got != want {
						t.Errorf("%s: events %q, want %q", name, got, want)
					}
				}
				if got := strings.Fields(log.of("most")); len(got) < 20 || slices.Contains(got, "del") {
					t.Errorf("most: events %q", got)
				}
			})
		})
	}
}

// No kind of dead row keeps the sweep busy, and none makes an event.
func TestSweepComesToRest(t *testing.T) {
	for _, nodes := range []int{1, 3} {
		t.Run(fmt.Sprint(nodes, " nodes"), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newTestCluster(t, nodes, nodes)
				log := c.watchExpiry()
				write := func(name string, do func(*object.Mutation, *object.Input)) {
					b := c.primaryOf(name)
					call, _ := b.call(name, true, do)
					b.run(call)
				}
				expire := func(m *object.Mutation, in *object.Input) { m.Expire(0, in.Now()+1010) }
				count := func(m *object.Mutation, _ *object.Input) { m.Add(0, 1) }

				c.primaryOf("flushed").expiring("flushed", 3, 3)
				c.primaryOf("flushed too").set(0, "flushed too", "v", time.Second)
				c.primaryOf("flushed and written").set(0, "flushed and written", "v", time.Second)
				if err := c.nodes[0].Flush(keyspace.All, 0, Level{Level: quorum.Quorum}); err != nil {
					t.Fatal(err)
				}
				write("flushed and written", count)
				c.primaryOf("deleted").expiring("deleted", 3, 3)
				c.primaryOf("deleted").del("deleted")
				c.primaryOf("expired first").expiring("expired first", 3, 3)
				write("expired first", expire)
				c.primaryOf("emptied").setField("emptied", "f", "v", 0)
				write("emptied", expire)
				c.primaryOf("emptied").onField("emptied", "f", func(m *object.Mutation, _ *object.Input, sub []byte) { m.DropElement(0, sub) })
				write("written late", count)
				write("written late", expire)
				time.Sleep(1020 * time.Millisecond) // between two passes of the sweep
				write("written late", count)

				time.Sleep(6 * time.Second)
				c.wantSwept(2)
				if want := []string{"expired expired first"}; !slices.Equal(log.events, want) {
					t.Errorf("events %q, want %q", log.events, want)
				}
			})
		})
	}
}

// cutOff makes the node of a bench unreachable, and all others for it.
func (c *testCluster) cutOff(b *bench, down bool) { c.Down[b.node.id-1].Store(down) }

// fieldOp reads one field of a hash, or with a value writes it.
type fieldOp struct {
	key, value string
	until      int64
}

func (o *fieldOp) Reads() object.ReadSet {
	return object.ReadSet{Keys: []object.KeyRef{{Name: []byte(o.key)}}, Elements: []object.ElementRef{{Sub: object.Field([]byte("f"))}}}
}

func (o *fieldOp) Eval(in *object.Input, v *object.View, m *object.Mutation) {
	sub := object.Field([]byte("f"))
	if in.Stamp.Node != 0 {
		m.SetElementUntil(0, sub, []byte(o.value), o.until)
		return
	}
	value, _ := v.Keys[0].Element(sub)
	o.value, o.until = string(value), v.Keys[0].ElementExpiry(sub)
}

func (b *bench) at(level quorum.Level, o *fieldOp) *fieldOp {
	b.t.Helper()
	b.run(&Call{Request: dynamo.Request{Op: o, Slot: slotOf(o.key), Write: o.value != "", ReadLevel: Level{Level: level}, WriteLevel: Level{Level: level}}})
	return o
}

// A primary that has missed an HPERSIST does not remove the field.
func TestSweepAfterMissedPersist(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newTestCluster(t, 3, 3)
		log := c.watchExpiry()
		first := c.primaryOf("h")
		first.setField("h", "f", "kept", 10*time.Second)
		synctest.Wait()
		c.cutOff(first, true)
		time.Sleep(5 * time.Second)
		second := c.primaryOf("h")
		second.onField("h", "f", func(m *object.Mutation, _ *object.Input, sub []byte) { m.ExpireElement(0, sub, 0) })
		time.Sleep(10 * time.Second)
		c.cutOff(second, true) // with its hint
		c.cutOff(first, false)
		time.Sleep(10 * time.Second)
		if got := first.at(quorum.One, &fieldOp{key: "h"}); got.value != "kept" || got.until != 0 || len(log.events) > 0 {
			t.Errorf("the field is %+v; events %q", got, log.events)
		}
	})
}

// The removal of an expired field does not touch a later write that it has not seen, nor that write's expiry.
func TestSweepSparesUnseenWrite(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newTestCluster(t, 3, 3)
		log := c.watchExpiry()
		first := c.primaryOf("h")
		first.setField("h", "f", "old", time.Second)
		synctest.Wait()
		for i := range c.Down { // nobody has a quorum
			c.Down[i].Store(true)
		}
		time.Sleep(5 * time.Second)
		until := first.node.NowMillis() + 1_000_000
		first.at(quorum.One, &fieldOp{key: "h", value: "new", until: until})
		time.Sleep(time.Second)
		for i, n := range c.nodes {
			c.Down[i].Store(n == first.node)
		}
		time.Sleep(10 * time.Second)
		c.cutOff(first, false)
		time.Sleep(10 * time.Second)
		if got := first.at(quorum.All, &fieldOp{key: "h"}); got.value != "new" || got.until != until || log.of("h") != "hexpired del" {
			t.Errorf("the field is %+v; events %q", got, log.events)
		}
		c.wantSwept(1)
	})
}

// A replica that learns of a flush and of a key's new value in one batch counts the key once.
func TestCountsAfterMissedFlush(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newTestCluster(t, 3, 3)
		first := c.primaryOf("h")
		first.setField("h", "f", "old", 0)
		synctest.Wait()
		c.cutOff(first, true)
		time.Sleep(5 * time.Second)
		second := c.primaryOf("h")
		if err := second.node.Flush(keyspace.All, 0, Level{Level: quorum.Quorum}); err != nil {
			t.Fatal(err)
		}
		second.setField("h", "f", "newer", 0)
		c.cutOff(first, false)
		second.at(quorum.All, &fieldOp{key: "h"})
		time.Sleep(time.Minute)
		c.wantSwept(1)
	})
}
