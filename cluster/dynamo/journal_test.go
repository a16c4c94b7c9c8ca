package dynamo

import (
	"fmt"
	"strings"
	"testing"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/rows/journal"
	"github.com/rondokv/rondo/datatype/object"
)

// journalStage is a cluster of the owners a, b and c, and the fallback d.
type journalStage struct {
	*stage
	t *testing.T
}

func newJournalStage(t *testing.T, options string) journalStage {
	t.Helper()
	s, err := newStageOf("cluster nodes=4 replicas=3 repair-one-in=1000000 " + options)
	if err != nil {
		t.Fatal(err)
	}
	s.quiet = true
	return journalStage{s, t}
}

func (s journalStage) do(commands ...string) {
	s.t.Helper()
	mustRun(s.t, s.stage, commands...)
}

func (s journalStage) each(count int, format string) {
	s.t.Helper()
	for i := range count {
		s.do(fmt.Sprintf(format, i))
	}
}

// withoutC runs writes that c misses, and loses their hints.
func (s journalStage) withoutC(writes func()) {
	s.do("down c")
	writes()
	s.do("advance 1s", "wipe d", "restart d", "up c")
}

// plant merges a row at one node, as a late message does.
func (s journalStage) plant(a *actor, name string, k *object.KeyState) {
	s.t.Helper()
	s.step(a, "", func(p *Partition) {
		p.beginStep()
		if err := p.en.MergeRows(0, local.AppendKeyRows(nil, object.KeyRef{Name: []byte(name)}, k, nil)); err != nil {
			s.t.Fatal(err)
		}
	})
}

func (s journalStage) stamp() object.Stamp {
	return object.Stamp{HLC: s.nodes[0].Now() + 1, Node: 9, Inc: 9}
}

func (s journalStage) count(a *actor, span object.Span) (count int) {
	s.t.Helper()
	if err := a.store.Scan(span.Lo, span.Hi, func(_, _ []byte) bool { count++; return true }); err != nil {
		s.t.Fatal(err)
	}
	return count
}

// expectStored checks the number of rows and of journal entries on each owner.
func (s journalStage) expectStored(rows, entries int) {
	s.t.Helper()
	for _, a := range s.nodes[:3] {
		if r, e := storedRows(s.t, a), s.count(a, journal.Of(0).All()); r != rows || e != entries {
			s.t.Errorf("%s has %d rows and %d entries, want %d and %d", a.name, r, e, rows, entries)
		}
	}
}

// reads returns how many rows and entries the nodes read during some commands.
func (s journalStage) reads(commands ...string) (count int) {
	s.t.Helper()
	for _, a := range s.nodes {
		a.reads = 0
	}
	s.do(commands...)
	for _, a := range s.nodes {
		count += a.reads
	}
	return count
}

func TestRoundCostFollowsChanges(t *testing.T) {
	for name, between := range map[string][]string{
		"after a round":   {"round a"},
		"after a restart": {"round a", "crash a", "restart a", "crash c", "restart c", "advance 5s"},
	} {
		cost := func(keys int) int {
			s := newJournalStage(t, "")
			s.each(keys, "a: SET k%d 1")
			s.do(between...)
			s.withoutC(func() {
				s.each(20, "a: SET k%d 2")
				s.each(10, "a: DEL k%d")
			})
			reads := s.reads("advance 200s", "round a", "round a")
			s.do("expect k15=2 at a b c")
			s.expectStored(keys-10, 0)
			return reads
		}
		if few, many := cost(100), cost(1000); many > few*5/4 {
			t.Errorf("%s: %d reads, and %d with ten times the keys", name, few, many)
		}
	}
}

// TestUntrimmedJournal: while a member is down, rounds skip the entries that they have compared, but find a late entry among them.
func TestUntrimmedJournal(t *testing.T) {
	s := newJournalStage(t, "")
	s.do("down d", "a: SET late 1")
	deleted := s.stamp()
	s.each(500, "a: SET k%d 1")
	s.do("advance 2s", "round a", "a: SET k0 2")
	if reads := s.reads("round a"); reads > 50 {
		t.Errorf("%d reads after one write", reads)
	}
	s.plant(s.nodes[1], "late", &object.KeyState{Row: object.KeyRow{Tombstone: deleted}})
	s.do("round a", "expect late=nil at a b c")
}

func TestHotKeyInJournal(t *testing.T) {
	s := newJournalStage(t, "")
	s.withoutC(func() {
		for range 10 {
			s.each(100, "a: SET hot %d")
			s.do("advance 900ms")
		}
	})
	if entries := s.count(s.nodes[0], journal.Of(0).All()); entries > 11 {
		t.Errorf("%d entries after 10 seconds", entries)
	}
	s.do("round a", "expect hot=99 at c")
	if fetched := s.nodes[2].p.Stats().MovedIn; fetched != 1 {
		t.Errorf("the row was fetched %d times", fetched)
	}
}

// TestRowBehindTheSeal: a tombstone with an old stamp reaches one owner after the comparison. The round must keep it, and its entry.
func TestRowBehindTheSeal(t *testing.T) {
	for owner := range 3 {
		s := newJournalStage(t, "")
		s.do("a: SET k 1")
		expired := s.stamp()
		s.do("advance 200s", "round a settle-again")
		s.plant(s.nodes[owner], "k", &object.KeyState{Row: object.KeyRow{Tombstone: expired}})
		s.do("round a", "round a", "expect k=nil at a b c", "advance 200s", "round a", "round a")
		s.expectStored(0, 0)
	}
}

// TestClearComesWithElements: a clear replaces an element's tombstone on the primary while another owner copies from it.
func TestClearComesWithElements(t *testing.T) {
	s := newJournalStage(t, "")
	s.do("a: HSET h f 1")
	s.withoutC(func() { s.do("a: HDEL h f") })
	s.do("advance 200s", "round a spread")
	c := s.nodes[2]
	for c.asked = nil; c.asked == nil; s.mends() {
		s.forward(timing.Millisecond)
	}
	s.plant(s.nodes[0], "h", &object.KeyState{Row: object.KeyRow{Tombstone: s.stamp()}})
	s.do("round a", "c: HGET h f ONE", "expect #3 nil")
}

// TestRowOfPurgedCacheKey: an owner has missed a tombstone that the others have purged. Its row must return to the primary, which expires it.
func TestRowOfPurgedCacheKey(t *testing.T) {
	s := newJournalStage(t, "")
	s.do("a: SET cache:k 1", "round a")
	s.withoutC(func() { s.do("a: DEL cache:k", "advance 1500s", "forget a", "forget b") })
	s.do("round a", "round a", "expect cache:k=1 at a b c")
}

func TestPurgeByJournal(t *testing.T) {
	for name, c := range map[string]struct {
		commands []string
		rows     int
	}{
		"a deleted hash":             {[]string{"a: DEL h"}, 0},
		"a hash that is begun again": {[]string{"a: DEL h", "a: HSET h new 1"}, 2},
		"a string over a hash":       {[]string{"a: SET h 1"}, 1},
		"deleted fields":             {[]string{"a: HSET h x 1", "a: HSET h y 1", "a: HDEL h x", "a: HDEL h y"}, 1201},
		"a counter":                  {[]string{"a: INCR n", "a: DEL n"}, 1201},
		"a flush":                    {[]string{"a: FLUSH"}, 1},
		"a write after a flush":      {[]string{"a: SET k 1", "a: FLUSH", "a: HSET h new 1"}, 3},
	} {
		t.Run(name, func(t *testing.T) {
			s := newJournalStage(t, "pack=1")
			s.do("a: HFILL h 1200", "round a")
			s.withoutC(func() { s.do(c.commands...) })
			for range 3 {
				s.do("advance 200s", "round a")
			}
			s.expectStored(c.rows, 0)
		})
	}
}

// TestRepairOfLongRows: answers that have no room for all named rows are continued.
func TestRepairOfLongRows(t *testing.T) {
	s := newJournalStage(t, "")
	s.withoutC(func() { s.each(20, "a: SET k%d "+strings.Repeat("v", 40<<10)) })
	s.do("round a", "round a")
	s.expectStored(2*20, 0) // a key row and a detached string for each key
}

// TestLostRowsDropTheJournal: entries must not claim the versions that a node has lost.
func TestLostRowsDropTheJournal(t *testing.T) {
	s := newJournalStage(t, "")
	s.do("a: SET k 1")
	b := s.nodes[1]
	s.step(b, "", func(p *Partition) { p.Lose(s.now, []object.Span{p.en.Place.Span()}) })
	if entries := s.count(b, journal.Of(0).All()); entries != 0 || !b.p.Audit.Status().Unaudited {
		t.Errorf("%d entries, and the audit has the status %+v", entries, b.p.Audit.Status())
	}
}

func TestJournalOfOneReplica(t *testing.T) {
	for nodes, entries := range map[int]int{1: 0, 2: 3} {
		s := newJournalStage(t, fmt.Sprintf("nodes=%d replicas=1", nodes))
		a := s.nodes[0]
		s.do("a: SET k 1", "a: SET gone 1", "a: DEL gone", "advance 200s")
		if got := s.count(a, journal.Of(0).All()); got != entries {
			t.Errorf("%d nodes: %d entries, want %d", nodes, got, entries)
		}
		if nodes > 1 {
			s.do("round a")
		}
		if rows, left := storedRows(t, a), s.count(a, journal.Of(0).All()); rows != 1 || left != 0 {
			t.Errorf("%d nodes: %d rows and %d entries are left", nodes, rows, left)
		}
	}
}

// TestRepairResumes: the bookmark of an interrupted comparison does not skip rows that the store has refused.
func TestRepairResumes(t *testing.T) {
	s := newJournalStage(t, "")
	s.withoutC(func() { s.each(20, "a: SET k%d 1") })
	s.do("round a spread", "full c")
	for range 50 {
		s.mends()
		s.forward(20 * timing.Millisecond)
	}
	s.do("expect k0=nil at c", "room c", "round a", "round a")
	s.expectStored(20, 0)
}

// TestPurgeResumes: a restart does not repeat a long walk, and a tombstone that arrives behind the purge keeps its entry.
func TestPurgeResumes(t *testing.T) {
	s := newJournalStage(t, "")
	a, old := s.nodes[0], s.stamp()
	s.do("advance 200s", "a: SET cache:h 1", "a: DEL cache:h")
	s.do("a: FLUSH", "a: HFILL cache:h 1200", "advance 1500s")
	purge := func() {
		s.step(a, "", func(p *Partition) { p.BeginPurge() })
		s.mends()
	}
	purge()
	s.do("crash a", "restart a")
	purge()
	s.plant(a, "cache:late", &object.KeyState{Row: object.KeyRow{Tombstone: old}})
	if reads := s.reads("forget a"); reads > rowsInStep {
		t.Errorf("the last step of the walk reads %d rows", reads)
	}
	s.do("advance 200s", "forget a")
	if rows := storedRows(t, a); rows != 1202 {
		t.Errorf("%d rows are left, want the database row and the hash", rows)
	}
}
