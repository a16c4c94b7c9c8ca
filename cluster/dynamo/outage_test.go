package dynamo

import (
	"bytes"
	"errors"
	"testing"

	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

func newOutageStage(t *testing.T, options string) journalStage {
	t.Helper()
	s, err := newStageOf("cluster " + options)
	if err != nil {
		t.Fatal(err)
	}
	s.quiet = true
	return journalStage{s, t}
}

// outage makes the key "cold" unreachable on the first nodes, and readable on the other nodes.
func (s journalStage) outage(nodes int) {
	for i, a := range s.nodes {
		a.cold = func(key []byte) bool { return i < nodes && bytes.Contains(key, []byte("cold")) }
	}
}

func TestCommitThatNoOwnerCanStore(t *testing.T) {
	s := newOutageStage(t, "nodes=3 replicas=3")
	s.do("a: INCR cold LINEAR", "hold accept", "a: INCR cold LINEAR")
	s.outage(3)
	s.do("release", "expect #2 2", "advance 3s", "a: INCR local LINEAR", "advance 200ms", "expect #3 1")
	s.outage(0)
	s.do("a: GET cold LINEAR", "advance 2s", "expect #4 2", "a: INCR cold LINEAR", "advance 200ms", "expect #5 3")
}

func TestCommitThatTheLeaderCannotStore(t *testing.T) {
	s := newOutageStage(t, "nodes=3 replicas=3")
	s.do("a: INCR cold LINEAR", "hold accept", "a: INCR cold LINEAR")
	s.outage(1)
	s.do("release", "expect #2 2", "advance 11s", "expect entries 0 at a")
	s.outage(0)
	s.do("a: INCR cold ONE", "a: GET cold ALL", "expect #4 3")
}

// No node keeps a hint for the leader, so the leader must ask for a round.
func TestLeaderThatCannotStoreIsOutOfSync(t *testing.T) {
	s := newOutageStage(t, "nodes=3 replicas=3")
	s.do("a: INCR cold LINEAR", "hold accept", "a: INCR cold LINEAR")
	s.outage(1)
	s.do("release", "advance 11s")
	s.outage(0)
	leader := s.nodes[0].p
	if len(leader.OutOfSync()) == 0 {
		t.Error("the leader lacks a commit, and no node is out of sync")
	}
	s.do("round a", "expect cold=2 at a")
	if nodes := leader.OutOfSync(); len(nodes) > 0 {
		t.Errorf("after a round, %v are out of sync", nodes)
	}
}

// An XADD at ONE must not replace the writer row of an entry that its node lacks. No group would find that entry.
func TestStreamEntryThatTheLeaderCannotStore(t *testing.T) {
	s := newOutageStage(t, "nodes=3 replicas=3 pack=0")
	s.do("a: XADD cold LINEAR", "hold accept", "a: XADD cold LINEAR")
	s.outage(1)
	s.do("release", "expect #2 2", "advance 11s", "expect entries 0 at a")
	s.outage(0)
	s.do("a: XADD cold ONE", "a: XADD cold LINEAR", "expect #4 4", "expect #3 *2")
	s.do("advance 300s", "round a", "a: XADD cold ONE", "expect #5 5") // the first writer again
}

func TestSharedOutageMovesNoBallot(t *testing.T) {
	s := newOutageStage(t, "nodes=3 replicas=3")
	s.do("a: INCR cold LINEAR")
	s.outage(3)
	s.do("a: INCR cold LINEAR", "advance 200ms", "expect #2 ERROR")
	if got := s.nodes[1].p.Stats().Ballots; got != 0 {
		t.Errorf("b has taken %d ballots", got)
	}
	s.outage(1)
	s.do("a: INCR cold LINEAR", "advance 200ms", "expect #3 2")
	s.do("a: INCR local LINEAR", "advance 200ms", "c: INCR cold LINEAR", "advance 200ms", "expect #5 3") // c has to ask for permission
}

func TestOnlyOwnerKeepsAnEntryInAnOutage(t *testing.T) {
	s := newOutageStage(t, "nodes=2 replicas=2")
	s.do("b: t1 lock cold", "b: t1 prepare SET cold 1", "plan copying ab>a", "adopt all", "move a", "plan reading ab>a", "adopt all",
		"plan stable a", "adopt all", "move b", "plan without b", "adopt a", "crash b")
	s.outage(1)
	s.do("a: t1 finish", "expect entries 1 at a")
	s.outage(0)
	s.do("a: t1 finish", "expect entries 0 at a", "expect cold=1 at a")
}

// TestWriteThatCannotCountIsRefused: a write to a hash with an expired field counts the fields only while it stores the key.
func TestWriteThatCannotCountIsRefused(t *testing.T) {
	for reads := range 6 {
		s := newOutageStage(t, "nodes=1 replicas=1 pack=1")
		s.do("a: HSET h f 1", "a: HSET h g 1", "a: HSET h i 1", "a: HEXPIRE h f 10", "advance 1s")
		s.nodes[0].cold = func([]byte) bool { reads--; return reads < 0 }
		s.do("a: HSET h j 1")
		s.outage(0)
		s.do("a: HSET h j 1")
		var row object.KeyRow
		stored, err := s.nodes[0].Get(nil, object.AppendRowKey(nil, s.nodes[0].p.en.Opts.Secret, 0, object.KeyRef{Name: []byte("h")}, nil))
		if err := errors.Join(err, row.DecodeRow(stored)); err != nil || row.Summaries[0].Count != 3 {
			t.Errorf("the hash has 3 fields, but its row says %+v, %v", row.Summaries, err)
		}
	}
}

// TestHalfMergedPageLeavesNoCachedElements: the second merge would take a cached element for a stored element.
func TestHalfMergedPageLeavesNoCachedElements(t *testing.T) {
	s := newOutageStage(t, "nodes=1 replicas=1 pack=1")
	s.do("a: HSET h f 1", "a: HSET h g 1", "a: HGETALL h")
	element := object.ElementRow{Stamp: s.stamp(), Value: []byte("2")}
	var page []wire.KeyedRow
	for _, name := range []string{"h", "cold"} {
		page = append(page, wire.KeyedRow{Row: wire.Row{Ref: object.KeyRef{Name: []byte(name)}, Sub: hashSub("f"), Bytes: element.AppendWireRow(nil)}})
	}
	for _, unreachable := range []int{1, 0} {
		s.outage(unreachable)
		s.step(s.nodes[0], "", func(p *Partition) {
			p.beginStep()
			if err := p.en.MergePage(page); err != nil {
				p.en.RollBack()
			}
		})
	}
	s.do("crash a", "restart a", "a: HGET h f", "expect #4 2")
}
