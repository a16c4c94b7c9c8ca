package dynamo

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/cluster/wire/audit"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/test/testseed"
)

// No message about a move may end the process: answers to nothing, of others, with rows of other ranges, cut short or made up.
func TestBogusMoves(t *testing.T) {
	for seed := range testseed.Sample(100) {
		r := rand.New(rand.NewPCG(seed, 5))
		s, err := newStageOf("cluster nodes=6 replicas=3")
		if err != nil {
			t.Fatal(err)
		}
		s.quiet = true
		for _, c := range []string{"a: SET k 1", "a: HFILL h 700", "a: FLUSH", "a: SET l 1", "plan copying abc>cde", "adopt all"} {
			if err := s.run(c); err != nil {
				t.Fatal(err)
			}
		}
		s.holds = []rule{{}}
		for i := range 120 {
			a := s.nodes[r.IntN(len(s.nodes))]
			if i == 60 {
				s.holds = nil
				if err := s.runAll([]string{"plan reading abc>cde", "adopt all", "plan stable cde", "adopt all"}); err != nil {
					t.Fatal(err)
				}
				s.holds = []rule{{}}
			}
			switch r.IntN(4) {
			case 0:
				s.step(a, "moves", func(p *Partition) { p.Move(s.now) })
			case 1:
				s.forward(timing.Time(r.IntN(700)) * timing.Millisecond)
			case 2:
				if len(s.held) > 0 {
					s.queue = append(s.queue, s.held[0])
					s.held = s.held[1:]
					s.deliverAll()
				}
			default:
				bogusMove(r, s, a)
			}
		}
	}
}

// bogusMove lets a node receive what nobody sent.
func bogusMove(r *rand.Rand, s *stage, a *actor) {
	from := object.NodeID(r.IntN(len(s.nodes)) + 1)
	h := wire.Header{Epoch: uint64(s.ring.Epoch()), Asker: object.Incarnation(1 + r.IntN(2)), ID: a.p.en.Out.LastID - uint64(r.IntN(20)), HLC: a.Now()}
	if l := a.asked; l != nil && r.IntN(4) > 0 { // a transfer has several questions under way, with consecutive ids
		from, h.ID, h.Asker = l.to.id, l.m.Head().ID-uint64(r.IntN(2)*r.IntN(8)), object.Incarnation(a.lives)
	}
	junk := func() []byte { return []byte(fmt.Sprint("d\x00", r.Uint64())[:r.IntN(12)]) }
	status := wire.Status(0)
	if r.IntN(3) == 0 {
		status = wire.Status(r.IntN(14))
	}
	lo, hi := a.p.en.Place.Bounds()
	var m wire.Message
	switch r.IntN(5) {
	case 0:
		q := audit.Question{From: slices.Concat(lo, junk()), Leaves: []audit.Leaf{{End: slices.Concat(hi[:2], junk()), Hash: r.Uint64()}}}
		m = &wire.Compare{Header: h, Body: [][]byte{junk(), q.Append(nil)}[r.IntN(2)]}
	case 1:
		m = &wire.Compared{Header: h, Status: status, Body: bogusVerdicts(r, a)}
	case 2:
		m = &wire.Fetch{Header: h, From: append(lo, junk()...), To: slices.Concat(hi[:2], junk()), Limit: r.Uint32()}
	case 3:
		f := &wire.Fetched{Header: h, Status: status}
		if r.IntN(2) == 0 {
			f.Next = append(lo, junk()...)
		}
		for range r.IntN(3) {
			f.Rows = append(f.Rows, bogusRow(r))
		}
		m = f
	default:
		m = &wire.WriteReply{Header: h, Status: status}
	}
	s.step(a, "bogus", func(p *Partition) { p.Receive(s.now, from, m) })
	s.deliverAll()
}

func bogusRow(r *rand.Rand) wire.KeyedRow {
	k := object.KeyRow{Tombstone: object.Stamp{HLC: 5, Node: 9, Inc: 9}}
	row := wire.KeyedRow{Slot: object.Slot(r.IntN(2000)), Row: wire.Row{Ref: object.KeyRef{Name: []byte{byte('k' + r.IntN(2))}}, Bytes: k.AppendRow(nil)}}
	switch r.IntN(5) {
	case 0:
		row.Database, row.Ref.Name = true, nil
	case 1:
		row.Sub = hashSub("1")
	case 2:
		row.Sub = hashSub("1")
		e := object.ElementRow{Stamp: object.Stamp{HLC: 5, Node: 9, Inc: 9}}
		row.Bytes = e.AppendRow(nil)
	case 3:
		row.Bytes = row.Bytes[:r.IntN(len(row.Bytes))]
	}
	return row
}

// bogusVerdicts returns random verdicts, mostly as many as an open question has leaves.
func bogusVerdicts(r *rand.Rand, a *actor) []byte {
	n := r.IntN(3)
	if l := a.asked; l != nil && l.m.Kind() == wire.KindCompare && r.IntN(4) > 0 {
		q, _ := audit.ParseQuestion(l.m.(*wire.Compare).Body) // a question about journals has no leaves
		n = len(q.Leaves)
	}
	verdicts := make([]byte, n)
	for i := range verdicts {
		verdicts[i] = byte(r.IntN(4))
	}
	return verdicts
}
