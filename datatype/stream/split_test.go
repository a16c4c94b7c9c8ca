package stream

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/rondokv/rondo/datatype/object"
)

// side is a node with its own copy of a stream, and of a group.
type side struct {
	t     *testing.T
	in    object.Input
	view  object.View
	group []byte
}

const testMs = 1000

// newSide returns a node of a cluster; node 1 is the first of the preference list.
func newSide(t *testing.T, node object.NodeID) *side {
	group := NewProgress(ID{})
	return &side{
		t: t, group: group.Append(nil), view: object.View{Keys: []object.KeyState{{AllElements: true}}},
		in: object.Input{Stamp: object.Stamp{HLC: object.HLCOf(testMs), Node: node, Inc: 1}, First: node == 1},
	}
}

func (n *side) key() *object.KeyState { return &n.view.Keys[0] }

func (n *side) open() *Stream { return Open(&n.in, &n.view, 0) }

func (n *side) write(do func(s *Stream, m *object.Mutation)) {
	n.in.Stamp.HLC = max(n.in.Stamp.HLC, n.key().Latest().HLC) + 1
	var m object.Mutation
	do(n.open(), &m)
	for i := range m.Changes {
		n.key().Apply(&m.Changes[i], n.in.Stamp)
	}
}

func (n *side) addAt(id ID) {
	n.write(func(s *Stream, m *object.Mutation) { s.Add(m, id, [][]byte{{byte(n.in.Stamp.Node)}, nil}) })
}

func (n *side) add() ID {
	id, _ := n.open().NextID()
	n.addAt(id)
	return id
}

func (n *side) delete(id ID) { n.write(func(s *Stream, m *object.Mutation) { s.Delete(m, id) }) }

// take merges the rows of another side for which keep returns true; all if keep is nil.
func (n *side) take(from *side, keep func(sub []byte) bool) {
	for _, e := range from.key().Elements {
		if keep != nil && !keep(e.Sub) {
			continue
		}
		if _, err := n.key().MergeElement(e.Sub, &e.Row); err != nil {
			n.t.Fatal(err)
		}
	}
}

func idsOf(entries []Entry) (ids []ID) {
	for _, e := range entries {
		ids = append(ids, e.ID)
	}
	return ids
}

func (n *side) entries() []ID {
	entries, _ := new(Reader).Range(n.open(), Range{To: MaxID()})
	return idsOf(entries)
}

func (n *side) progress() Progress {
	p, rest, ok := DecodeProgress(n.group)
	if !ok || len(rest) > 0 {
		n.t.Fatalf("the progress %x does not decode", n.group)
	}
	return p
}

func (n *side) read(most int) []ID {
	p := n.progress()
	caughtUp := p.caughtUp(n.open())
	entries, _ := p.Next(new(Reader), n.open(), most)
	if last := n.open().Last; caughtUp && slices.ContainsFunc(entries, func(e Entry) bool { return n.knows(&e) }) {
		n.t.Fatalf("a group that had caught up with %v delivers %v", last, idsOf(entries))
	}
	n.group = p.Append(nil)
	return idsOf(entries)
}

// knows reports whether the writer row that came with an entry has arrived.
func (n *side) knows(e *Entry) bool {
	return slices.ContainsFunc(n.open().writers, func(w writer) bool { return w.id == e.writer && !w.last.Before(e.ID) })
}

// drain reads until the group's progress stays as it is.
func (n *side) drain(most int) (ids []ID) {
	for {
		was := n.group
		if ids = append(ids, n.read(most)...); slices.Equal(was, n.group) {
			return ids
		}
	}
}

func wantIDs(t *testing.T, what string, got []ID, want ...ID) {
	t.Helper()
	if !slices.Equal(got, want) {
		t.Errorf("%s: %v, want %v", what, got, want)
	}
}

func TestNextID(t *testing.T) {
	const top = math.MaxUint64
	own := newSide(t, 2).open().firstSequence(false)
	if own < sequences || own+sequences > 1<<53 {
		t.Fatalf("the sequences of the second node begin at %d", own)
	}
	for _, c := range []struct {
		name         string
		node, writer object.NodeID // node 0 is standalone
		last, want   ID
	}{
		{"a new millisecond", 1, 1, ID{5, 7}, ID{testMs, 0}},
		{"the same millisecond", 1, 1, ID{testMs, 7}, ID{testMs, 8}},
		{"an explicit id ahead", 1, 1, ID{2000, 1 << 40}, ID{2000, 1<<40 + 1}},
		{"the first node behind another", 1, 2, ID{testMs, own}, ID{testMs + 2, 0}}, // the next even millisecond
		{"another node behind the first", 2, 1, ID{testMs, 7}, ID{testMs, own}},
		{"another node behind itself", 2, 2, ID{testMs, own}, ID{testMs, own + 1}},
		{"another node without sequences", 2, 2, ID{testMs, own + sequences - 1}, ID{testMs + 1, own}},
		{"a standalone node behind a cluster", 0, 2, ID{testMs, own}, ID{testMs, own + 1}},
		{"the last sequence", 0, 1, ID{2000, top}, ID{2001, 0}},
		{"the last millisecond", 2, 1, ID{top, top - 1}, ID{top, top}},
		{"the last id", 0, 1, ID{top, top}, ID{}},
	} {
		writer, n := newSide(t, c.writer), newSide(t, c.node)
		n.in.Alone = c.node == 0
		writer.addAt(c.last)
		n.take(writer, nil)
		if id, ok := n.open().NextID(); id != c.want || ok == c.want.IsZero() {
			t.Errorf("%s: %v, %t, want %v", c.name, id, ok, c.want)
		}
	}
}

// Transactions see each other, so their ids are those of one Redis, whichever nodes run them.
func TestTransactionsCountFromZero(t *testing.T) {
	sides := []*side{newSide(t, 1), newSide(t, 2), newSide(t, 3)}
	for _, n := range sides {
		n.in.Ordered = true
	}
	run := func(i int, id ID) {
		sides[i%3].addAt(id)
		sides[(i+1)%3].take(sides[i%3], nil)
	}
	for i := range 6 {
		id, _ := sides[i%3].open().NextIDAt(5)
		wantIDs(t, "5-*", []ID{id}, ID{5, uint64(i)})
		run(i, id)
	}
	for i, want := range []ID{{testMs, 0}, {testMs + 1, 0}, {testMs + 1, 1}, {testMs + 1, 2}, {testMs + 1, 3}, {testMs + 1, 4}} {
		id, _ := sides[i%3].open().NextID()
		wantIDs(t, "*", []ID{id}, want)
		run(i, id)
	}
	run(0, ID{5000, 7})
	wantIDs(t, "* after a client's id", []ID{sides[1].add()}, ID{5000, 8})
}

// In a split, the first node runs weak writes while a stand-in runs transactions. Both count from 0.
func TestIDsOfAStandInAndOfWeakWritesDiffer(t *testing.T) {
	for seed := range uint64(200) {
		rnd := rand.New(rand.NewPCG(seed, 0))
		sides := []*side{newSide(t, 1), newSide(t, 2)}
		sides[1].in.Ordered = true
		seen := map[ID]bool{}
		for range 40 {
			i := rnd.IntN(2)
			n := sides[i]
			switch rnd.IntN(4) {
			case 0:
				n.take(sides[1-i], nil)
			case 1:
				n.in.Stamp.HLC = object.HLCOf(n.in.Now() + rnd.Int64N(3) + 1)
			}
			last := n.open().Last
			id := n.add()
			if seen[id] || !last.Before(id) || id.Seq >= sequences {
				t.Fatalf("seed %d: node %d generates %v after %v. The ids so far: %v", seed, i+1, id, last, seen)
			}
			seen[id] = true
		}
	}
}

func TestLateEntryIsDeliveredOutOfOrder(t *testing.T) {
	a, b := newSide(t, 1), newSide(t, 2)
	late, early := a.add(), b.add()
	wantIDs(t, "during the split", b.read(0), early)
	b.take(a, nil)
	wantIDs(t, "the stream", b.entries(), late, early)
	next := b.add()
	wantIDs(t, "after the split", b.read(0), late, next)
	a.take(b, nil)
	wantIDs(t, "the other version of the group", a.read(0), late, early, next)
}

func TestGroupAwaitsLateEntries(t *testing.T) {
	a, b := newSide(t, 1), newSide(t, 2)
	first, second, own := ID{1, 0}, ID{2, 0}, ID{3, 0}
	b.addAt(first)
	b.addAt(second)
	a.addAt(own)
	awaited := func() []ID {
		p, s := a.progress(), a.open()
		return slices.DeleteFunc(a.entries(), func(id ID) bool {
			e, _ := s.Entry(id)
			if through := p.DeliveredThrough(s); p.Awaits(s, &e) && !through.Before(id) {
				t.Errorf("the group awaits %v, but has delivered through %v", id, through)
			}
			return !p.Awaits(s, &e)
		})
	}
	wantIDs(t, "before any read", awaited(), own)
	a.read(0)
	a.take(b, nil)
	wantIDs(t, "after the split", awaited(), first, second)
	a.read(1)
	wantIDs(t, "in a gap", awaited(), second)
	a.read(1)
	wantIDs(t, "after all reads", awaited())
}

func TestExplicitIDsCollide(t *testing.T) {
	a, b := newSide(t, 1), newSide(t, 2)
	a.addAt(ID{5, 0})
	b.addAt(ID{5, 0})
	a.take(b, nil)
	if e, _ := a.open().Entry(ID{5, 0}); len(a.entries()) != 1 || e.Fields()[0][0] != 2 {
		t.Errorf("entries %v with fields %v, want the newer entry alone", a.entries(), e.Fields())
	}
}

func TestTrimCoversTheOtherSide(t *testing.T) {
	a, b := newSide(t, 1), newSide(t, 2)
	a.addAt(ID{2, 0})
	a.addAt(ID{4, 0})
	a.write(func(s *Stream, m *object.Mutation) { s.Trim(m, ID{2, 0}) })
	b.addAt(ID{1, 0})
	b.addAt(ID{3, 0})
	b.take(a, nil)
	wantIDs(t, "the stream", b.entries(), ID{3, 0}, ID{4, 0})
}

func TestSetKeepsWhatItHadNotSeen(t *testing.T) {
	a, b := newSide(t, 1), newSide(t, 2)
	b.addAt(ID{9, 0})
	b.delete(ID{9, 0})
	a.take(b, nil)
	set := State{Last: ID{3, 0}, Deleted: ID{2, 0}, Added: 100}
	a.write(func(s *Stream, m *object.Mutation) { s.Set(m, set) })
	if got := a.open().State; got != set {
		t.Errorf("after Set: %+v, want %+v", got, set)
	}
	b.addAt(ID{10, 0})
	a.take(b, nil)
	if got, want := a.open().State, (State{Last: ID{10, 0}, Deleted: ID{2, 0}, Added: 101}); got != want {
		t.Errorf("after the split: %+v, want %+v", got, want)
	}
}

// The tombstone of a deleted entry has to be in the view before its id is used again.
func TestMayAddReadsIDsThatWereUsed(t *testing.T) {
	a := newSide(t, 1)
	a.addAt(ID{9, 0})
	a.delete(ID{9, 0})
	a.write(func(s *Stream, m *object.Mutation) { s.Set(m, State{}) })
	a.addAt(ID{1, 0})
	var r Reader
	if !r.MayAdd(a.open(), ID{9, 1}) || r.MayAdd(a.open(), ID{9, 0}) || !r.MayAdd(a.open(), ID{9, 0}) {
		t.Error("MayAdd must ask once for a used id, and not for a new id")
	}
}

func TestOneWriterLeavesNoGaps(t *testing.T) {
	a := newSide(t, 1)
	var kept []ID
	for i := range 4 * maxGaps {
		if id := a.add(); i%2 == 0 {
			a.delete(id)
		} else {
			kept = append(kept, id)
		}
	}
	got := a.read(0)
	if p := a.progress(); p.Gaps() > 0 {
		t.Errorf("%d gaps", p.Gaps())
	}
	wantIDs(t, "delivered", append(got, a.drain(0)...), kept...)
}

func TestGapBehindDeletedEntryWaitsForTheWatermark(t *testing.T) {
	a, b := newSide(t, 1), newSide(t, 2)
	first, gone, last := a.add(), a.add(), a.add()
	a.delete(gone)
	b.take(a, func(sub []byte) bool { return !slices.Equal(sub, EntrySub(first)) })
	wantIDs(t, "before the first entry arrives", b.drain(0), last)
	b.take(a, nil)
	b.key().Forgotten = a.in.Stamp.HLC
	wantIDs(t, "after a round", b.drain(0), first)
}

// Gaps beyond the limit are joined, and a gap among many entries of another writer takes several reads.
func TestManyGapsAndLongGaps(t *testing.T) {
	a, b := newSide(t, 1), newSide(t, 2)
	for i := range uint64(3 * scanRows) {
		b.addAt(ID{i + 1, 1})
		if i%16 == 0 {
			a.addAt(ID{i + 1, 0})
		}
	}
	b.take(a, func(sub []byte) bool { return sub[0] == object.SubStreamEntry && IDOf(sub[1:]).Ms%32 == 1 })
	got := b.drain(0)
	if p := b.progress(); p.Gaps() != maxGaps {
		t.Errorf("%d gaps, want %d", p.Gaps(), maxGaps)
	}
	b.take(a, nil)
	got = append(got, b.drain(7)...)
	slices.SortFunc(got, ID.Compare)
	if p := b.progress(); !slices.Equal(slices.Compact(got), b.entries()) || p.Gaps() > 0 {
		t.Errorf("%d gaps are left, or not all of %d entries were delivered", p.Gaps(), len(b.entries()))
	}
}

// However rows arrive, one version of a group delivers each entry exactly once.
func TestGroupDeliversEachEntryOnce(t *testing.T) {
	for seed := range uint64(200) {
		r := rand.New(rand.NewPCG(seed, 1))
		sides := []*side{newSide(t, 1), newSide(t, 2), newSide(t, 3)}
		reader, added, deleted := sides[seed%3], map[ID]bool{}, map[ID]bool{}
		var got []ID
		for range 80 {
			switch n, other := sides[r.IntN(3)], sides[r.IntN(3)]; r.IntN(8) {
			case 0, 1:
				got = append(got, reader.read(r.IntN(4))...)
			case 2, 3:
				n.take(other, func([]byte) bool { return r.IntN(2) == 0 })
			case 4:
				if ids := n.entries(); len(ids) > 0 {
					id := ids[r.IntN(len(ids))]
					deleted[id] = true
					n.delete(id)
				}
			default:
				id := n.add()
				if added[id] {
					t.Fatalf("seed %d: %v names two entries", seed, id)
				}
				added[id] = true
			}
		}
		for _, n := range sides {
			reader.take(n, nil)
		}
		reader.key().Forgotten = object.HLCOf(2 * testMs)
		got = slices.DeleteFunc(append(got, reader.drain(r.IntN(4))...), func(id ID) bool { return deleted[id] })
		slices.SortFunc(got, ID.Compare)
		if p := reader.progress(); !slices.Equal(got, reader.entries()) || p.Gaps() > 0 || int(reader.open().Added) != len(added) {
			t.Fatalf("seed %d: delivered %v of %v; %d gaps; %d of %d added", seed, got, reader.entries(), p.Gaps(), reader.open().Added, len(added))
		}
	}
}

func TestLentStreamIsWrittenAsItsPrimary(t *testing.T) {
	primary, coordinator := newSide(t, 1), newSide(t, 2)
	primary.add()
	coordinator.take(primary, nil)
	coordinator.key().Lender = &primary.in.Stamp
	coordinator.add()
	primary.take(coordinator, nil)
	if s := primary.open(); len(s.writers) != 1 || s.Added != 2 {
		t.Errorf("%d writers have added %d entries, want 1 and 2", len(s.writers), s.Added)
	}
}
