package multiread

import (
	"encoding/binary"
	"slices"
	"strconv"
	"testing"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// rig is node 1 of a cluster in which each key has its name as its value.
type rig struct {
	Options
	now          timing.Time
	clock        object.HLC
	expiry       int64
	down, silent []object.NodeID
	digests      map[object.Slot]uint64 // that peers report; the default is 1
	own          map[object.Slot]uint64 // the same for this node
	notDurable   bool
	noBudget     bool
	sent         []local.Envelope
}

func newRig(t *testing.T, nodes, keys int) *rig {
	t.Helper()
	members := make([]ring.Node, nodes)
	for i := range members {
		members[i] = ring.Node{ID: ring.NodeID(i + 1), Weight: 1}
	}
	r, err := ring.Build(members, ring.Options{Replicas: 3, SlotsPerPartition: 256})
	if err != nil {
		t.Fatal(err)
	}
	g := &rig{clock: object.HLCOf(1000), Options: Options{Self: 1, Ring: r, Number: 1, Level: quorum.Quorum, Timeout: 800 * timing.Millisecond}}
	g.Sick = func(object.NodeID) bool { return false }
	g.digests, g.own = map[object.Slot]uint64{}, map[object.Slot]uint64{}
	g.SlotOf = func(k object.KeyRef) object.Slot {
		n, _ := strconv.Atoi(string(k.Name))
		return object.Slot(n / 2 * 6007 % object.SlotCount)
	}
	for i := range keys {
		g.Keys = append(g.Keys, object.KeyRef{Name: []byte(strconv.Itoa(i))})
	}
	return g
}

func (g *rig) Now() object.HLC             { return g.clock }
func (g *rig) Alive(id object.NodeID) bool { return !slices.Contains(g.down, id) }
func (g *rig) Hedge(int) bool              { return !g.noBudget }

func (g *rig) Send(to object.NodeID, m wire.Message) bool {
	g.sent = append(g.sent, local.Envelope{To: to, Message: m})
	return true
}

func (g *rig) ReadOwn(m *wire.MultiRead) ([]wire.SlotReply, bool) {
	return g.answer(1, m), !g.notDurable
}

func (g *rig) answer(id object.NodeID, m *wire.MultiRead) (replies []wire.SlotReply) {
	for _, s := range m.Slots {
		reply := wire.SlotReply{Digest: 1}
		if digest, ok := g.digests[s.Slot]; ok && id != 1 || !slices.Contains(g.Ring.Lookup(ring.Slot(s.Slot)), ring.NodeID(id)) {
			reply.Digest = digest
		}
		if digest, ok := g.own[s.Slot]; ok && id == 1 {
			reply.Digest = digest
		}
		for i := 0; s.States && i < len(s.Keys); i++ {
			stamp := object.Stamp{HLC: 1, Node: 1, Inc: 1}
			row := object.KeyRow{Value: object.Value{Stamp: stamp, Kind: object.ValueBytes, Bytes: s.Keys[i].Name}, Expiry: object.Expiry{Stamp: stamp, At: g.expiry}}
			state := object.AppendLent(nil, &object.KeyState{Row: row}, nil)
			reply.States = append(binary.BigEndian.AppendUint32(reply.States, uint32(len(state))), state...)
		}
		replies = append(replies, reply)
	}
	return replies
}

func (g *rig) finish(r *Read) *Read {
	for next := 0; !r.Done(); {
		if next == len(g.sent) {
			g.now = r.NextTick()
			r.Tick(g.now)
			continue
		}
		to, m := g.sent[next].To, g.sent[next].Message.(*wire.MultiRead)
		next++
		for i := 0; i < 2 && !slices.Contains(g.silent, to); i++ { // each reply is repeated
			r.Receive(g.now, to, &wire.MultiReadReply{Header: m.Header, Slots: g.answer(to, m)})
		}
	}
	return r
}

// checkOp checks that it sees its keys.
type checkOp struct {
	t    *testing.T
	keys []object.KeyRef
}

func (o checkOp) Reads() object.ReadSet { return object.ReadSet{Keys: o.keys} }

func (checkOp) Needs() request.Needs     { return request.Needs{} }
func (checkOp) Outcome() request.Outcome { return request.Outcome{} }

func (o checkOp) Eval(_ *object.Input, v *object.View, _ *object.Mutation) {
	if !slices.EqualFunc(o.keys, v.Keys, func(k object.KeyRef, s object.KeyState) bool { return string(k.Name) == string(s.Row.Value.Bytes) }) {
		o.t.Errorf("the view does not have the keys from %s on", o.keys[0].Name)
	}
}

// left returns how many slots need a full operation.
func (g *rig) left(t *testing.T, r *Read) (slots int) {
	t.Helper()
	var e Evaluator
	for keys := range slices.Chunk(g.Keys, 2) {
		if e.Eval(r, checkOp{t, keys}, Part{To: len(g.Keys), InSlot: true, Slot: g.SlotOf(keys[0])}) != Answered {
			slots++
		}
	}
	if whole := e.Eval(r, checkOp{t, g.Keys}, Part{To: len(g.Keys)}) == Answered; whole != (slots == 0 && len(g.Keys) <= maxViewKeys) {
		t.Errorf("Eval is %v with %d slots left", whole, slots)
	}
	return slots
}

func TestRead(t *testing.T) {
	two, peers := []object.NodeID{2}, []object.NodeID{2, 3}
	for _, c := range []struct {
		name               string
		nodes, keys        int
		set                func(*rig)
		requests, left, ms int
		slow               object.NodeID
	}{
		{"three nodes", 3, 100, func(*rig) {}, 1, 0, 0, 0},
		{"five nodes", 5, 100, func(*rig) {}, 3, 0, 0, 0},
		{"windows", 3, 5000, func(*rig) {}, 20, 0, 0, 0},
		{"ONE", 3, 100, func(g *rig) { g.Level = quorum.One }, 0, 0, 0, 0},
		{"ALL", 3, 100, func(g *rig) { g.Level = quorum.All }, 2, 0, 0, 0},
		{"a slot differs, and a slot is refused", 3, 100, func(g *rig) { g.digests = map[object.Slot]uint64{0: 2, 6007: 0} }, 1, 2, 0, 0},
		{"a peer is down", 5, 100, func(g *rig) { g.down, g.silent = two, two }, 3, 0, 0, 0},
		{"all peers are down", 3, 100, func(g *rig) { g.down = peers }, 0, 50, 0, 0},
		{"a slow peer is asked once", 3, 1000, func(g *rig) { g.silent, g.Avoid = two, 3 }, 5, 0, 10, 2},
		{"a slow peer of five", 5, 100, func(g *rig) { g.silent, g.Avoid = two, 3 }, -1, 0, 10, 2},
		{"a slow peer and no budget", 3, 100, func(g *rig) { g.silent, g.Avoid, g.noBudget = two, 3, true }, 2, 0, 200, 2},
		{"all peers are slow", 3, 1000, func(g *rig) { g.silent = peers }, 2, 500, 400, 0},
		{"a slow disk", 3, 100, func(g *rig) { g.notDurable = true }, 2, 0, 10, 0},
		{"a slow disk and a slow peer", 3, 100, func(g *rig) { g.notDurable, g.silent = true, two }, 2, 50, 400, 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			g := newRig(t, c.nodes, c.keys)
			c.set(g)
			r := g.finish(Start(0, g, g.Options))
			left, ms := g.left(t, r), int(g.now/timing.Millisecond)
			if c.requests >= 0 && len(g.sent) != c.requests || left != c.left || ms != c.ms || r.Slow != c.slow {
				t.Errorf("%d requests, %d slots left, %d ms, node %d is slow", len(g.sent), left, ms, r.Slow)
			}
		})
	}
}

func TestPeerDiesDuringARead(t *testing.T) {
	g := newRig(t, 3, 100)
	r := Start(0, g, g.Options)
	g.down = []object.NodeID{g.sent[0].To}
	g.silent, g.noBudget = g.down, true
	if left := g.left(t, g.finish(r)); left != 50 || g.now != patience {
		t.Errorf("%d slots left after %d ns", left, g.now)
	}
}

func TestExpiryDuringAReadNeedsAWriteBack(t *testing.T) {
	for expiry, want := range map[int64]int{999: 0, 1001: 2, 1003: 0} {
		g := newRig(t, 3, 4)
		g.expiry = expiry
		r := g.finish(Start(0, g, g.Options))
		g.clock = object.HLCOf(1002)
		if left := g.left(t, r); left != want {
			t.Errorf("expiry %d: %d slots left", expiry, left)
		}
	}
}
