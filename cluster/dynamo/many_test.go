package dynamo

import (
	"fmt"
	"slices"
	"testing"

	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// TestNumberWhileOneWasAway: c has missed hundreds of changes of a hash. Who asks for the number of its fields, at any node, gets it without all
// fields being sent, also where only c is there to agree with.
func TestNumberWhileOneWasAway(t *testing.T) {
	for _, dead := range []object.NodeID{0, 2} {
		for _, heard := range []int{0, 50} {
			countWithOneBehind(t, dead, heard)
		}
	}
}

// countWithOneBehind: c has heard of so many fields, and then one node may die.
func countWithOneBehind(t *testing.T, dead object.NodeID, heard int) {
	t.Helper()
	for _, asker := range []object.NodeID{1, 2, 3} {
		if asker == dead {
			continue
		}
		c := newTrial(t, 3, 3, local.Limits{PackBytes: 1, TellRecent: 10})
		const fields = 900 // nobody remembers so many changes
		for i := range fields {
			c.write(c.node(1), opField("h", fmt.Sprint(i), 1))
			if i < heard {
				c.deliver(anything)
			} else {
				c.deliver(amid(1, 2))
				c.lose(anything)
			}
		}
		for _, n := range c.nodes {
			n.dead[dead] = true
		}
		most := 0
		r := c.begin(c.node(asker), opNumber("h"), false, strict, strict)
		c.deliver(func(d parcel) bool {
			if m, ok := d.m.(*wire.ReadReply); ok {
				most = max(most, len(m.Rows))
			}
			return d.from != dead && d.to != dead
		})
		if got := r.Op.(*trialOp).reply; !r.Finished || r.Err != nil || got != fmt.Sprint(fields) {
			t.Errorf("node %d, without %d, c having heard of %d, counts %s, %v", asker, dead, heard, got, r.Err)
		}
		if most > 0 {
			t.Errorf("node %d is sent %d rows in one message", asker, most)
		}
	}
}

// TestNumberWaitsForLateReplicas: hundreds of writes of a are still on their way when a counts. No fields are sent in their place.
func TestNumberWaitsForLateReplicas(t *testing.T) {
	for name, prompt := range map[string]func(parcel) bool{
		"b is late, and c is silent": func(d parcel) bool { return !isWrite(d) && d.to != 3 },
		"both are late":              func(d parcel) bool { return !isWrite(d) },
	} {
		t.Run(name, func(t *testing.T) {
			c, r := countAheadOfReplicas(t)
			if most := c.largestReply(100, prompt); most > 0 || r.Finished {
				t.Fatalf("a is sent %d rows; finished %t", most, r.Finished)
			}
			if most := c.largestReply(50, anything); most > 0 {
				t.Errorf("a is sent %d rows", most)
			}
			c.done(r, "900")
		})
	}
}

// TestNumberWithReplicasThatStayBehind: the wait for late replicas leaves time for a sync.
func TestNumberWithReplicasThatStayBehind(t *testing.T) {
	c, r := countAheadOfReplicas(t)
	most := c.largestReply(500, func(d parcel) bool { return !isWrite(d) || d.m.(*wire.Write).Reason == wire.ReasonWriteBack })
	c.done(r, "900")
	if most > 0 {
		t.Errorf("a is sent %d rows in place of a sync", most)
	}
}

// TestNumberDuringAJoin: b is dead and c is far behind. The last reply comes from d, which has not begun to copy. Then a waits no longer.
func TestNumberDuringAJoin(t *testing.T) {
	c := newTrial(t, 4, 3, local.Limits{PackBytes: 1, TellRecent: 10})
	for i := range 900 {
		c.write(c.node(1), opField("h", fmt.Sprint(i), 1))
		if i < 50 {
			c.deliver(anything)
		}
		c.deliver(amid(1, 2))
		c.lose(anything)
	}
	joining := ringWithJoin(t)
	for _, n := range c.nodes {
		n.dead[2] = true
		n.step(func(p *Partition) { p.SwitchRing(c.now, joining) })
	}
	r := c.begin(c.node(1), opNumber("h"), false, strict, strict)
	c.deliver(amid(1, 3))
	c.deliver(amid(1, 3, 4))
	c.done(r, "900")
}

// ringWithJoin returns the second ring of a trial of four nodes, in which d takes the place of c.
func ringWithJoin(t *testing.T) *ring.Ring {
	t.Helper()
	const partitions = 16
	d := &ring.Document{
		Version: ring.DocumentVersion, Cluster: "01", Epoch: 2, Parent: ring.Hash{1}, Replicas: 3, Slots: ring.Slots / partitions,
		Voters: []ring.NodeID{1}, Lists: slices.Repeat([][]uint16{listOf("abc")}, partitions), Since: slices.Repeat(ring.Epochs{2}, partitions),
		Stage: ring.Copying, Plan: &ring.PlanNote{Replicas: 3}, Moving: []ring.Partition{0}, Pending: [][]uint16{listOf("abd")},
	}
	for id := ring.NodeID(1); id <= 4; id++ {
		n := ring.Node{ID: id, Weight: 1}
		d.Members, d.Plan.Target = append(d.Members, ring.Member{Node: n}), append(d.Plan.Target, ring.Target{Node: n})
	}
	r, err := d.Ring()
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// countAheadOfReplicas lets a begin to count 900 fields. After the first 50, each of the others has received only every second field.
func countAheadOfReplicas(t *testing.T) (*trial, *request.Request) {
	t.Helper()
	c := newTrial(t, 3, 3, local.Limits{PackBytes: 1, TellRecent: 10})
	var late []parcel
	for i := range 900 {
		o := opField("h", fmt.Sprint(i), 1)
		o.read.Blind = true // so that it needs no particular replica
		w := c.write(c.node(1), o)
		if i < 50 {
			c.deliver(anything)
		}
		c.deliver(amid(1, object.NodeID(2+i%2)))
		if !w.Finished || w.Err != nil {
			t.Fatalf("write %d: finished %t, %v", i, w.Finished, w.Err)
		}
		late, c.mail = append(late, c.mail...), nil
	}
	c.mail = late
	return c, c.begin(c.node(1), opNumber("h"), false, strict, strict)
}

func isWrite(d parcel) bool {
	_, is := d.m.(*wire.Write)
	return is
}

// largestReply delivers what match names for some milliseconds, and returns the most rows of a reply to a read.
func (c *trial) largestReply(ms int, match func(parcel) bool) (most int) {
	for range ms {
		c.deliver(func(d parcel) bool {
			if m, ok := d.m.(*wire.ReadReply); ok {
				most = max(most, len(m.Rows))
			}
			return match(d)
		})
		c.forward(1)
	}
	return most
}
