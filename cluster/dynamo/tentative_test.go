package dynamo

import (
	"testing"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// b's clock is ahead, and b and c have its value. Both refuse a's SET as shadowed, and b's value reaches a before their answers do.
// The SET must still show once it is acknowledged.
func TestHiddenByWhatCameMeanwhile(t *testing.T) {
	c := newTrial(t, 3, 3, local.Limits{})
	a, b, third := c.node(1), c.node(2), c.node(3)
	c.plant(b, 2, 1000*timing.Millisecond, opSet("k", "b"))
	late := c.plant(third, 2, 1000*timing.Millisecond, opSet("k", "b"))
	r := c.write(a, opSet("k", "a"))
	c.deliver(between(1, 0)) // both answer shadowed; the answers wait
	a.step(func(p *Partition) { p.Receive(c.now, 2, late) })
	c.deliver(anything)
	c.forward(900)
	c.deliver(anything)
	c.done(r, "OK")
	if got := c.get(third, "k"); got != "a" {
		t.Fatalf("SET a was acked after SET b was; a read shows %q", got)
	}
}

// b has stored a's SET, and its ack is slow. b becomes the primary, and appends to the value. Then c refuses the SET, which must not
// run again and remove the appended text.
func TestHiddenByWhoSawIt(t *testing.T) {
	c := newTrial(t, 3, 3, local.Limits{})
	b := c.node(2)
	c.write(c.node(1), opSet("k", "1"))
	slow := kind[*wire.WriteReply](between(2, 1))
	c.deliver(between(1, 2))
	b.dead[1] = true
	c.forward(1)
	r := c.write(b, opAppend("k", "x"))
	c.deliver(amid(2, 3))
	c.done(r, "1x")
	c.lose(kind[*wire.Write](between(2, 1)))
	c.deliver(func(d parcel) bool { return !slow(d) && amid(1, 3)(d) }) // c refuses the SET
	c.deliver(anything)
	if got := c.get(b, "k"); got != "1x" {
		t.Fatalf("APPEND answered 1x, then a read shows %q", got)
	}
}

// A read has shown a SET, and a flush has removed it. Then c refuses the SET as shadowed, which must not run again.
func TestRefusalAfterAFlush(t *testing.T) {
	c := newTrial(t, 3, 3, local.Limits{})
	a, b, third := c.node(1), c.node(2), c.node(3)
	c.plant(third, 3, 100*timing.Millisecond, opSet("k", "c"))
	c.write(a, opSet("k", "v"))
	c.deliver(between(1, 0))
	var slow []parcel
	for _, d := range c.mail {
		if d.from == third.id {
			slow = append(slow, d)
		}
	}
	c.mail = nil
	if got := c.get(b, "k", 1, 2); got != "v" {
		t.Fatalf("the schedule does not fit: %q", got)
	}
	c.now += 200 * timing.Millisecond
	flush := &trialOp{name: "flush", read: object.ReadSet{Flush: new(object.DBSetOf(0))}, eval: func(*object.Input, *object.View, *object.Mutation) string { return "OK" }}
	r := c.write(a, flush)
	c.deliver(amid(1, 2))
	c.done(r, "OK")
	for _, d := range slow {
		a.step(func(p *Partition) { p.Receive(c.now, d.from, d.m) })
	}
	c.deliver(anything)
	if got := c.get(b, "k"); got != "nil" {
		t.Fatalf("a read showed v, FLUSHDB was acked, then a read shows %q", got)
	}
}

// A write has more ticks than one millisecond of the clock. A follower must still notice that its last change is shadowed.
func TestManyTicks(t *testing.T) {
	c := newTrial(t, 3, 3, local.Limits{})
	a := c.node(1)
	for id := object.NodeID(2); id <= 3; id++ {
		c.plant(c.node(id), 2, 5000*timing.Millisecond, opSet("k", "b"))
	}
	const ticks = 1<<16 + 100
	long := &trialOp{name: "long", read: object.ReadSet{Keys: keysOf("k"), Blind: true, Ticks: ticks},
		eval: func(_ *object.Input, _ *object.View, m *object.Mutation) string {
			m.Set(0, []byte("a"), 0)
			m.Changes[0].Tick = ticks - 1
			return "OK"
		}}
	r := c.write(a, long)
	c.deliver(anything)
	if r.Finished && r.Err != nil {
		return // refused
	}
	if got := c.get(c.node(3), "k"); got != "a" {
		t.Fatalf("acked after SET b was; a read shows %q", got)
	}
}
