package register

import (
	"errors"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// disk holds the stored rows of one acceptor.
type disk map[string][]byte

func (d disk) Get(_, key []byte) ([]byte, error) { return d[string(key)], nil }

func (d disk) store(c Change) {
	for _, w := range c.Writes {
		if d[string(w.Key)] = w.Row; w.Row == nil {
			delete(d, string(w.Key))
		}
	}
}

func (d disk) load(t *testing.T, now object.HLC) *Acceptor {
	t.Helper()
	a, err := Load(d, 16, now)
	if err != nil {
		t.Fatal(err)
	}
	if a == nil {
		return NewAcceptor(16)
	}
	return a
}

func entryOf(n int, keys ...string) *wire.Entry {
	e := &wire.Entry{Stamp: object.Stamp{HLC: object.HLC(n), Node: 1, Inc: 1}}
	for _, k := range keys {
		e.Keys = append(e.Keys, object.KeyRef{Name: []byte(k)})
	}
	return e
}

func accept(counter, number uint64, sent object.HLC, entries ...*wire.Entry) *wire.Accept {
	version := wire.RegisterVersion{Ballot: wire.Ballot{Counter: counter}, Number: number}
	return &wire.Accept{Header: wire.Header{HLC: sent}, Version: version, Entries: entries}
}

// race is rival leaders and their owners. Messages are functions that run in any order, twice, or never.
type race struct {
	t        *testing.T
	disks    []disk
	owners   []*Acceptor
	messages []func()
	entries  int
	// committed has the entries that a leader has seen committed and has not dropped, with the lowest ballot that saw it.
	committed map[object.Stamp]wire.Ballot
	dropped   map[object.Stamp]bool
	takeovers int
}

func (r *race) lead(b wire.Ballot) *Proposer {
	p, err := NewProposer(b, slices.Repeat([]quorum.Node{{Of: quorum.Before}}, len(r.owners)))
	if err != nil {
		r.t.Fatal(err)
	}
	for i := range r.owners {
		r.messages = append(r.messages, func() {
			r.disks[i].store(r.owners[i].Prepare(b))
			if m := r.owners[i].Promise(); m.Promised == b {
				r.messages = append(r.messages, func() { p.Promised(i, m) })
			}
		})
	}
	return p
}

func (r *race) advance(p *Proposer, random *rand.Rand) {
	for _, e := range slices.Clone(p.Proposals()) {
		if e.State == Committed {
			e.State = Applied
			if was, ok := r.committed[e.Stamp]; !ok || p.Ballot().Compare(was) < 0 {
				r.committed[e.Stamp] = p.Ballot()
			}
		} else if e.State == Applied && random.IntN(20) == 0 {
			e.Spread = true
			p.Drop(e.Stamp)
			r.dropped[e.Stamp] = true
		}
	}
	if p.Leads() {
		r.check(p)
		r.entries++
		p.Add(entryOf(r.entries, "k"), 0, 1<<20)
	}
	if !p.Due() {
		return
	}
	p.Begin()
	round := p.begun
	for i := range r.owners {
		m := p.Accept(i)
		r.messages = append(r.messages, func() {
			reply, change := r.owners[i].Accept(m)
			r.disks[i].store(change)
			r.messages = append(r.messages, func() {
				if reply.Status == wire.StatusOK && reply.Promised == p.Ballot() && round == p.begun {
					p.Holds(i, reply.Number)
					p.Accepted(i)
				}
			})
		})
	}
}

// check fails unless a leader has every entry that a lower ballot has committed.
func (r *race) check(p *Proposer) {
	for name, by := range r.committed {
		if by.Compare(p.Ballot()) >= 0 || r.dropped[name] {
			continue
		}
		r.takeovers++
		if !slices.ContainsFunc(p.Proposals(), func(e *Proposal) bool { return e.Stamp == name }) {
			r.t.Fatalf("ballot %v lacks entry %d, which ballot %v has committed", p.Ballot(), name.HLC, by)
		}
	}
}

func TestCommittedEntriesSurviveRivalsAndRestarts(t *testing.T) {
	takeovers := 0
	for seed := range uint64(300) {
		random := rand.New(rand.NewPCG(seed, 0))
		r := &race{t: t, committed: map[object.Stamp]wire.Ballot{}, dropped: map[object.Stamp]bool{}}
		for range 3 + seed%3 {
			r.disks, r.owners = append(r.disks, disk{}), append(r.owners, NewAcceptor(16))
		}
		var leaders []*Proposer
		for range 600 {
			switch n := random.IntN(100); {
			case n < 2 || leaders == nil:
				b := wire.Ballot{Counter: uint64(len(leaders) + random.IntN(3)), Node: object.NodeID(len(leaders) + 1)}
				leaders = append(leaders, r.lead(b))
			case n < 4:
				i := random.IntN(len(r.owners))
				r.owners[i] = r.disks[i].load(t, 0)
			case n < 30:
				r.advance(leaders[max(0, len(leaders)-1-random.IntN(3))], random)
			case len(r.messages) > 0:
				i := random.IntN(len(r.messages))
				deliver := r.messages[i]
				if n%10 != 0 {
					r.messages = slices.Delete(r.messages, i, i+1)
				}
				if n%10 != 1 {
					deliver()
				}
			}
		}
		takeovers += r.takeovers
	}
	if takeovers < 1000 {
		t.Errorf("only %d entries were checked after a change of the leader", takeovers)
	}
}

func TestLocks(t *testing.T) {
	d, a := disk{}, NewAcceptor(16)
	take := func(m *wire.Accept) {
		_, change := a.Accept(m)
		d.store(change)
	}
	locked := func(key string) bool { return len(a.Locks(object.KeyRef{Name: []byte(key)})) > 0 }
	first, second := entryOf(1, "a", "b"), entryOf(2, "b")
	take(accept(1, 1, 10, first, second))
	if a.Applied(first.Stamp); locked("a") || !locked("b") {
		t.Errorf("after the rows of the first entry: a locked %v, b locked %v", locked("a"), locked("b"))
	}
	if take(accept(1, 2, 20, second)); a.Missed(5) {
		t.Error("an entry whose rows were stored counts as missed")
	}
	if again := d.load(t, 25); again.Open() == nil || !again.Missed(25) || again.Missed(26) {
		t.Error("after a restart the entry must be open, and earlier requests must not count")
	}
	if take(accept(1, 3, 30)); locked("b") || !a.Missed(30) || a.Missed(31) {
		t.Error("an open entry was dropped: its key must be free, and earlier requests must not count")
	}
	if d.store(a.Erase()); len(d) != 0 {
		t.Errorf("%d rows are left of an erased register", len(d))
	}
}

func TestCopyTakesOnlyWhatIsHigher(t *testing.T) {
	old, stale, fresh := NewAcceptor(16), NewAcceptor(16), NewAcceptor(16)
	old.Accept(accept(2, 1, 0, entryOf(2, "new")))
	stale.Accept(accept(1, 9, 0, entryOf(1, "aborted")))
	stale.Prepare(wire.Ballot{Counter: 3})
	fresh.Copy(old.Promise())
	fresh.Copy(stale.Promise())
	if es := fresh.Entries(); len(es) != 1 || es[0].Stamp.HLC != 2 || fresh.Promised().Counter != 3 {
		t.Errorf("copied %+v", fresh.Promise())
	}
}

func TestDamagedRowsAreRefused(t *testing.T) {
	d := disk{}
	_, change := NewAcceptor(16).Accept(accept(1, 1, 0, entryOf(1, strings.Repeat("k", maxInlineBytes)), entryOf(2, "k")))
	d.store(change)
	for key, row := range d {
		for i := range row {
			row[i] ^= 1
			if _, err := Load(d, 16, 0); !errors.Is(err, object.ErrCorrupt) {
				t.Fatalf("byte %d of row %q: %v", i, key, err)
			}
			row[i] ^= 1
		}
	}
	delete(d, string(entryKey(16, entryOf(1).Stamp)))
	if _, err := Load(d, 16, 0); !errors.Is(err, object.ErrCorrupt) {
		t.Errorf("a missing entry: %v", err)
	}
}
