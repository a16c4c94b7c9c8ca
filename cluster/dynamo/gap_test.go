package dynamo

import (
	"fmt"
	"strings"
	"testing"

	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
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
	c := newTrial(t, 3, 3, Limits{PackBytes: 1, RepairOneIn: 1})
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
