package sim

import (
	"bytes"
	"errors"
	"maps"
	"slices"

	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/cluster/rows"
	"github.com/rondokv/rondo/cluster/rows/inventory"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/test/memstore"
)

// I23: a key row knows how many elements its key has, although nobody counts them when one changes; and digests that speak of elements without
// reading them differ where the elements do.

// counted checks the number that an operation is shown of a key's elements, where it sees all of them.
func (w *world) counted(key int, k *object.KeyState) {
	if !k.AllElements || len(k.Row.Summaries) == 0 {
		return
	}
	w.totals.Checks[checkCounts]++
	for _, kind := range []byte{object.SubHashField, object.SubSetMember, object.SubZSetMember} {
		alive := 0
		for range k.Live(kind) {
			alive++
		}
		if n := k.Count(kind); n != alive {
			w.fail("I23 counts", key, "an operation sees %d elements, and is told that there are %d: clear %v, %+v, %+v", alive, n, k.Clear, k.Row.Summaries, k.Elements)
		}
	}
}

// checkSummaries checks the summaries of a stored key row against its stored elements.
func (n *node) checkSummaries(key int) {
	k := n.keyState(key)
	for _, s := range k.Row.Summaries {
		n.w.totals.Checks[checkCounts]++
		clear := object.MaxOf(k.Database, k.Row.Tombstone)
		if under, ok := s.Under(clear); ok {
			s = under // what the clear covers may have been removed since
		}
		at := n.clock.Read()
		if s.Expires != 0 && s.Expires < at.UnixMilli() {
			at = at.EraID().At(s.Expires) // the count is of that time
		}
		walk := object.KeyState{Secret: &n.w.secret}
		if k.Row.Dead != nil {
			walk.Window, walk.Forgotten = k.Window, k.Forgotten
		}
		walk.Look(at)
		walk.Clear = s.Floor
		covers := true
		for _, e := range k.Elements {
			if e.Sub[0] == s.Kind {
				covers = covers && !object.MaxOf(s.Floor, s.Latest).Before(e.Row.Stamp)
				walk.Elements = append(walk.Elements, e)
			}
		}
		// A tombstone among the elements makes every reader count again. So a pack may have dropped elements that the summary still has.
		if covers && k.Row.Packed != nil && s.Floor.Before(clear) {
			continue
		}
		walk.Recount(func(func([]byte, *object.ElementRow) bool) {})
		if found := walk.Row.Summaries[0]; found.Count != s.Count && trusted(s, n.clock.Read()) || walk.Sum() != n.sumOf(&k, s) || !covers {
			n.w.fail("I23 counts", key, "node %d has the summary %+v and holds %d elements:\n%s", n.index, s, found.Count, n.w.replicas(key))
		} else if k.Row.Packed == nil && found.Bytes != s.Bytes && trusted(s, n.clock.Read()) {
			n.w.fail("I23 counts", key, "node %d has a summary of %d bytes and holds %d:\n%s", n.index, s.Bytes, found.Bytes, n.w.replicas(key))
		}
	}
}

// trusted reports whether an operation would use a summary's count and size. After the time has gone back, it may count again.
func trusted(s object.Summary, now object.HLC) bool {
	k := object.KeyState{Row: object.KeyRow{Tombstone: s.Floor, HasElements: true, Summaries: []object.Summary{s}}}
	k.Look(now)
	return !k.Uncounted()
}

// checkCounts checks that a step reports every change that its batch makes to the presence and the size of a key, since the node's totals are
// the sum of these reports. The batch is about to be stored. After one that clears a database the node counts anew.
func (n *node) checkCounts(r *dynamo.Ready) {
	writes := r.Writes
	if !r.Clears.Empty() {
		return
	}
	for i, wr := range writes {
		rk, err := object.ParseRowKey(wr.Key)
		same := func(later object.Write) bool { return bytes.Equal(later.Key, wr.Key) }
		if err != nil || rk.Database || len(rk.Sub) > 0 || wr.End != nil || slices.ContainsFunc(writes[i+1:], same) {
			continue
		}
		var database object.DatabaseRow // as stored, since the batch may delete it
		first := rk.Slot - rk.Slot%object.Slot(n.w.ring.SlotsPerPartition())
		if row, _ := n.store.Get(nil, object.AppendDatabaseKey(nil, first, rk.Ref.DB)); row != nil {
			_ = database.DecodeRow(row) // I7 has decoded it
		}
		presence := func(row []byte) rows.Presence {
			k := object.KeyState{Database: database.Tombstone}
			if row == nil || k.Row.DecodeRow(row) != nil {
				return rows.Presence{}
			}
			return rows.PresenceOf(&k)
		}
		_, old := n.stored(wr.Key, wr.Key)
		told := presence(old)
		for _, c := range r.Counts {
			if bytes.Equal(c.Key, wr.Key) {
				if c.Before != told {
					n.w.fail("I23 counts", n.w.keyNamed(rk.Ref.Name), "node %d reports that a key was %+v, and had it as %+v", n.index, c.Before, told)
				}
				told = c.After
			}
		}
		if now := presence(wr.Row); told != now {
			n.w.fail("I23 counts", n.w.keyNamed(rk.Ref.Name), "node %d counts a key as %+v, and stores it as %+v", n.index, told, now)
		}
	}
}

// forgotten is up to where the node has forgotten what is dead of a key.
func (n *node) forgotten(key int) object.HLC {
	return n.parts[n.w.partitionOf(n.w.plan.keys[key].slot)].Purged()
}

// sumOf returns what a summary says of the elements that are not forgotten.
func (n *node) sumOf(k *object.KeyState, s object.Summary) uint64 {
	one := object.KeyState{Secret: &n.w.secret, Window: k.Window, Forgotten: k.Forgotten, Clear: s.Floor}
	one.Row.Summaries, one.Row.Dead = []object.Summary{s}, k.Row.Dead
	return one.Sum()
}

// elementDigests are what a replica compares for TYPE and for HLEN, and what it shows: the elements above its clear, and their kinds.
type elementDigests struct {
	byType, byCount uint64
	clear           object.Stamp
	above           uint64 // a hash
	kinds           [object.SubBloomBlock + 1]bool
}

func (n *node) elementDigests(key int, k object.KeyState) (d elementDigests) {
	k.Secret = &n.w.secret
	if k.Look(n.clock.Read()); k.Row.HasElements && (k.Uncounted() || k.Stale()) {
		k.Recount(func(func([]byte, *object.ElementRow) bool) {})
	}
	k.Scope = object.ScopeType
	d.byType = k.Digest(n.w.secret)
	k.Scope = object.ScopeCount
	d.byCount = k.Digest(n.w.secret)
	d.clear = k.Clear
	for i := range k.Elements {
		e := &k.Elements[i]
		if left := e.Row.Under(d.clear); !left.IsZero() && !n.w.keys[key].removed(e.Sub, &left) {
			d.above = hashOf(e.Sub, left.Stamp, d.above)
		}
		if k.Shows(&e.Row) {
			d.kinds[e.Sub[0]] = true
		}
	}
	if k.AllElements = len(k.Row.Summaries) > 0; !k.Uncounted() {
		n.w.counted(key, &k)
	}
	return d
}

// belie says what is wrong with equal digests of two replicas; "" for nothing. Digests may differ without need.
func (d *elementDigests) belie(other *elementDigests) string {
	switch {
	case d.clear != other.clear: // an expiry has passed by one clock only
	case d.byCount == other.byCount && d.above != other.above:
		return "digests of all elements are equal, and the elements are not"
	case d.byType == other.byType && d.kinds != other.kinds:
		return "digests of the type are equal, and the types are not"
	}
	return ""
}

// I25: the index by score has each living member of a sorted set once, where its score is, and nothing else that a clear does not cover.

// checkIndexes looks at the index of each key that a batch has written to.
func (n *node) checkIndexes(writes []object.Write) {
	last := -1
	for i := range writes {
		if writes[i].Row == nil || !object.InIndex(writes[i].Key) {
			continue
		}
		rk, err := object.ParseRowKey(writes[i].Key)
		if err != nil {
			panic(err)
		}
		if key := n.w.keyNamed(rk.Ref.Name); key != last {
			n.checkIndex(key)
			last = key
		}
	}
}

// awaitsReindex reports whether a flush has fallen among the increments of a score. A flush writes no row of the key, so the index keeps the old
// score. Reads notice that and pass over the index, and the next write builds it again.
func (n *node) awaitsReindex(k object.KeyState) bool {
	k.Secret = &n.w.secret
	k.Look(0)
	if k.Clear != k.Database || !k.Uncounted() {
		return false
	}
	k.Recount(func(func([]byte, *object.ElementRow) bool) {})
	return k.Reindex()
}

// checkIndex compares the index rows of a key with its members.
func (n *node) checkIndex(key int) {
	k, plan := n.keyState(key), &n.w.plan.keys[key]
	clear := object.MaxOf(k.Database, k.Row.Tombstone)
	if n.awaitsReindex(k) {
		return
	}
	members := map[string]object.Stamp{}
	for i := range k.Elements {
		if e := &k.Elements[i]; k.Row.Indexed && e.Sub[0] == object.SubZSetMember && e.Row.Alive(clear, 0) {
			score, _ := e.Row.Shown(object.SubZSetMember, clear, 0)
			members[string(object.IndexSub(score, e.Sub))] = e.Row.Stamp
		}
	}
	row := object.AppendRowKey(nil, n.w.secret, plan.slot, plan.ref(), nil)
	lo, hi := append(bytes.Clone(row), object.SubZSetScore), append(bytes.Clone(row), object.SubZSetScore+1)
	err := n.store.Scan(lo, hi, func(at, bytes []byte) bool {
		n.w.totals.Checks[checkIndexed]++
		var e object.ElementRow
		sub := at[len(row):]
		if err := e.DecodeRow(bytes); err != nil {
			n.w.fail("I25 index", key, "node %d holds %x: %v", n.index, bytes, err)
			return false
		}
		if s, ok := members[string(sub)]; clear.Before(e.Stamp) && (!ok || s != e.Stamp) {
			n.w.fail("I25 index", key, "node %d has an index row %q of %v, the member's is of %v:\n%s", n.index, sub, e.Stamp, s, n.w.replicas(key))
			return false
		}
		delete(members, string(sub))
		return true
	})
	if err != nil {
		panic(err)
	}
	for sub := range members { //lint:sorted any will do
		n.w.fail("I25 index", key, "node %d has no index row %q:\n%s", n.index, sub, n.w.replicas(key))
		return
	}
}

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
	pass      *inventory.Pass // nil between two passes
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
		ListedBytes: int(n.w.plan.seed%3) * 60,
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
	if settled := s.settleBefore(&c); len(settled) > 0 {
		s.n.store.ApplyWithNext(settled)
	}
	var step inventory.Batch
	if s.inventory.Scanning() && c.Clears.Empty() && !slices.ContainsFunc(c.Writes, removesDatabaseRow) {
		if err := s.inventory.Scan(&step); err != nil {
			panic(err)
		}
		s.inventory.Commit(&step)
		s.publish(step.Updates)
	}
	return slices.Concat(step.Writes, c.Writes, s.prepare(&c))
}

// prepare returns the side rows of a change that is stored at once.
func (s *stock) prepare(c *inventory.Change) []object.Write {
	var side inventory.Batch
	s.inventory.Prepare(&side, c)
	s.inventory.Commit(&side)
	s.publish(side.Updates)
	return side.Writes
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
		indexed := s.checkDeferred(key, row)
		if at, expires := object.PeekExpiry(row); expires && s.needsEntry(key, row, at) {
			if entry, _ := s.Get(nil, inventory.Entry{At: at, Row: indexed}.AppendKey(nil, all.First)); entry == nil {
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
