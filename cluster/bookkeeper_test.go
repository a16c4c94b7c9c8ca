package cluster

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/cluster/internal/expiry"
	"github.com/rondokv/rondo/cluster/internal/inventory"
	"github.com/rondokv/rondo/cluster/internal/keycount"
	"github.com/rondokv/rondo/cluster/keyspace"
	"github.com/rondokv/rondo/cluster/rows"
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/engine/testseed"
)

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
		b, r := start(t, newHeldStore(), nil, 0), rand.New(rand.NewPCG(3, 4))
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
		if err := b.node.Flush(keyspace.All, 3, Level{}); err != nil {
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
			b := start(t, newHeldStore(), nil, 0)
			for i := range 100 {
				b.set(0, fmt.Sprintf("%05dx", i), "v", time.Hour)
			}
			b.node.Close()
			if _, err := b.store.Apply([]object.Write{c.damage}); err != nil {
				t.Fatal(err)
			}
			b = start(t, b.store, nil, b.node.Latest())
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

// A string row has an expiry in its bytes, but needs no entry. It must not outlive a flushed key whose expiry is dropped.
func TestInventoryOfDetachedString(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, slot := start(t, newHeldStore(), nil, 0), slotOf("00000x")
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
	b := start(t, newHeldStore(), nil, 0)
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
