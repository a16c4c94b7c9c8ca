package dynamo

import (
	"encoding/binary"
	"fmt"
	"slices"
	"testing"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// backlog is the number of elements that all replicas have before one of them misses some changes.
const backlog = 3000

// gap is a collection of which one replica has missed changes, without any hint. Node 2 is dead, so a quorum needs that replica.
type gap struct {
	*trial
	kind         byte
	stale, fresh *party
	alive        []int // the numbers of the elements
	changed      int

	rows, bytes, largest int // of the messages so far
}

func newGap(t *testing.T, kind byte, stale object.NodeID) *gap {
	c := newTrial(t, 3, 3, local.Limits{PackBytes: 1, TellRecent: 10})
	for _, n := range c.nodes {
		n.dead[2] = true
	}
	return &gap{trial: c, kind: kind, stale: c.node(stale), fresh: c.node(4 - stale)}
}

func (g *gap) sub(i int) []byte {
	return binary.BigEndian.AppendUint64([]byte{g.kind, 0, 0, 0, 0, 0, 0, 0, 1}, uint64(i))
}

// numbers returns n numbers at a distance.
func numbers(from, n, step int) (all []int) {
	for i := range n {
		all = append(all, from+i*step)
	}
	return all
}

// change lets some nodes receive a write of node 2, and forget that it was recent.
func (g *gap) change(add, remove []int, at ...*party) {
	o := &trialOp{read: object.ReadSet{Keys: keysOf("k")}, eval: func(_ *object.Input, _ *object.View, m *object.Mutation) string {
		for _, i := range add {
			m.SetElement(0, g.sub(i), object.AppendScore(nil, float64(i)))
		}
		for _, i := range remove {
			m.DropElement(0, g.sub(i))
		}
		return ""
	}}
	g.forward(1)
	for _, n := range at {
		g.plant(n, 2, 0, o)
		n.p.en.Store.Reset()
	}
	g.alive = slices.DeleteFunc(append(g.alive, add...), func(i int) bool { _, gone := slices.BinarySearch(remove, i); return gone })
	if len(at) == 1 {
		g.changed += len(add) + len(remove)
	}
}

func (g *gap) fill() { g.change(numbers(0, backlog, 1), nil, g.stale, g.fresh) }

func (g *gap) opCount() *trialOp {
	return &trialOp{
		name: "count", read: object.ReadSet{Keys: keysOf("k"), Elements: []object.ElementRef{{Count: true}}},
		eval: func(_ *object.Input, v *object.View, _ *object.Mutation) string {
			return fmt.Sprint(v.Keys[0].Count(g.kind))
		},
	}
}

func (g *gap) opWhole() *trialOp {
	o := g.opCount()
	o.name, o.read.Elements = "whole", []object.ElementRef{{}}
	return o
}

// opFirst answers with the number of the first element. It never reads more than it needs, so it learns of one tombstone at a time.
func (g *gap) opFirst() *trialOp {
	run := object.Run{From: []byte{g.kind}, To: []byte{g.kind + 1}, Most: 1}
	return &trialOp{
		name: "first", read: object.ReadSet{Keys: keysOf("k"), Elements: []object.ElementRef{{Run: &run}}},
		eval: func(_ *object.Input, v *object.View, m *object.Mutation) string {
			if !v.Keys[0].Reaches(&run) {
				m.ReadMore()
				return ""
			}
			for sub := range v.Keys[0].InRun(&run) {
				return fmt.Sprint(binary.BigEndian.Uint64(sub[9:]))
			}
			return "nil"
		},
	}
}

// count notes what a message between the live nodes carries. It is false for other messages.
func (g *gap) count(d parcel) bool {
	if !amid(1, 3)(d) {
		return false
	}
	rows := 0
	switch m := d.m.(type) {
	case *wire.ReadReply:
		rows = len(m.Rows)
	case *wire.Write:
		rows = len(m.Rows)
	case *wire.Fetched:
		rows = len(m.Rows)
	}
	size, err := wire.Size(d.m)
	if err != nil {
		g.t.Fatal(err)
	}
	g.rows, g.bytes, g.largest = g.rows+rows, g.bytes+size, max(g.largest, rows)
	return true
}

// ask begins some operations at once at node 1, and demands a reply of each. passes decides which messages arrive.
func (g *gap) ask(clients int, op func() *trialOp, level quorum.Level, want int, passes func(parcel) bool) {
	g.t.Helper()
	var all []*request.Request
	for range clients {
		choice := quorum.Choice{Level: level}
		all = append(all, g.begin(g.node(1), op(), false, choice, choice))
	}
	for range 700 {
		g.deliver(passes)
		g.lose(anything)
		if !slices.ContainsFunc(all, func(r *request.Request) bool { return !r.Finished }) {
			break
		}
		g.forward(1)
	}
	for _, r := range all {
		g.done(r, fmt.Sprint(want))
	}
}

// sentAtMost checks the messages so far. A message may have a step's rows, with their key row.
func (g *gap) sentAtMost(rows int) {
	g.t.Helper()
	const rowBytes, otherBytes = 80, 40 << 10
	g.t.Logf("%d elements differ: %d rows, %d bytes, at most %d rows in a message", g.changed, g.rows, g.bytes, g.largest)
	if g.rows > rows || g.bytes > rows*rowBytes+otherBytes || g.largest > 513 {
		g.t.Errorf("want at most %d rows, in pieces", rows)
	}
}

// TestOnlyTheDifferenceTravels: five clients wait for a collection in which the two live replicas differ.
func TestOnlyTheDifferenceTravels(t *testing.T) {
	misses := []struct {
		name string
		miss func(*gap)
		rows int
	}{
		{"ends", func(g *gap) { g.fill(); g.change(numbers(backlog, 200, 1), numbers(0, 200, 1), g.fresh) }, 700},
		{"scattered", func(g *gap) { g.fill(); g.change(nil, numbers(7, 40, 71), g.fresh) }, 40*9 + 50},
		{"both sides", func(g *gap) {
			g.fill()
			g.change(nil, numbers(7, 20, 131), g.fresh)
			g.change(numbers(backlog, 100, 1), nil, g.stale)
		}, 20*9 + 150},
		{"everything", func(g *gap) { g.change(numbers(0, 1200, 1), nil, g.fresh) }, 1250},
	}
	kinds := []byte{object.SubHashField, object.SubSetMember, object.SubZSetMember, object.SubListElement, object.SubStreamEntry, object.SubJSONMember}
	n := 0
	for _, m := range misses {
		for _, stale := range []object.NodeID{1, 3} {
			for _, level := range []quorum.Level{quorum.Quorum, quorum.Linear} {
				kind := kinds[n%len(kinds)]
				n++
				if testing.Short() && (stale == 1) != (level == quorum.Quorum) {
					continue
				}
				t.Run(fmt.Sprintf("%s, kind %d, node %d is stale, %v", m.name, kind, stale, level), func(t *testing.T) {
					g := newGap(t, kind, stale)
					m.miss(g)
					g.ask(5, g.opCount, level, len(g.alive), g.count)
					g.sentAtMost(m.rows)
				})
			}
		}
	}
}

// TestMissedPops: the first element is far from where the stale replica has it. Or the operation reads all elements.
func TestMissedPops(t *testing.T) {
	const popped = 600
	for _, stale := range []object.NodeID{1, 3} {
		for _, level := range []quorum.Level{quorum.Quorum, quorum.Linear} {
			t.Run(fmt.Sprintf("node %d is stale, %v", stale, level), func(t *testing.T) {
				g := newGap(t, object.SubListElement, stale)
				g.fill()
				g.change(nil, numbers(0, popped, 1), g.fresh)
				// The fresh replica knows its first element, as it does after pops of its own.
				g.done(g.begin(g.fresh, g.opFirst(), false, quorum.Choice{Level: quorum.One}, strict), fmt.Sprint(popped))
				g.ask(5, g.opFirst, level, popped, g.count)
				g.sentAtMost(2*popped + 100)
			})
		}
		t.Run(fmt.Sprintf("node %d is stale, all elements", stale), func(t *testing.T) {
			g := newGap(t, object.SubJSONMember, stale)
			g.fill()
			g.change(nil, numbers(1000, 20, 1), g.fresh)
			g.ask(2, g.opWhole, quorum.Quorum, len(g.alive), g.count)
			g.sentAtMost(100)
		})
	}
}

// TestSyncAfterAMissedClear: no element travels that a clear covers.
func TestSyncAfterAMissedClear(t *testing.T) {
	flush := &trialOp{read: object.ReadSet{Flush: new(object.DBSetOf(0))}, eval: func(*object.Input, *object.View, *object.Mutation) string { return "" }}
	del := &trialOp{read: object.ReadSet{Keys: keysOf("k")}, eval: func(_ *object.Input, _ *object.View, m *object.Mutation) string {
		m.Delete(0)
		return ""
	}}
	for _, clear := range []*trialOp{flush, del} {
		for _, stale := range []object.NodeID{1, 3} {
			g := newGap(t, object.SubHashField, stale)
			g.fill()
			g.forward(1)
			g.plant(g.fresh, 2, 0, clear)
			g.change(numbers(backlog, 50, 1), nil, g.fresh)
			g.ask(1, g.opCount, quorum.Linear, 50, g.count)
			g.sentAtMost(70)
		}
	}
}

// TestSyncRepeatsLostQuestions: the first copy of each message of the sync is lost.
func TestSyncRepeatsLostQuestions(t *testing.T) {
	g := newGap(t, object.SubHashField, 3)
	g.node(1).p.en.Opts.Limits.ReplayTimeout = 5 * timing.Millisecond
	g.fill()
	g.change(nil, numbers(7, 40, 71), g.fresh)
	lostAt := map[uint64]timing.Time{}
	g.ask(1, g.opCount, quorum.Linear, len(g.alive), func(d parcel) bool {
		if k, id := d.m.Kind(), d.m.Head().ID; k == wire.KindCompare || k == wire.KindFetch || k == wire.KindWrite {
			if lostAt[id] == 0 {
				lostAt[id] = g.now
			}
			if lostAt[id] == g.now {
				return false
			}
		}
		return g.count(d)
	})
	g.sentAtMost(40*9 + 50)
}

// TestRefusedSync: the peer refuses to compare, so the replicas exchange all elements after all.
func TestRefusedSync(t *testing.T) {
	g := newGap(t, object.SubHashField, 3)
	g.fill()
	g.change(nil, numbers(7, 40, 71), g.fresh)
	g.ask(1, g.opCount, quorum.Linear, len(g.alive), func(d parcel) bool {
		if m, ok := d.m.(*wire.Compared); ok {
			m.Status, m.Body = wire.StatusUnable, nil
		}
		return g.count(d)
	})
	if g.largest < backlog {
		t.Errorf("at most %d rows in a message", g.largest)
	}
}

// TestSyncWithRelease04: that release does not say which key differs in many elements.
func TestSyncWithRelease04(t *testing.T) {
	g := newGap(t, object.SubHashField, 1)
	g.fill()
	g.change(nil, numbers(7, 40, 71), g.fresh)
	twoKeys := func() *trialOp {
		o := g.opCount()
		o.read = object.ReadSet{Keys: keysOf("k", "absent"), Elements: []object.ElementRef{{Count: true}, {Key: 1, Count: true}}}
		return o
	}
	g.ask(1, twoKeys, quorum.Linear, len(g.alive), func(d parcel) bool {
		if m, ok := d.m.(*wire.ReadReply); ok && m.Status == wire.StatusMany {
			m.Same = nil
		}
		return g.count(d)
	})
	g.sentAtMost(40*9 + 50)
}

// TestSyncRefusesRowsFromBeforeARound: a round may have purged the tombstones that cover the rows of a late page.
func TestSyncRefusesRowsFromBeforeARound(t *testing.T) {
	g := newGap(t, object.SubHashField, 1)
	g.fill()
	g.change(numbers(backlog, 100, 1), nil, g.fresh)
	linear := quorum.Choice{Level: quorum.Linear}
	g.begin(g.stale, g.opCount(), false, linear, linear)
	isPage := func(d parcel) bool {
		m, ok := d.m.(*wire.Fetched)
		return ok && len(m.Rows) > 1
	}
	g.deliver(func(d parcel) bool { return amid(1, 3)(d) && !isPage(d) })
	if !slices.ContainsFunc(g.mail, isPage) {
		t.Fatal("no page is on its way")
	}
	before := len(g.stale.rows)
	g.stale.p.en.Mark.Floor = g.fresh.Now()
	g.deliver(isPage)
	if got := len(g.stale.rows); got != before {
		t.Errorf("%d rows have become %d", before, got)
	}
}

// TestLongQueueIsNotReadWhole: the ends differ, so the operation is answered before the sync has reached the middle.
func TestLongQueueIsNotReadWhole(t *testing.T) {
	g := newGap(t, object.SubListElement, 1)
	limits := &g.stale.p.en.Opts.Limits
	limits.AuditRows = 8
	g.fill()
	g.change(numbers(backlog, 40, 1), numbers(0, 40, 1), g.fresh)
	questions, sentAt := 0, map[uint64]timing.Time{}
	linear := quorum.Choice{Level: quorum.Linear}
	r := g.begin(g.stale, g.opCount(), false, linear, linear)
	for i := 0; i < 700 && !r.Finished; i++ {
		g.deliver(func(d parcel) bool { // a question takes 3 ms
			if id := d.m.Head().ID; d.m.Kind() == wire.KindCompare {
				if sentAt[id] == 0 {
					sentAt[id] = g.now
					questions++
				}
				return g.now >= sentAt[id]+3*timing.Millisecond
			}
			return amid(1, 3)(d)
		})
		g.forward(1)
	}
	if g.done(r, fmt.Sprint(backlog)); questions > backlog/limits.AuditRows/2 {
		t.Errorf("%d questions", questions)
	}
}
