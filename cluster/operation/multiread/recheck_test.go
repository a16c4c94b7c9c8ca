package multiread

import (
	"testing"

	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/datatype/object"
)

// firstPass reads and evaluates all keys.
func (g *rig) firstPass(t *testing.T) *Read {
	t.Helper()
	r := g.finish(Start(g.now, g, g.Options))
	if left := g.left(t, r); left != 0 {
		t.Fatalf("%d slots are left after the first pass", left)
	}
	return r
}

// recheck runs a further pass, and also returns how many requests it has sent.
func (g *rig) recheck(r *Read, ran bool) (confirmed bool, requests int) {
	g.sent = nil
	r.Recheck(g.now, ran)
	return g.finish(r).Confirmed(), len(g.sent)
}

// change gives the slot of a key another digest on all replicas.
func (g *rig) change(key int) {
	slot := g.SlotOf(g.Keys[key])
	g.own[slot], g.digests[slot] = 2, 2
}

func TestRecheckFindsChanges(t *testing.T) {
	for name, c := range map[string]struct {
		between func(*rig)
		left    int
	}{
		"nothing changes":         {func(*rig) {}, 0},
		"all replicas change":     {func(g *rig) { g.change(0) }, 1},
		"only the peers change":   {func(g *rig) { g.digests[0] = 2 }, 1},
		"only this node changes":  {func(g *rig) { g.own[0] = 2 }, 1},
		"the peers decline":       {func(g *rig) { g.digests[0] = 0 }, 1},
		"the peers do not answer": {func(g *rig) { g.silent = []object.NodeID{2, 3} }, 5},
	} {
		t.Run(name, func(t *testing.T) {
			g := newRig(t, 3, 10)
			r := g.firstPass(t)
			c.between(g)
			confirmed, _ := g.recheck(r, true)
			if left := g.left(t, r); confirmed != (c.left == 0) || left != c.left {
				t.Errorf("confirmed is %v, and %d slots are left", confirmed, left)
			}
			if confirmed, _ = g.recheck(r, true); !confirmed {
				t.Error("the next pass does not confirm the other slots")
			}
		})
	}
}

func TestRecheckAsksPeersUnlessOneHasAnswered(t *testing.T) {
	for name, c := range map[string]struct {
		nodes, keys int
		set         func(*rig)
		ran, asks   bool
	}{
		"one peer":             {nodes: 3, keys: 10, set: func(*rig) {}},
		"an operation has run": {nodes: 3, keys: 10, set: func(*rig) {}, ran: true, asks: true},
		"two peers at ALL":     {nodes: 3, keys: 10, set: func(g *rig) { g.Level = quorum.All }, asks: true},
		"several peers":        {nodes: 5, keys: 100, set: func(*rig) {}, asks: true},
		"two windows":          {nodes: 3, keys: windowKeys + 2, set: func(*rig) {}, asks: true},
	} {
		t.Run(name, func(t *testing.T) {
			g := newRig(t, c.nodes, c.keys)
			c.set(g)
			confirmed, requests := g.recheck(g.firstPass(t), c.ran)
			if !confirmed || (requests > 0) != c.asks {
				t.Errorf("confirmed is %v after %d requests", confirmed, requests)
			}
		})
	}
}

// The first Recheck may have spanned an operation, or the caller has run one since. So the peer's first reply no longer has the snapshot's instant.
func TestOnlyTheFirstRecheckSparesThePeer(t *testing.T) {
	g := newRig(t, 3, 10)
	r := g.firstPass(t)
	g.change(0)
	if confirmed, requests := g.recheck(r, false); confirmed || requests != 0 {
		t.Fatalf("after a change on this node, confirmed is %v after %d requests", confirmed, requests)
	}
	g.digests[g.SlotOf(g.Keys[2])] = 2
	if confirmed, _ := g.recheck(r, false); confirmed {
		t.Error("the second Recheck has missed a change on the peers")
	}
}

func TestKeysThatKeepChangingEndTheRechecks(t *testing.T) {
	g := newRig(t, 3, 20)
	r := g.firstPass(t)
	for pass, want := range []int{1, 2, 10} {
		g.change(2 * pass)
		confirmed, _ := g.recheck(r, true)
		if left := g.left(t, r); confirmed || left != want {
			t.Errorf("pass %d: confirmed is %v, and %d slots are left", pass, confirmed, left)
		}
	}
	if confirmed, requests := g.recheck(r, true); !confirmed || requests != 0 {
		t.Errorf("without a steady slot, confirmed is %v after %d requests", confirmed, requests)
	}
}

// An expiry changes a key, but not its digest.
func TestExpiryBeforeTheRecheckIsAChange(t *testing.T) {
	for expiry, want := range map[int64]bool{0: true, 999: true, 1000: false, 1001: false, 1002: true} {
		g := newRig(t, 3, 4)
		g.expiry = expiry
		r := g.firstPass(t)
		g.clock = object.HLCOf(1002)
		if confirmed, _ := g.recheck(r, true); confirmed != want || r.Steady(Part{To: 4}) != want {
			t.Errorf("expiry %d: confirmed is %v", expiry, confirmed)
		}
	}
}

// The second key expires before its evaluation, so its slot is given up. But the first key has its result from that slot.
func TestSlotThatIsGivenUpIsAChange(t *testing.T) {
	g := newRig(t, 3, 2)
	g.expiry = 1001
	r := g.finish(Start(g.now, g, g.Options))
	var e Evaluator
	first := e.Eval(r, checkOp{t, g.Keys[:1]}, Part{To: 1})
	g.clock = object.HLCOf(1002)
	if second := e.Eval(r, checkOp{t, g.Keys[1:]}, Part{From: 1, To: 2}); first != Answered || second != Unsteady {
		t.Fatalf("the results are %v and %v", first, second)
	}
	for pass, want := range []bool{false, true} {
		if confirmed, _ := g.recheck(r, true); confirmed != want {
			t.Errorf("pass %d: confirmed is %v", pass, confirmed)
		}
	}
}
