package cluster

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/cluster/keyspace"
	"github.com/rondokv/rondo/cluster/keyspace/expiry"
	"github.com/rondokv/rondo/cluster/keyspace/keycount"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/rows"
	"github.com/rondokv/rondo/cluster/rows/inventory"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/test/testseed"
)

// setField writes one field of a hash; a ttl of 0 is none.
func (b *bench) setField(name, field, value string, ttl time.Duration) {
	b.t.Helper()
	b.onField(name, field, func(m *object.Mutation, in *object.Input, sub []byte) {
		m.SetElementUntil(0, sub, []byte(value), int64(one(ttl > 0))*(in.Now()+ttl.Milliseconds()))
	})
}

func (b *bench) onField(name, field string, do func(m *object.Mutation, in *object.Input, sub []byte)) {
	b.t.Helper()
	sub := object.Field([]byte(field))
	c, o := b.call(name, true, func(m *object.Mutation, in *object.Input) { do(m, in, sub) })
	o.subs = [][]byte{sub}
	b.run(c)
}

// sizeOfRows is the slow twin of Node.DataBytes. It reads every element, and takes no size from a key row. REQUIRES: nothing has expired.
func sizeOfRows(t testing.TB, n *Node) (sum int64) {
	t.Helper()
	var k object.KeyState
	err := n.store.Scan([]byte{object.SpaceData}, []byte{object.SpaceData + 1}, func(key, row []byte) bool {
		rk, err := object.ParseRowKey(key)
		var e object.ElementRow
		switch {
		case err != nil || rk.Database:
		case len(rk.Sub) == 0:
			k = object.KeyState{Database: n.partitions.of(rk.Slot).tombstoneLocked(rk.Ref.DB)}
			if err = k.Row.DecodeRow(bytes.Clone(row)); k.Row.Stored(k.Database) {
				sum += int64(len(key) + len(row))
			}
			k.Look(n.clock.Read())
		default:
			err = e.DecodeRow(row)
			if value, _, ok := k.Shown(&object.ElementState{Sub: rk.Sub, Row: e}); ok {
				first := object.ElementRow{Stamp: e.Stamp, Value: value}
				sum += int64(len(key) + first.EncodedLen())
			}
		}
		if err != nil {
			t.Error(err)
		}
		return true
	})
	if err != nil {
		t.Fatal(err)
	}
	return sum
}

func (b *bench) wantExactSize(when string) {
	b.t.Helper()
	synctest.Wait()
	if got, want := b.node.DataBytes(), sizeOfRows(b.t, b.node); got != want {
		b.t.Fatalf("%s: %d bytes are counted, the rows have %d", when, got, want)
	}
}

// writeAtRandom makes one change of a few keys, whose hashes grow past what is packed, and shrink again.
func (b *bench) writeAtRandom(r *rand.Rand) {
	name, field, value := fmt.Sprint("k", r.IntN(5)), fmt.Sprint(r.IntN(40)), strings.Repeat("v", r.IntN(1<<r.IntN(11)))
	ttl := time.Duration(r.IntN(8)/7*(1+r.IntN(3))) * time.Second
	switch verb := r.IntN(200); {
	case verb == 0:
		if err := b.node.Flush(r.IntN(3)-1, quorum.Choice{}); err != nil {
			b.t.Fatal(err)
		}
	case verb < 3:
		b.del(name)
	case verb < 6:
		c, _ := b.call(name, true, func(m *object.Mutation, in *object.Input) { m.Expire(0, in.Now()+1000) })
		b.run(c)
	case verb < 20:
		b.set(uint8(r.IntN(2)), "s"+name, value, ttl)
	case verb < 40:
		b.onField(name, "n"+field, func(m *object.Mutation, _ *object.Input, sub []byte) { m.AddToElement(0, sub, 77) })
	case verb < 80:
		b.onField(name, field, func(m *object.Mutation, _ *object.Input, sub []byte) { m.DropElement(0, sub) })
	default:
		b.setField(name, field, value, ttl)
	}
}

// The counted size is that of the rows after every kind of write, after expiry, and after clean and unclean restarts.
func TestSizeIsExact(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := rand.New(rand.NewPCG(1, 2))
		b := start(t, newHeldStore(), 0)
		defer func() { b.node.Close() }()
		writes := testseed.Size(250, 30)
		for round := range 6 {
			for i := range writes {
				b.writeAtRandom(r)
				b.wantExactSize(fmt.Sprint("write ", i, " of round ", round))
			}
			time.Sleep(4 * time.Second)
			b.wantExactSize("after expiry")
			b.node.Close()
			if round%3 > 0 {
				withoutSides(t, b.store)
			}
			b = start(t, b.store, b.node.Latest())
			b.writeAtRandom(r) // perhaps while the keys are being counted
			b.wantExactSize("after a restart")
		}
	})
}

// Counting ends whatever the number of keys in a partition is.
func TestCountWholeChunks(t *testing.T) { synctest.Test(t, testCountWholeChunks) }

func testCountWholeChunks(t *testing.T) {
	for _, keys := range []int{keycount.StepRows, 2 * keycount.StepRows} {
		b := start(t, newHeldStore(), 0)
		for i := range keys {
			b.set(0, fmt.Sprintf("%05dx", i), "v", 0) // all in one slot
		}
		b.node.Close()
		b = start(t, withoutSides(t, b.store), b.node.Latest())
		b.counted()
		b.node.Close()
		if got := b.node.counts.Keys(0); got != int64(keys) {
			t.Errorf("%d keys are counted of %d", got, keys)
		}
	}
}

// withoutSides leaves a store as an older build does.
func withoutSides(t *testing.T, s *heldStore) *heldStore {
	t.Helper()
	if _, err := s.DropRange([]byte{object.SpaceExpiry}, []byte{object.SpaceJournal + 1}, nil); err != nil {
		t.Fatal(err)
	}
	return s
}

// withoutSizes rewrites the key rows of a store as format 3 has them.
func withoutSizes(t *testing.T, s *heldStore) {
	t.Helper()
	for key, row := range s.rows {
		var r object.KeyRow
		if k := []byte(key); k[0] != object.SpaceData || len(k) <= 4 || object.KeyRowLen(k) != 0 { // not a key row
			continue
		}
		if err := r.DecodeRow(row); err != nil {
			t.Fatal(err)
		}
		for i := range r.Summaries {
			r.Summaries[i].Bytes = 0
			r.Summaries[i].Partial = len(r.Packed) == 0
		}
		s.rows[key] = r.AppendRow(nil)
	}
}

// Collections of older store formats get their size in the background, also while they are written.
func TestOldCollectionsAreMeasured(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := start(t, newHeldStore(), 0)
		for _, name := range []string{"idle", "written", "replaced", "deleted"} {
			b.hash(name, 1000, 0)
		}
		b.hash("packed", 3, 0)
		b.node.Close()
		withoutSizes(t, b.store)

		b = start(t, b.store, b.node.Latest()) // with stored counts nothing is measured in the background
		measure := func(name string, meanwhile func()) {
			t.Helper()
			key := object.AppendRowKey(nil, b.node.secret, slotOf(name), object.KeyRef{Name: []byte(name)}, nil)
			wait, err := b.node.counter.ToUpgrade(t.Context(), b.node.view.PartitionOf(slotOf(name)), meanwhile).Measure(key)
			if wait != nil {
				err = wait()
			}
			if err != nil {
				t.Fatal(err)
			}
		}
		b.setField("written", "before", strings.Repeat("x", 5000), 0)
		measure("written", func() { b.setField("written", "before", "short", 0) })
		measure("deleted", func() { b.del("deleted") })
		measure("replaced", func() {
			b.del("replaced")
			b.hash("replaced", 500, 0)
		})
		b.node.Close()

		b = start(t, withoutSides(t, b.store), b.node.Latest())
		defer b.node.Close()
		b.wantExactSize("after the upgrade")
	})
}

// Digests that follow writes, flushes and expiry equal those of a recount.
func TestDigestsFollowTheRows(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, r := start(t, newHeldStore(), 0), rand.New(rand.NewPCG(1, 2))
		b.set(2, "lasting", "v", 0)
		b.node.Close()
		for range 3 {
			b = start(t, withoutSides(t, b.store), b.node.Latest())
			for range 200 {
				b.writeAtRandom(r)
			}
			time.Sleep(5 * time.Second) // of the bubble's clock: keys expire
			b.wantExactSize("after expiry")
			b.node.Close()
			followed := listCounts(&b.node.counts)
			b = start(t, withoutSides(t, b.store), b.node.Latest())
			synctest.Wait()
			b.node.Close()
			if followed == nil || !slices.Equal(followed, listCounts(&b.node.counts)) {
				t.Fatal("a recount gives other counts or digests")
			}
		}
	})
}

// listCounts describes the counts and the digest of each slot that has keys. It returns nil while keys are being counted.
func listCounts(c *keyspace.Counts) (lines []string) {
	if !c.Complete() {
		return nil
	}
	lines = []string{}
	for db := range uint8(object.DBCount) {
		for slot := object.Slot(0); slot < object.SlotCount && c.Keys(db) > 0; slot++ {
			if in := c.In(slot, db); in.Keys != 0 {
				lines = append(lines, fmt.Sprint(db, slot, in, c.Digest(slot, db)))
			}
		}
	}
	return lines
}

// wantExactIndex checks that the expiry index has one entry for each expiring row, and no other.
func wantExactIndex(t *testing.T, n *Node, when string) {
	t.Helper()
	synctest.Wait()
	var got, want []string
	err := n.store.Scan([]byte{object.SpaceData}, []byte{object.SpaceExpiry + 1}, func(key, row []byte) bool {
		if key[0] == object.SpaceExpiry {
			got = append(got, string(key))
		} else if at, ok := object.PeekExpiry(row); ok {
			slot, _, _ := object.ParseScanKey(key)
			want = append(want, string(inventory.Entry{At: at, Row: key}.AppendKey(nil, n.partitions.firstSlot(n.partitions.of(slot).number))))
		}
		return true
	})
	slices.Sort(want)
	if err != nil || !slices.Equal(got, want) {
		t.Fatalf("%s: the index has %d entries, which are not those of the %d expiring rows: %v", when, len(got), len(want), err)
	}
}

func TestIndexDoesNotGrow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, r := start(t, newHeldStore(), 0), rand.New(rand.NewPCG(3, 4))
		defer b.node.Close()
		for i := range testseed.Size(400, 100) {
			b.writeAtRandom(r)
			b.set(0, "sliding", "v", time.Duration(1+r.IntN(9))*time.Hour)
			b.setField("fields", "sliding", "v", time.Duration(r.IntN(9))*time.Hour)
			b.set(0, fmt.Sprint("deleted", i), "v", time.Hour)
			b.del(fmt.Sprint("deleted", i))
			wantExactIndex(t, b.node, fmt.Sprint("write ", i))
		}
		b.set(3, "flushed", "v", time.Hour)
		if err := b.node.Flush(3, quorum.Choice{}); err != nil {
			t.Fatal(err)
		}
		for i := range keycount.StepRows + 50 {
			b.setField("large", fmt.Sprint(i), "v", time.Hour)
		}
		b.del("large")
		time.Sleep(keycount.TidyInterval + time.Second)
		wantExactIndex(t, b.node, "after a flush and the deletion of a large hash")
	})
}

func TestWrongInventoryIsRebuilt(t *testing.T) {
	slot := slotOf("00000x")
	totals := append(object.AppendSideKey(nil, object.SpaceCounts, slot), 0)
	for name, c := range map[string]struct {
		damage  object.Write
		checked bool // only a check finds it
	}{
		"garbled totals":  {damage: object.Write{Key: totals, Row: []byte("garbage")}},
		"missing state":   {damage: object.Write{Key: []byte{object.SpaceCounts}, End: totals}},
		"missing totals":  {object.Write{Key: totals}, true},
		"missing entries": {object.Write{Key: []byte{object.SpaceExpiry}, End: []byte{object.SpaceExpiry + 1}}, true},
	} {
		synctest.Test(t, func(t *testing.T) {
			b := start(t, newHeldStore(), 0)
			for i := range 100 {
				b.set(0, fmt.Sprintf("%05dx", i), "v", time.Hour)
			}
			b.node.Close()
			if _, err := b.store.Apply([]object.Write{c.damage}); err != nil {
				t.Fatal(err)
			}
			b = start(t, b.store, b.node.Latest())
			defer b.node.Close()
			for _, want := range []bool{c.checked, false} {
				synctest.Wait()
				if wrong, err := b.node.counter.CheckSlot(t.Context(), slot, func(int) {}); wrong != want || err != nil {
					t.Errorf("%s: the check finds a mistake: %v, want %v: %v", name, wrong, want, err)
				}
			}
			b.wantExactSize(name)
			wantExactIndex(t, b.node, name)
		})
	}
}

func TestFilterOfCounters(t *testing.T) {
	const counter, other = "hits:00000x", "page:00000x"
	synctest.Test(t, func(t *testing.T) {
		b := start(t, newHeldStore(), 0)
		defer func() { b.node.Close() }()
		partition := b.node.view.PartitionOf(slotOf(counter))
		state := object.AppendSideKey(nil, object.SpaceCounts, b.node.view.FirstSlot(partition))
		restart := func(ws ...object.Write) {
			b.node.Close()
			if _, err := b.store.Apply(ws); err != nil {
				t.Fatal(err)
			}
			b = start(t, b.store, b.node.Latest())
			synctest.Wait()
		}
		audit := func(meanwhile func()) {
			if _, err := b.node.counter.Check(t.Context(), partition, func(int) { meanwhile() }); err != nil {
				t.Fatal(err)
			}
		}
		add := func() {
			c, _ := b.call(counter, true, func(m *object.Mutation, _ *object.Input) { m.Add(0, 1) })
			b.run(c)
		}
		want := func(when string, names ...string) {
			t.Helper()
			filter := b.node.counter.Inventory(partition).Counters()
			for _, name := range []string{counter, other} {
				if has := filter.MayHave([]byte(name)); has != slices.Contains(names, name) {
					t.Errorf("%s, the filter has %s: %v", when, name, has)
				}
			}
		}
		b.set(0, counter, "1", 0)
		want("after a SET")
		add()
		want("after an increment", counter)
		restart()
		want("after a restart", counter)
		restart(object.Write{Key: state, Row: []byte("garbage")})
		want("after a scan", counter)

		old := make([]byte, 5)
		restart(object.Write{Key: state, Row: binary.BigEndian.AppendUint32(old, crc32.Checksum(old, crc32.MakeTable(crc32.Castagnoli)))})
		want("with a state of format 16", counter, other)
		audit(func() {})
		want("after an audit", counter)
		b.del(counter)
		audit(func() {})
		want("after an audit without counters")

		add()
		b.del(counter)
		slots := b.node.view.FirstSlot(partition+1) - b.node.view.FirstSlot(partition)
		audit(func() {
			if slots--; slots == 0 {
				add()
			}
		})
		want("after an increment behind the audit", counter)
	})
}

// A string row has an expiry in its bytes, but needs no entry. It must not outlive a flushed key whose expiry is dropped.
func TestInventoryOfDetachedString(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, slot := start(t, newHeldStore(), 0), slotOf("00000x")
		defer b.node.Close()
		b.set(0, "00000x", strings.Repeat("v", rows.DefaultStringBytes+1), time.Hour)
		synctest.Wait()
		if wrong, err := b.node.counter.CheckSlot(t.Context(), slot, func(int) {}); wrong || err != nil {
			t.Errorf("the check finds a mistake: %v, %v", wrong, err)
		}
		key := object.AppendRowKey(nil, b.node.secret, slot, object.KeyRef{Name: []byte("00000x")}, nil)
		hasString := func() bool {
			row, err := b.store.Get(nil, object.AppendStringSub(slices.Clip(key)))
			return row != nil || err != nil
		}
		had, p := hasString(), b.node.partitions.of(slot)
		p.mu.Lock()
		_, err := p.RewriteLocked(key, func(k *object.KeyState) bool { return k.Row.DropCoveredExpiry(k.Latest()) })
		p.mu.Unlock()
		if err != nil || !had || hasString() {
			t.Errorf("a string row before: %v, and after: %v: %v", had, hasString(), err)
		}
	})
}

// Entries that stay, such as those of a key that cannot be written, hide no later entry.
func TestEveryDueRowIsFound(t *testing.T) { synctest.Test(t, testEveryDueRowIsFound) }

func testEveryDueRowIsFound(t *testing.T) {
	b := start(t, newHeldStore(), 0)
	b.node.sweeper.CatchUp() // the finder now expects no entry
	for i := range 20 {
		b.set(0, fmt.Sprintf("%05d%c", i, 'a'+i%2*20), "v", time.Duration(1+i)*time.Hour)
	}
	b.node.Close()
	now := b.node.NowMillis() + 15*3600_000 + 1000
	for round := range int64(2) {
		found := make(map[string]int)
		for range 10 {
			rows, _, err := b.node.sweeper.Finder.Find(now+round*expiry.MaxRetry, 3)
			if err != nil {
				t.Fatal(err)
			}
			for _, row := range rows {
				found[string(row)]++
				if found[string(row)] > 1 {
					t.Errorf("row %q is read again without a pause", row)
				}
			}
		}
		if len(found) != 15 {
			t.Errorf("%d rows were found, want 15", len(found))
		}
	}
}
