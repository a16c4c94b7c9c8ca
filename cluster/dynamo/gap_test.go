package dynamo

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/test/testseed"
)

// opNames answers with the names of all fields of a hash, which it reads as one run.
func opNames(also ...object.ElementRef) *trialOp {
	run := object.Run{From: []byte{object.SubHashField}, To: []byte{object.SubHashField + 1}}
	return &trialOp{
		name: "names",
		read: object.ReadSet{Keys: keysOf("h"), Elements: append(also, object.ElementRef{Run: &run})},
		eval: func(_ *object.Input, v *object.View, _ *object.Mutation) string {
			var names []string
			for sub := range v.Keys[0].InRun(&run) {
				names = append(names, string(sub[1:]))
			}
			return strings.Join(names, " ")
		},
	}
}

// withGap returns three replicas of a hash with the fields 000 and 299, and tombstones between them.
func withGap(t *testing.T) *trial {
	c := newTrial(t, 3, 3, local.Limits{PackBytes: 1, RepairOneIn: 1})
	for _, length := range []int{10, 0} {
		for i := range 300 {
			if length > 0 || i%299 != 0 {
				c.write(c.node(1), opField("h", fmt.Sprintf("%03d", i), length))
				c.deliver(anything)
			}
		}
	}
	c.begin(c.node(1), opNames(), false, strict, strict)
	c.deliver(anything)
	c.begin(c.node(1), opNames(), false, strict, strict)
	c.deliver(anything)
	return c
}

// readNames runs opNames on the first node. It returns how many rows the nodes have scanned and sent for it.
func (c *trial) readNames(op *trialOp) (rows int) {
	c.t.Helper()
	for _, n := range c.nodes {
		n.scanned = 0
	}
	r := c.begin(c.node(1), op, false, strict, strict)
	c.deliver(func(d parcel) bool {
		if m, ok := d.m.(*wire.ReadReply); ok {
			rows += len(m.Rows)
		}
		return true
	})
	if !r.Finished || r.Err != nil {
		c.t.Fatalf("finished %t, %v", r.Finished, r.Err)
	}
	for _, n := range c.nodes {
		rows += n.scanned
	}
	return rows
}

// No replica walks over the tombstones in a run, and the coordinator still hears of changes that it has missed.
func TestRunOverAGap(t *testing.T) {
	for _, also := range [][]object.ElementRef{nil, {{Count: true}}} {
		c := withGap(t)
		op := opNames(also...)
		if rows := c.readNames(op); op.reply != "000 299" || rows > 30 {
			t.Errorf("count %t: read %q with %d rows", also != nil, op.reply, rows)
		}
		a, b := c.node(1), c.node(2)
		b.dead[a.id] = true
		for _, op := range []*trialOp{opField("h", "150", 10), opField("h", "299", 0)} {
			r := c.write(b, op)
			c.deliver(amid(2, 3))
			for i := 0; !r.Finished && i < 2000; i++ {
				c.forward(1)
				c.deliver(amid(2, 3))
			}
		}
		c.lose(anything)
		b.dead[a.id] = false
		op = opNames(also...)
		if rows := c.readNames(op); op.reply != "000 150" || rows > 100 { // with a count, each replica sends 32 recent changes
			t.Errorf("count %t: after changes read %q with %d rows", also != nil, op.reply, rows)
		}
	}
}

// The first run of a node over a long gap loads few tombstones. It still learns what has changed in the gap and behind it.
func TestFirstRunOverALongGap(t *testing.T) {
	c := newTrial(t, 3, 3, local.Limits{PackBytes: 1, MinGap: 1})
	for _, length := range []int{10, 0} {
		for i := range 300 {
			if length > 0 || i < 298 {
				c.write(c.node(1), opField("h", fmt.Sprintf("%03d", i), length))
				c.deliver(anything)
			}
		}
	}
	for _, missed := range []*trialOp{opField("h", "150", 10), opField("h", "299", 0)} {
		c.write(c.node(1), missed)
		c.deliver(amid(1, 2))
		c.lose(anything)
	}
	op, loaded := opNames(), 0
	eval := op.eval
	op.eval = func(in *object.Input, v *object.View, m *object.Mutation) string {
		loaded = max(loaded, len(v.Keys[0].Elements))
		return eval(in, v, m)
	}
	r := c.begin(c.node(3), op, false, strict, strict)
	c.deliver(anything)
	c.done(r, "150 298")
	if loaded > 50 {
		t.Errorf("the view has %d elements", loaded)
	}
}

// Quorum reads over gaps show every acknowledged write, though each write misses one replica.
func TestGapsOfReplicasAgainstATwin(t *testing.T) {
	for seed := range testseed.Sample(30) {
		rnd := rand.New(rand.NewPCG(seed, 33))
		c := newTrial(t, 3, 3, local.Limits{PackBytes: 1, MinGap: 1 + int(seed%2)})
		var twin []string
		for step := range 150 {
			field, length := fmt.Sprintf("%02d", rnd.IntN(20)), 10*(rnd.IntN(3)/2)
			if at, there := slices.BinarySearch(twin, field); there && length == 0 {
				twin = slices.Delete(twin, at, at+1)
			} else if !there && length > 0 {
				twin = slices.Insert(twin, at, field)
			}
			missed := object.NodeID(2 + rnd.IntN(2))
			w := c.write(c.node(1), opField("h", field, length))
			c.deliver(func(d parcel) bool { return !isWrite(d) || d.to != missed })
			c.lose(anything)
			op := opNames()
			if step%3 == 0 {
				op = opNames(object.ElementRef{Count: true})
			}
			r := c.begin(c.node(object.NodeID(1+rnd.IntN(3))), op, false, strict, strict)
			for c.deliver(anything); !r.Finished; c.deliver(anything) { // a count waits for the missed writes, which never arrive
				c.forward(1)
				c.lose(isWrite)
			}
			if want := strings.Join(twin, " "); !w.Finished || !r.Finished || cmp.Or(w.Err, r.Err) != nil || op.reply != want {
				t.Fatalf("seed %d, step %d: read %q, want %q; errors %v, %v", seed, step, op.reply, want, w.Err, r.Err)
			}
		}
	}
}
