package dynamo

import (
	"errors"
	"testing"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/datatype/object"
)

// hintsAt returns how many hints a party keeps.
func (n *party) hintsAt() (hints int) {
	for key := range n.rows {
		if key[0] == object.SpaceHint {
			hints++
		}
	}
	return hints
}

// third cuts node 3 off, in the eyes of all.
func (c *trial) third(dead bool) {
	for _, n := range c.nodes {
		n.dead[3] = dead
	}
}

// TestHintWindow: a node that has taken no hints for as long as the window gets no more of them, and once it has taken those that
// there are it gets new ones.
func TestHintWindow(t *testing.T) {
	c := newTrial(t, 3, 3, local.Limits{HintWindow: 100 * timing.Millisecond})
	a := c.node(1)
	c.third(true)
	set := func(key string) {
		r := c.write(a, opSet(key, "v"))
		c.deliver(anything)
		c.done(r, "OK")
	}
	set("first")
	c.forward(90)
	set("second")
	c.forward(30)
	set("late")
	if got := a.hintsAt(); got != 2 {
		t.Fatalf("%d hints, want those of the window, 2", got)
	}
	s := a.p.Stats()
	if s.HintsDropped != 1 || s.Apart != 1 || len(a.p.OutOfSync()) != 1 || a.p.OutOfSync()[0] != 3 {
		t.Fatalf("dropped %d, partitions apart %d, nodes %v", s.HintsDropped, s.Apart, a.p.OutOfSync())
	}
	c.third(false)
	for range 300 {
		c.forward(1)
		c.deliver(anything)
	}
	if got := a.hintsAt(); got != 0 {
		t.Fatalf("%d hints did not go home", got)
	}
	c.third(true)
	set("again")
	if got := a.hintsAt(); got != 1 {
		t.Fatalf("%d hints after the node was back, want 1", got)
	}
}

// TestHintBytes: where there is no room for hints they are dropped, but for those that an ack would count: these are refused, so
// that the write gets no answer that promises them.
func TestHintBytes(t *testing.T) {
	c := newTrial(t, 5, 3, local.Limits{})
	a, d := c.node(1), c.node(4)
	c.third(true)
	for _, n := range c.nodes {
		n.hintsFull = true
	}
	r := c.write(a, opSet("k", "v"))
	c.deliver(anything)
	c.done(r, "OK")
	c.forward(2000)
	c.deliver(anything)
	if a.hintsAt()+d.hintsAt() != 0 || d.p.Stats().HintsDropped != 1 {
		t.Fatalf("%d and %d hints, dropped %d", a.hintsAt(), d.hintsAt(), d.p.Stats().HintsDropped)
	}

	// Both replicas besides a are dead: at SLOPPY two of three need a fallback's hint.
	for _, n := range c.nodes {
		n.dead[2] = true
	}
	sloppy := quorum.Choice{Level: quorum.Quorum, Sloppy: true}
	r = c.begin(a, opSet("k", "w"), true, sloppy, sloppy)
	c.deliver(anything)
	c.forward(2000)
	if !r.Finished || r.Err == nil {
		t.Fatalf("a SLOPPY write that no hint holds: finished %v, %v", r.Finished, r.Err)
	}
	if d.p.Stats().HintsRefused == 0 {
		t.Error("no hint was refused")
	}

	// No replica is alive: the fallback would have the only copies.
	for _, n := range c.nodes {
		n.dead[1] = true
	}
	least := quorum.Choice{Level: quorum.Any}
	r = c.begin(d, opSet("k", "x"), true, least, least)
	c.deliver(anything)
	var unavailable *quorum.UnavailableError
	if !errors.As(r.Err, &unavailable) || d.hintsAt() != 0 {
		t.Fatalf("ANY without room for its hints: %v, %d hints", r.Err, d.hintsAt())
	}
	d.hintsFull = false
	r = c.begin(d, opSet("k", "x"), true, least, least)
	c.deliver(anything)
	if r.Err != nil || d.hintsAt() != 3 {
		t.Fatalf("ANY: %v, %d hints", r.Err, d.hintsAt())
	}
}

// TestCountedHintOutlivesTheWindow: past the window a hint that an ack counts is kept all the same.
func TestCountedHintOutlivesTheWindow(t *testing.T) {
	c := newTrial(t, 5, 3, local.Limits{HintWindow: 100 * timing.Millisecond})
	a, d := c.node(1), c.node(4)
	c.third(true)
	for _, n := range c.nodes {
		n.dead[2] = true
	}
	sloppy := quorum.Choice{Level: quorum.Quorum, Sloppy: true}
	for _, key := range []string{"k", "l"} {
		r := c.begin(a, opSet(key, "v"), true, sloppy, sloppy)
		c.deliver(anything)
		if !r.Finished || r.Err != nil {
			t.Fatalf("SET %s: finished %v, %v", key, r.Finished, r.Err)
		}
		c.forward(500)
		c.deliver(anything)
	}
	if got := d.hintsAt() + c.node(5).hintsAt(); got != 4 {
		t.Fatalf("%d hints at the fallbacks, want 4", got)
	}
}

// Hints are a backlog only if their node was down, and until they are delivered.
func TestBacklog(t *testing.T) {
	for _, down := range []bool{false, true} {
		c := newTrial(t, 3, 3, local.Limits{})
		a := c.node(1)
		c.third(down)
		r := c.write(a, opSet("k", "v"))
		c.deliver(amid(1, 2))
		c.done(r, "OK")
		for i := 0; i < 2000 && a.hintsAt() == 0; i++ {
			c.lose(anything)
			c.forward(1)
		}
		if a.hintsAt() != 1 || a.p.HasBacklog() != down {
			t.Errorf("down %v: %d hints, backlog %v", down, a.hintsAt(), a.p.HasBacklog())
		}
		c.third(false)
		for range 2000 {
			c.forward(1)
			c.deliver(anything)
		}
		if a.hintsAt() != 0 || a.p.HasBacklog() {
			t.Errorf("down %v, after the return: %d hints, backlog %v", down, a.hintsAt(), a.p.HasBacklog())
		}
	}
}
