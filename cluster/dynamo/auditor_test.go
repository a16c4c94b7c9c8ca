package dynamo

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/dynamo/transfer"
	"github.com/rondokv/rondo/cluster/wire/audit"
	"github.com/rondokv/rondo/datatype/object"
)

// auditStage is three owners whose audit takes several ranges.
type auditStage struct {
	*stage
	t       *testing.T
	a, b, c *actor
}

const auditKeys = 200

func newAuditStage(t *testing.T) auditStage {
	s, err := newStage(3, 3, nil, local.Limits{AuditRows: 64, AuditBytes: 1})
	if err != nil {
		t.Fatal(err)
	}
	s.quiet = true
	for i := range auditKeys {
		mustRun(t, s, fmt.Sprintf([]string{"a: SET k%d 1", "a: INCR k%d", "a: HSET k%d f 1"}[i%3], i))
	}
	return auditStage{s, t, s.nodes[0], s.nodes[1], s.nodes[2]}
}

func (s auditStage) do(commands ...string) {
	s.t.Helper()
	mustRun(s.t, s.stage, commands...)
}

// remove deletes the nth row from a store, without the node's knowledge.
func (s auditStage) remove(from *actor, nth int) {
	var keys [][]byte
	lo, hi := from.p.en.Place.Bounds()
	err := from.store.Scan(lo, hi, func(key, _ []byte) bool {
		keys = append(keys, bytes.Clone(key))
		return true
	})
	if err == nil {
		_, err = from.store.Apply([]object.Write{{Key: keys[nth]}})
	}
	if err != nil || from.store.Sync() != nil {
		s.t.Fatal(err)
	}
}

func (s auditStage) dropJournals(nodes ...*actor) {
	for _, n := range nodes {
		s.step(n, "drops its journal", func(p *Partition) { p.Audit.DropJournal() })
	}
}

// auditUntil lets a begin or continue a pass, until a condition holds or the pass ends.
func (s auditStage) auditUntil(stop func() bool) {
	s.t.Helper()
	if !s.a.p.Audit.Status().Passing {
		s.step(s.a, "begins an audit", func(p *Partition) { p.Audit.Begin(s.now, false) })
	}
	for range 10_000 {
		if !s.a.p.Audit.Status().Passing || stop() {
			return
		}
		s.step(s.a, "continues", func(p *Partition) { p.Audit.Continue(s.now) })
		s.mends()
		s.forward(10 * timing.Millisecond)
	}
	s.t.Fatal("the audit goes on for ever")
}

func (s auditStage) audit() { s.auditUntil(func() bool { return false }) }

func (s auditStage) ranges(n uint64) func() bool {
	return func() bool { return s.a.p.Audit.Status().Ranges == n }
}

func (s auditStage) wantRows(want int, nodes ...*actor) {
	s.t.Helper()
	for _, n := range nodes {
		if got := storedRows(s.t, n); got != want {
			s.t.Errorf("%s stores %d rows, want %d", n.name, got, want)
		}
	}
}

func (s auditStage) wantUnaudited(n *actor, want bool) {
	s.t.Helper()
	if got := n.p.Audit.Status().Unaudited; got != want {
		s.t.Errorf("%s is unaudited: %t, want %t", n.name, got, want)
	}
}

func TestAuditRepairsAndReportsLostRows(t *testing.T) {
	s := newAuditStage(t)
	s.do("advance 300s", "round a")
	for i, n := range s.nodes {
		s.remove(n, auditKeys-1-i)
		s.remove(n, i/2) // only c keeps the first row
	}
	s.audit()
	s.wantRows(auditKeys, s.nodes...)
	for _, n := range s.nodes {
		if got, sent := n.p.Audit.Status(), n.p.Stats().MovedIn; got.Lost != 2 || got.Repaired != 2 || got.Passes != 1 || sent > 16 {
			t.Errorf("%s has fetched %d rows, and reports %+v", n.name, sent, got)
		}
	}
}

// After a flush, the writer of a counter drops the old totals, and the other owners keep them.
func TestAuditDoesNotReportFlushedTotals(t *testing.T) {
	s := newAuditStage(t)
	s.plain, s.a.p.en.Opts.Limits.AuditRows = true, rowsInStep // so that a leaf has several rows
	s.do("advance 1s", "a: FLUSH", "advance 1s")
	for i := range auditKeys {
		s.do(fmt.Sprintf("a: INCR k%d", i))
	}
	const removed = 40
	for i := range removed {
		s.remove(s.b, 1+3*i)
	}
	s.audit()
	if a, b := s.a.p.Audit.Status(), s.b.p.Audit.Status(); a.Repaired != 0 || b.Repaired != removed {
		t.Errorf("a reports %+v, and b %+v; want only the %d missing keys of b", a, b, removed)
	}
}

// A flush leaves the context of siblings. Only c has not purged that context yet, and after a second flush the audit copies it.
func TestAuditDoesNotReportFlushedSiblings(t *testing.T) {
	s := newAuditStage(t)
	s.do("a: PUT kept 1", "advance 1s")
	var unpurged []object.Write
	lo, hi := s.c.p.en.Place.Bounds()
	err := s.c.store.Scan(lo, hi, func(key, row []byte) bool {
		if bytes.Contains(key, []byte("kept")) {
			unpurged = append(unpurged, object.Write{Key: bytes.Clone(key), Row: bytes.Clone(row)})
		}
		return true
	})
	if err != nil {
		t.Fatal(err)
	}
	s.do("a: FLUSH", "advance 300s", "round a")
	if _, err := s.c.store.Apply(unpurged); err != nil || s.c.store.Sync() != nil {
		t.Fatal(err)
	}
	s.do("a: FLUSH")
	s.audit()
	if got := s.a.p.Audit.Status(); got.Repaired != 1 || got.Lost != 0 {
		t.Errorf("a reports %+v, want one repaired key and no lost key", got)
	}
}

// TestAuditFindsPackedField: c lacks a field that is packed in its key's row, and no hint or journal names that field.
func TestAuditFindsPackedField(t *testing.T) {
	j := newJournalStage(t, "")
	s := auditStage{j.stage, t, j.nodes[0], j.nodes[1], j.nodes[2]}
	s.do("a: HSET h f 1")
	j.withoutC(func() { s.do("a: HSET h g 2") })
	s.do("a: HSET h f 3", "c: HGET h g ONE", "expect #4 nil")
	s.dropJournals(s.a, s.b, s.c)
	s.audit()
	s.do("c: HGET h g ONE", "expect #5 2")
}

func TestUnauditedOwnerStopsThePurge(t *testing.T) {
	for i := range 3 {
		s := newAuditStage(t)
		s.do("a: DEL k0", "a: DEL k2")
		s.dropJournals(s.nodes[i])
		s.do("advance 300s", "round a")
		if s.a.p.Purged() != 0 || !s.a.p.Audit.Status().Needed || s.a.p.InSync() {
			t.Fatalf("the round has not noticed that %s is unaudited", s.nodes[i].name)
		}
		s.dropJournals(s.nodes...)
		s.audit()
		s.do("advance 300s", "round a")
		for _, n := range s.nodes {
			for full := true; n.p.Audit.Status().Unswept; full = !full { // a refused step is repeated
				n.full = full
				s.step(n, "sweeps", func(p *Partition) { p.Audit.Sweep() })
			}
		}
		s.wantRows(auditKeys-2, s.nodes...)
	}
}

func TestRoundFromBeforeTheEndOfAnAuditAsksForNoOther(t *testing.T) {
	s := newAuditStage(t)
	s.dropJournals(s.b)
	s.do("a: t1 lock k") // the round's first stage waits for this lock
	s.step(s.a, "begins a round", func(p *Partition) { p.BeginRound(s.now) })
	s.do("advance 1ms") // b has answered that it is unaudited
	s.audit()
	s.wantUnaudited(s.b, false)
	s.do("expect stage a settle", "a: t1 release", "round a")
	if s.a.p.Audit.Status().Needed {
		t.Error("the round asks for another audit")
	}
}

// The first page of a source meets a full disk. A crash after later pages must not leave a record that trusts the journal.
func TestLoadStoresARefusedDistrust(t *testing.T) {
	s, err := newStage(4, 3, nil, local.Limits{})
	if err != nil {
		t.Fatal(err)
	}
	s.quiet = true
	d := s.nodes[3]
	takePage := func(disk string) {
		var attempt transfer.LoadAttempt
		s.step(d, "begins to load", func(p *Partition) { attempt, err = p.Load.Begin(s.now) })
		if err != nil {
			t.Fatal(err)
		}
		mustRun(t, s, disk)
		s.step(d, "takes a page", func(p *Partition) {
			err = p.Load.Store(s.now, &attempt, &transfer.LoadBatch{Head: &transfer.LoadHead{Unaudited: true}})
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	mustRun(t, s, "plan copying abc>abd load", "adopt all", "load d")
	takePage("full d")
	mustRun(t, s, "advance 2s")
	takePage("room d")
	row, err := d.store.Get(nil, d.p.en.Record.Key())
	if err != nil {
		t.Fatal(err)
	}
	if record, err := audit.ParseRecord(row); err != nil || record.Audited {
		t.Errorf("d stores the record %+v, error %v", record, err)
	}
}

func TestDroppedJournalEndsTheRound(t *testing.T) {
	s := newAuditStage(t)
	s.do("advance 300s", "round a deliver-again")
	s.dropJournals(s.b)
	s.do("round a")
	if s.b.p.Purged() != 0 {
		t.Error("an unaudited owner has purged")
	}
}

func TestAuditResumesAfterRestarts(t *testing.T) {
	s := newAuditStage(t)
	s.dropJournals(s.b)
	s.remove(s.b, auditKeys-1)
	s.auditUntil(s.ranges(3))
	s.do("crash a", "crash b", "restart a", "restart b")
	s.wantUnaudited(s.a, false)
	s.wantUnaudited(s.b, true)
	s.audit()
	if got := s.a.p.Audit.Status().Ranges; got != 2 {
		t.Errorf("%d ranges after the restart, want the last two of five", got)
	}
	s.do("crash b", "restart b")
	s.wantUnaudited(s.b, false)
	s.wantRows(auditKeys, s.nodes...)
}

// An owner that loses rows during an audit must not count what was compared before.
func TestAuditBeginsAgainAfterALoss(t *testing.T) {
	for ranges := range uint64(3) {
		s := newAuditStage(t)
		s.auditUntil(s.ranges(ranges))
		s.auditUntil(func() bool {
			stage, ok := s.a.p.audit.Stage()
			return ok && stage == audit.Spread
		})
		s.remove(s.b, 0)
		s.dropJournals(s.b)
		s.audit()
		s.wantUnaudited(s.b, false)
		s.wantRows(auditKeys, s.nodes...)
	}
}

func TestAuditWithoutAnOwnerOnlyRepairs(t *testing.T) {
	s := newAuditStage(t)
	s.remove(s.b, auditKeys-1)
	s.dropJournals(s.b)
	s.do("crash c", "a suspects c")
	s.audit()
	s.wantRows(auditKeys, s.a, s.b)
	s.wantUnaudited(s.b, true)
}

func TestLatePageOfAnAuditRevivesNothing(t *testing.T) {
	s := newAuditStage(t)
	s.remove(s.a, 0)
	s.do("hold page b->a")
	limits := &s.a.p.en.Opts.Limits
	usual := limits.ReplayTimeout
	limits.ReplayTimeout = 1000_000 * timing.Millisecond // as on a slow link
	s.auditUntil(func() bool { return len(s.held) > 0 })
	s.do("unhold")
	late := s.held
	s.held, limits.ReplayTimeout = nil, usual
	for i := range auditKeys {
		s.do(fmt.Sprintf("b: DEL k%d", i))
	}
	s.do("advance 300s")
	s.step(s.a, "begins a round", func(p *Partition) { p.BeginRound(s.now) })
	for range 1000 {
		s.mends()
		s.forward(20 * timing.Millisecond)
	}
	s.wantRows(0, s.nodes...)
	s.queue = append(s.queue, late...)
	s.deliverAll()
	s.wantRows(0, s.nodes...)
}

func TestCausesOfUnaudited(t *testing.T) {
	store := func(row []byte) func(auditStage) {
		return func(s auditStage) {
			if _, err := s.a.store.Apply([]object.Write{{Key: s.a.p.en.Record.Key(), Row: row}}); err != nil {
				s.t.Fatal(err)
			}
			s.a.p.en.Record.Open()
		}
	}
	for name, cause := range map[string]func(auditStage){
		"no record":         store(nil),
		"unreadable record": store([]byte{1, 1}),
		"accepted loss": func(s auditStage) {
			s.a.p.en.Opts.AcceptDataLoss = true
			s.a.p.en.Record.Open()
		},
		"full disk": func(s auditStage) {
			s.a.full = true
			s.dropJournals(s.a)
			s.a.full = false
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := newAuditStage(t)
			cause(s)
			s.wantUnaudited(s.a, true)
			if s.a.p.Audit.Status().Unsaved {
				s.step(s.a, "saves", func(p *Partition) { p.Audit.Save() })
			}
			s.do("a: SET k 1", "crash a", "restart a")
			s.wantUnaudited(s.a, true)
		})
	}
}

// A round takes the place of an audit's copy, so the answers to that copy are dropped. The audit must not wait for their timeout.
func TestAuditContinuesRightAfterARound(t *testing.T) {
	s := newAuditStage(t)
	s.a.p.en.Opts.Limits.ReplayTimeout = 1000_000 * timing.Millisecond
	s.remove(s.a, 0)
	s.do("hold page b->a")
	s.auditUntil(func() bool { return len(s.held) > 0 })
	s.step(s.a, "begins a round", func(p *Partition) { p.BeginRound(s.now) })
	for i := 0; s.a.p.Transfer().Role != transfer.Repair; i++ {
		if i == 1000 {
			t.Fatal("the round does not interrupt the audit")
		}
		s.do("advance 20ms")
	}
	s.do("release")
	s.audit()
	s.wantRows(auditKeys, s.nodes...)
}
