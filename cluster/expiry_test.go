package cluster

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/keyspace"
	"github.com/rondokv/rondo/cluster/keyspace/evict"
	"github.com/rondokv/rondo/cluster/keyspace/expiry"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/datatype/stream"
	"github.com/rondokv/rondo/internal/stdx"
)

// expiryLog notes events as Redis names them.
type expiryLog struct {
	mu     sync.Mutex
	events []string
}

func (l *expiryLog) removed(r expiry.Removal) {
	switch r.Cause {
	case expiry.KeyExpired:
		l.add("expired", r.Key)
	case expiry.FieldsExpired:
		l.add("hexpired", r.Key)
	case expiry.LastFieldsExpired:
		l.add("hexpired", r.Key)
		l.add("del", r.Key)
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
		b := start(t, newHeldStore(), 0)
		defer b.node.Close()
		b.set(0, "k", "v", time.Hour)
		b.set(0, "for ever", "v", 0)
		var log expiryLog
		b.node.Expirer().NotifyRemovals(log.removed)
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
		n.Expirer().NotifyRemovals(log.removed)
	}
	return log
}

// wantSwept checks that each node has so many keys, knows their size, and has no row left that its sweep would look at.
func (c *testCluster) wantSwept(keys int64) {
	c.t.Helper()
	synctest.Wait()
	for i, n := range c.nodes {
		var left []string
		err := n.store.Scan(nil, []byte{object.SpaceData + 1}, func(key, row []byte) bool {
			if at, ok := object.PeekExpiry(row); ok && at < n.NowMillis() {
				left = append(left, string(key))
			}
			return true
		})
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
				c.primaryOf("all").expiring("all", 3*request.MaxExpiryFields, 3*request.MaxExpiryFields)
				c.primaryOf("most").expiring("most", 20*request.MaxExpiryFields+1, 20*request.MaxExpiryFields)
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
				if err := c.nodes[0].Flush(0, quorum.Choice{Level: quorum.Quorum}); err != nil {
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

func (*fieldOp) Needs() request.Needs     { return request.Needs{} }
func (*fieldOp) Outcome() request.Outcome { return request.Outcome{} }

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
	b.run(&Call{Request: request.Request{Op: o, Slot: slotOf(o.key), Write: o.value != "", ReadLevel: quorum.Choice{Level: level}, WriteLevel: quorum.Choice{Level: level}}})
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
		if err := second.node.Flush(0, quorum.Choice{Level: quorum.Quorum}); err != nil {
			t.Fatal(err)
		}
		second.setField("h", "f", "newer", 0)
		c.cutOff(first, false)
		second.at(quorum.All, &fieldOp{key: "h"})
		time.Sleep(time.Minute)
		c.wantSwept(1)
	})
}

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
		b := start(t, newHeldStore(), 0)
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
		b := start(t, newHeldStore(), 0)
		defer b.node.Close()
		var log expiryLog
		b.node.Expirer().NotifyRemovals(log.removed)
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

func (*rowLog) Watches() bool                 { return true }
func (*rowLog) Receive(object.NodeID, []byte) {}

func (*rowLog) Flushed() {}
func (l *rowLog) Changed(keys [][]byte, _ any) {
	for _, key := range keys {
		l.changed = append(l.changed, string(key))
	}
}

// Clients keep copies of hashes, so they must hear when fields go.
func TestExpiredFieldsAreToldOf(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := start(t, newHeldStore(), 0)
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
		b := start(t, newHeldStore(), 0)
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

func (*counting) Needs() request.Needs     { return request.Needs{} }
func (*counting) Outcome() request.Outcome { return request.Outcome{} }

func (o *counting) Eval(_ *object.Input, v *object.View, _ *object.Mutation) {
	o.count = v.Keys[0].Count(object.SubHashField)
}

// What it took a walk to find out is known to the next who asks, and the next write stores it.
func TestCountAfterExpiryLasts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := newHeldStore()
		b := start(t, store, 0)
		b.expiring("h", 2000, 5)
		b.node.Close()
		b = start(t, store, 0) // the hash's timetable was only in memory
		defer b.node.Close()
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
			b.run(&Call{Request: request.Request{Op: o, Slot: slotOf("h")}})
			if o.count != 1995 {
				t.Errorf("%d fields", o.count)
			}
		}
		if write(); stored().Count != 1995 || stored().Expires != 0 {
			t.Errorf("stored after a walk and a write: %+v", stored())
		}
	})
}

// One primary is seconds behind. Writers wait on all nodes, but only if they outrun its sweep, and only until it has caught up.
func TestWritersWaitForTheSweep(t *testing.T) {
	for _, tc := range []struct {
		name          string
		nodes, writes int
		cutOff, wait  bool
	}{
		{name: "standalone", nodes: 1, writes: 14_000, wait: true},
		{name: "cluster", nodes: 2, writes: 14_000, wait: true},
		{name: "light traffic", nodes: 1, writes: 1000},
		{name: "no quorum", nodes: 2, writes: 14_000, cutOff: true},
	} {
		t.Run(tc.name, func(t *testing.T) {
			if testing.Short() && tc.nodes == 1 && tc.wait {
				t.Skip("runs only without -short")
			}
			synctest.Test(t, func(t *testing.T) {
				c := newTestCluster(t, tc.nodes, tc.nodes)
				b := c.primaryOf("h")
				s := b.node.sweeper
				wantDelay := func(want bool) {
					t.Helper()
					synctest.Wait()
					for i, n := range c.nodes {
						if delay := n.Expirer().Delay(); delay > 0 != want {
							t.Errorf("node %d delays writers by %v", i, delay)
						}
					}
				}
				s.Lock()
				b.expiring("h", 2*expiry.PassRows+1, 2*expiry.PassRows+1)
				time.Sleep(7 * time.Second)
				s.Pass(t.Context())
				if lag := s.Expirer.Lag(); lag < time.Second {
					t.Errorf("the lag is %v", lag)
				}
				for i, left := 0, tc.writes; left > 0; i++ {
					if name := fmt.Sprint("new", i); b.node.view.IsPrimary(slotOf(name)) {
						b.expiring(name, 1000, 1000)
						left -= 1000
					}
				}
				c.cutOff(b, tc.cutOff)
				s.Pass(t.Context())
				wantDelay(tc.wait)
				s.Unlock()
				time.Sleep(2 * time.Second)
				wantDelay(false)
			})
		})
	}
}

// Peers learn of a new delay once in an interval, and of its end at once.
func TestDelaysAreSentRarely(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newTestCluster(t, 2, 2)
		s := c.nodes[0].sweeper
		s.Lock()
		defer s.Unlock()
		for i, step := range []struct{ pause, delay, want time.Duration }{{time.Second, 1, 1}, {0, 2, 1}, {expiry.Interval, 3, 3}, {0, 0, 0}} {
			time.Sleep(step.pause)
			s.Delays.Announce(step.delay)
			synctest.Wait()
			if own, peer := s.Expirer.Delay(), c.nodes[1].Expirer().Delay(); own != step.delay || peer != step.want {
				t.Errorf("step %d: the delays are %v and %v, want %v and %v", i, own, peer, step.delay, step.want)
			}
		}
	})
}

// expiringSet writes a key that expires after a minute.
type expiringSet struct{ key [1]object.KeyRef }

func (o *expiringSet) Reads() object.ReadSet { return object.ReadSet{Keys: o.key[:], Blind: true} }

func (*expiringSet) Needs() request.Needs     { return request.Needs{} }
func (*expiringSet) Outcome() request.Outcome { return request.Outcome{} }

func (*expiringSet) Eval(_ *object.Input, _ *object.View, m *object.Mutation) {
	m.Set(0, []byte("v"), time.Now().Add(time.Minute).UnixMilli())
}

func setExpiring(t *testing.T, n *Node, key string, level quorum.Level) {
	t.Helper()
	op, at := &expiringSet{key: [1]object.KeyRef{{Name: []byte(key)}}}, quorum.Choice{Level: level}
	call := &Call{Request: request.Request{Op: op, Slot: slotOf(key), Write: true, ReadLevel: at, WriteLevel: at}}
	n.Start(call)
	if n.Finish([]*Call{call}); call.Err != nil {
		t.Fatal(call.Err)
	}
}

// Keys that need a majority do not hide the keys that can be evicted, although the policy prefers them.
func TestEvictionPassesOverKeysThatNeedAMajority(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const sessions, pages = 400, 100
		c := newTestCluster(t, 3, 3, func(o *Options) {
			o.Rules.WriteLevel = func(name []byte) quorum.Choice {
				if name[0] == 'p' {
					return quorum.Choice{Level: quorum.One}
				}
				return quorum.Choice{Level: quorum.Quorum}
			}
		})
		n := c.nodes[0]
		c.Down[1].Store(true)
		c.Down[2].Store(true)
		for i := range sessions {
			setExpiring(t, n, fmt.Sprint("session", i), quorum.One)
		}
		limit := evict.Limit{Bytes: n.DataBytes(), Policy: evict.VolatileTTL.String(), Samples: 5}
		time.Sleep(time.Second)
		for i := range pages {
			setExpiring(t, n, fmt.Sprint("page", i), quorum.One)
		}
		n.evictor.SetLimit(limit)
		if time.Sleep(time.Second); n.DataBytes() > limit.Bytes || n.counts.Keys(0) != sessions {
			t.Errorf("%d keys are left, with %d of %d bytes", n.counts.Keys(0), n.DataBytes(), limit.Bytes)
		}
		for i := range 2 * pages {
			setExpiring(t, n, fmt.Sprint("session", sessions+i), quorum.One)
			time.Sleep(10 * time.Millisecond)
		}
		if time.Sleep(2 * time.Second); !n.evictor.Full() {
			t.Errorf("writes are accepted with %d of %d bytes", n.DataBytes(), limit.Bytes)
		}
	})
}

// A node without a majority evicts and sweeps the keys of a cache that clients may write, and no other keys.
func TestRemovalWithoutMajority(t *testing.T) {
	for _, tc := range []struct {
		name         string
		replicas     int
		policy       evict.Policy
		level        quorum.Level // of the keys
		cache        bool         // the keys have the rule "cache"
		client, past quorum.Level // of a write after and before the failure; 0: none
		removes      bool
	}{
		{name: "keys at ONE", replicas: 3, policy: evict.VolatileLRU, level: quorum.One, removes: true},
		{name: "keys at QUORUM", replicas: 2, policy: evict.AllKeysLRU, level: quorum.Quorum},
		{name: "a client at ONE", replicas: 3, policy: evict.AllKeysLRU, level: quorum.Quorum, client: quorum.One, removes: true},
		{name: "a majority may have persisted the keys", replicas: 3, policy: evict.VolatileLRU, level: quorum.Quorum, client: quorum.One},
		{name: "each majority has this node", replicas: 2, policy: evict.VolatileLRU, level: quorum.Quorum, client: quorum.One, removes: true},
		{name: "the keys may be leases", replicas: 2, policy: evict.AllKeysLRU, level: quorum.One, past: quorum.Linear},
		{name: "no cache", replicas: 2, level: quorum.One, client: quorum.One},
		{name: "a cache rule", replicas: 2, level: quorum.One, cache: true, removes: true},
	} {
		for _, sweep := range []bool{false, true} {
			if !sweep && tc.policy == evict.None {
				continue
			}
			t.Run(fmt.Sprintf("%s/sweep=%v", tc.name, sweep), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					c := newTestCluster(t, tc.replicas, tc.replicas, func(o *Options) {
						o.Rules.WriteLevel = func([]byte) quorum.Choice { return quorum.Choice{Level: tc.level} }
						if tc.cache {
							o.Rules.Lifetime = func([]byte) int64 { return time.Hour.Milliseconds() }
						}
					})
					n := c.nodes[0]
					key := "k"
					for !n.view.IsPrimary(slotOf(key)) {
						key += "k"
					}
					setExpiring(t, n, key, max(tc.past, quorum.Quorum))
					time.Sleep(time.Second)
					for i := 1; i < tc.replicas; i++ {
						c.Down[i].Store(true)
					}
					time.Sleep(50 * time.Second)
					if tc.client != 0 {
						setExpiring(t, n, "other", tc.client)
					}
					limit := evict.Limit{Bytes: 1, Policy: tc.policy.String(), Samples: 5}
					if sweep {
						limit.Bytes = 0
					}
					n.evictor.SetLimit(limit)
					kept := func() bool { return n.counts.In(slotOf(key), 0).Keys == 1 }
					if sweep {
						if time.Sleep(12 * time.Second); !kept() {
							t.Error("the sweep has not waited for a majority")
						}
					}
					if time.Sleep(4 * time.Second); kept() == tc.removes {
						t.Errorf("the key is kept: %v", kept())
					}
				})
			})
		}
	}
}

// The release check also runs this test under the race detector.
func TestWorkersShareTheWaitForAMajority(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newTestCluster(t, 2, 2, func(o *Options) {
			o.Rules.WriteLevel = func([]byte) quorum.Choice { return quorum.Choice{Level: quorum.One} }
			o.Rules.Lifetime = func([]byte) int64 { return time.Hour.Milliseconds() }
		})
		time.Sleep(time.Second)
		c.Down[1].Store(true)
		stdx.Parallel(4, func(worker int) {
			time.Sleep(time.Duration(worker) * time.Second)
			for second := worker; second < 8; second++ {
				level := c.nodes[0].sweeper.Levels.OfSweep(object.RowKey{})
				if alone := level == quorum.One; alone != (second >= 5) {
					t.Errorf("after %d s, worker %d sweeps at %v", second, worker, level)
				}
				time.Sleep(time.Second)
			}
		})
	})
}

// trimmedLog stores a stream of 1,200 entries of which the last 10 show.
func (b *bench) trimmedLog() {
	b.t.Helper()
	c, o := b.call("log", true, func(m *object.Mutation, in *object.Input) {
		s := stream.New(in, 0)
		for ms := range uint64(1200) {
			s.Add(m, stream.ID{Ms: ms + 1}, [][]byte{[]byte("line"), make([]byte, 1000)})
		}
		s.Trim(m, stream.ID{Ms: 1190})
	})
	for ms := range uint64(1200) {
		o.subs = append(o.subs, stream.EntrySub(stream.ID{Ms: ms + 1}))
	}
	b.run(c)
	synctest.Wait()
	if size := b.node.DataBytes(); size < 1_200_000 {
		b.t.Fatalf("the stream has only %d bytes before its purge", size)
	}
}

func (b *bench) wantPurged() {
	b.t.Helper()
	if size := b.node.DataBytes(); size < 10_000 || size > 12_000 {
		b.t.Errorf("10 entries count as %d bytes", size)
	}
	var list expiry.Leftovers
	err := expiry.NewLeftoverSearch(&b.node.sweeper.Options, &list).Pass(b.t.Context(), time.Now())
	key, listed := list.Take()
	if err != nil || listed {
		b.t.Errorf("another search lists %q: %v", key.Row, err)
	}
}

func TestPurgeResumesAfterRestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := start(t, newHeldStore(), 0)
		b.trimmedLog()
		b.node.Close()
		b = start(t, b.store, object.HLC(b.raise.Load()))
		defer b.node.Close()
		time.Sleep(2 * expiry.SearchTick)
		b.wantPurged()
	})
}

func TestPurgeResumesAtNewPrimary(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newTestCluster(t, 3, 3)
		time.Sleep(2*expiry.SearchTick + expiry.Interval/2)
		first := c.primaryOf("log")
		first.trimmedLog()
		for _, n := range c.nodes {
			n.sweeper.Leftovers.Take()
		}
		c.cutOff(first, true)
		time.Sleep(expiry.SearchDelay + 5*expiry.SearchTick)
		c.primaryOf("log").wantPurged()
	})
}
