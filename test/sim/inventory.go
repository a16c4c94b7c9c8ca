package sim

import (
	"errors"
	"maps"
	"slices"

	"github.com/rondokv/rondo/cluster/rows"
	"github.com/rondokv/rondo/cluster/rows/inventory"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/test/memstore"
)

// stockChecks: the inventory is checked after one in so many batches. A mistake usually lasts.
const stockChecks = 16

// stock drives the inventory of a partition, and is its host.
type stock struct {
	object.Rows
	n         *node
	part      int
	inventory *inventory.Partition
	totals    map[inventory.Place]inventory.Totals
	batches   int
}

func (s *stock) Totals(at inventory.Place) inventory.Totals { return s.totals[at] }

func (s *stock) Tombstone(at inventory.Place) object.Stamp {
	return s.n.parts[s.part].DatabaseTombstone(at.DB)
}

// open reads the inventory from the store, and returns s.
func (s *stock) open(slots int) *stock {
	n, part := s.n, s.part
	s.Rows, s.totals = n.store, make(map[inventory.Place]inventory.Totals)
	opened, totals, err := inventory.Open(inventory.Options{
		Host: s, First: object.Slot(part * slots), End: object.Slot((part + 1) * slots), Latest: n.ceiling, StepRows: 1 + int(n.w.plan.seed%5),
	})
	if err != nil {
		n.w.fail("I53 totals", -1, "node %d cannot read its counts: %v", n.index, err)
	}
	s.inventory = opened
	s.publish(totals)
	return s
}

// loseStock leaves a store as an older build does.
func loseStock(store *memstore.Store) {
	_, err := store.DropRange([]byte{object.SpaceExpiry}, []byte{object.SpaceCounts + 1}, nil)
	if err = errors.Join(err, store.Sync()); err != nil {
		panic(err)
	}
}

func (s *stock) publish(updates []inventory.Update) {
	for _, u := range updates {
		s.totals[u.Place] = u.Totals
	}
	maps.DeleteFunc(s.totals, func(_ inventory.Place, t inventory.Totals) bool { return t == inventory.Totals{} })
}

// take returns the writes of a change with their side rows. A scan advances by one step in the same batch.
func (s *stock) take(c inventory.Change) []object.Write {
	var step, side inventory.Batch
	if s.inventory.Scanning() && c.Clears == 0 && !slices.ContainsFunc(c.Writes, removesDatabaseRow) {
		if err := s.inventory.Scan(&step); err != nil {
			panic(err)
		}
		s.inventory.Commit(&step)
		s.publish(step.Updates)
	}
	s.inventory.Prepare(&side, &c)
	s.inventory.Commit(&side)
	s.publish(side.Updates)
	return slices.Concat(step.Writes, c.Writes, side.Writes)
}

// removesDatabaseRow is true of a change after which the core has no tombstone for rows that a scan would still find.
func removesDatabaseRow(w object.Write) bool {
	k, err := object.ParseRowKey(w.Key)
	return err == nil && k.Database && w.Row == nil
}

// check is I53 and I54, for the inventory that a start would find now.
func (s *stock) check() {
	s.batches++
	if s.batches%stockChecks != 0 || s.inventory.Scanning() {
		return
	}
	n, all := s.n, s.inventory.All()
	want := make(map[inventory.Place]inventory.Totals)
	err := object.ScanWithoutStrings(s, object.AppendSlotKey(nil, uint16(all.First)), object.AppendSlotKey(nil, uint16(all.End)), func(key, row []byte) bool {
		rk, _ := object.ParseRowKey(key)
		if at, expires := object.PeekExpiry(row); expires {
			if entry, _ := s.Get(nil, inventory.Entry{At: at, Row: key}.AppendKey(nil, all.First)); entry == nil {
				n.w.fail("I54 due", -1, "node %d has no entry for row %q, which expires at %d", n.index, key, at)
			}
		}
		k := object.KeyState{Database: s.Tombstone(inventory.Place{Slot: rk.Slot, DB: rk.Ref.DB})}
		if !rk.Database && len(rk.Sub) == 0 && k.Row.DecodeRow(row) == nil && k.Row.Stored(k.Database) {
			at, p := inventory.Place{Slot: rk.Slot, DB: rk.Ref.DB}, rows.PresenceOf(&k)
			t := want[at]
			want[at] = inventory.Totals{
				Keys: t.Keys + 1, Expires: t.Expires + int64(b2u(p.Expires)), Bytes: t.Bytes + p.Size.Total(len(key)), Digest: t.Digest + rk.KeyHash,
			}
		}
		return true
	})
	if err != nil {
		panic(err)
	}
	if got := (&stock{n: n, part: s.part}).open(int(all.End - all.First)).totals; !maps.Equal(got, want) {
		n.w.fail("I53 totals", -1, "node %d stores the totals %v, and its rows have %v", n.index, got, want)
	}
}
