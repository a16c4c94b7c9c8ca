package dynamo

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/test/testseed"
)

// opField writes one field, or removes it where length is 0.
func opField(key, field string, length int) *trialOp {
	sub := object.Field([]byte(field))
	return &trialOp{
		name: fmt.Sprint("field ", key, field, length),
		read: object.ReadSet{Keys: keysOf(key), Elements: []object.ElementRef{{Sub: sub}}},
		eval: func(_ *object.Input, _ *object.View, m *object.Mutation) string {
			if length == 0 {
				m.DropElement(0, sub)
			} else {
				m.SetElement(0, sub, make([]byte, length))
			}
			return "OK"
		},
	}
}

// fieldOf takes the name of the field out of what opPop answers for one.
func fieldOf(reply string) string {
	field, _, _ := strings.Cut(reply, "=")
	return field
}

func (c *trial) pop(n *party, last bool) string {
	c.t.Helper()
	r := c.write(n, opPop("h", 1, last))
	c.deliver(anything)
	if !r.Finished || r.Err != nil {
		c.t.Fatalf("pop: finished %t, %v", r.Finished, r.Err)
	}
	return fieldOf(r.Op.(*trialOp).reply)
}

// A pop reads a few rows, however many were popped before it.
func TestPopsDoNotWalkOverTombstones(t *testing.T) {
	for _, nodes := range []int{1, 3} {
		for _, last := range []bool{false, true} {
			c := newTrial(t, nodes, nodes, local.Limits{PackBytes: 1})
			for i := range 300 {
				c.write(c.node(1), opField("h", fmt.Sprintf("%03d", i), 10))
				c.deliver(anything)
			}
			for range 290 {
				c.pop(c.node(1), last)
			}
			before := 0
			for _, n := range c.nodes {
				before += n.scanned
			}
			want := "290"
			if last {
				want = "009"
			}
			if got := c.pop(c.node(1), last); got != want {
				t.Errorf("%d nodes, last %t: popped %q, want %q", nodes, last, got, want)
			}
			read := -before
			for _, n := range c.nodes {
				read += n.scanned
			}
			if read > 10*nodes {
				t.Errorf("%d nodes, last %t: a pop reads %d rows", nodes, last, read)
			}
		}
	}
}

// Pops give the first or last field that lives, whatever is written before the edges that the nodes remember.
func TestPopsAgainstATwin(t *testing.T) {
	for seed := range testseed.Range(40) {
		rnd := rand.New(rand.NewPCG(seed, 9))
		nodes := 1 + 2*int(seed%2)
		c := newTrial(t, nodes, nodes, local.Limits{PackBytes: 1 + 200*int(seed%3)})
		var twin []string
		for step := range 150 {
			field := fmt.Sprintf("%02d", rnd.IntN(40))
			at, there := slices.BinarySearch(twin, field)
			switch kind := rnd.IntN(20); {
			case kind < 7:
				c.write(c.node(1), opField("h", field, 10))
				if !there {
					twin = slices.Insert(twin, at, field)
				}
			case kind == 7:
				c.write(c.node(1), opField("h", field, 0))
				if there {
					twin = slices.Delete(twin, at, at+1)
				}
			case kind == 8:
				c.write(c.node(1), &trialOp{name: "del", read: object.ReadSet{Keys: keysOf("h")}, eval: func(_ *object.Input, _ *object.View, m *object.Mutation) string {
					m.Delete(0)
					return "OK"
				}})
				twin = nil
			default:
				last, want := kind%2 == 0, ""
				if n := len(twin); n > 0 && last {
					want, twin = twin[n-1], twin[:n-1]
				} else if n > 0 {
					want, twin = twin[0], twin[1:]
				}
				if got := c.pop(c.node(1), last); got != want {
					t.Fatalf("seed %d, step %d, %d nodes: popped %q, want %q; then %q", seed, step, nodes, got, want, twin)
				}
			}
			c.deliver(anything)
		}
	}
}

// a remembers that nothing lives before a certain field. b, which takes a for dead, writes one there at ONE. After that a pops it.
func TestPopHearsOfWhatIsBeforeItsEdge(t *testing.T) {
	c := newTrial(t, 3, 3, local.Limits{PackBytes: 1})
	a, b := c.node(1), c.node(2)
	for _, field := range []string{"3", "4", "5"} {
		c.write(a, opField("h", field, 10))
		c.deliver(anything)
	}
	if got := c.pop(a, false); got != "3" {
		t.Fatalf("popped %q", got)
	}
	b.dead[a.id] = true
	one := quorum.Choice{Level: quorum.One}
	r := c.begin(b, opField("h", "1", 10), true, strict, one)
	c.deliver(amid(2, 3))
	for i := 0; !r.Finished && i < 2000; i++ {
		c.forward(1)
		c.deliver(amid(2, 3))
	}
	c.lose(anything)
	b.dead[a.id] = false
	if got := c.pop(a, false); r.Err != nil || got != "1" {
		t.Errorf("popped %q, %v", got, r.Err)
	}
}

// a remembers that nothing lives, for the expiry has passed. b had lifted it in time, and a hears of that later.
func TestEdgesUnderAnExpiryThatWasLifted(t *testing.T) {
	c := newTrial(t, 3, 3, local.Limits{PackBytes: 1})
	a, b := c.node(1), c.node(2)
	expire := func(ms int64) *trialOp {
		return &trialOp{name: fmt.Sprint("expire ", ms), read: object.ReadSet{Keys: keysOf("h")}, eval: func(in *object.Input, _ *object.View, m *object.Mutation) string {
			at := int64(0)
			if ms > 0 {
				at = in.Now() + ms
			}
			m.Expire(0, at)
			return "OK"
		}}
	}
	c.write(a, opField("h", "1", 10))
	c.deliver(anything)
	c.write(a, expire(2000))
	c.deliver(anything)
	b.dead[a.id] = true
	lifted := c.write(b, expire(0))
	c.deliver(amid(2, 3))
	for i := 0; !lifted.Finished && i < 1000; i++ {
		c.forward(1)
		c.deliver(amid(2, 3))
	}
	kept := slices.Clone(c.mail)
	c.mail = nil
	c.forward(3000)
	c.mail = nil
	one := quorum.Choice{Level: quorum.One}
	pop := func() string {
		r := c.begin(a, opPop("h", 1, false), true, one, one)
		if !r.Finished || r.Err != nil {
			t.Fatalf("finished %t, %v", r.Finished, r.Err)
		}
		return fieldOf(r.Op.(*trialOp).reply)
	}
	if got := pop(); lifted.Err != nil || got != "" {
		t.Fatalf("popped %q, %v", got, lifted.Err)
	}
	c.mail = kept
	b.dead[a.id] = false
	for range 3000 {
		c.deliver(anything)
		c.forward(1)
	}
	if got := pop(); got != "1" {
		t.Errorf("popped %q", got)
	}
}

// A pop sends the element that it took, not what else it has read.
func TestPopSendsWhatItTook(t *testing.T) {
	c := newTrial(t, 3, 3, local.Limits{})
	c.write(c.node(1), opFields("h", 9, 10))
	c.deliver(anything)
	sent := 0
	c.write(c.node(1), opPop("h", 3, false)) // asks for 1, 2, 4
	c.deliver(func(d parcel) bool {
		if m, ok := d.m.(*wire.Write); ok {
			for _, r := range m.Rows {
				if len(r.Sub) > 0 {
					sent++
				}
			}
		}
		return true
	})
	if sent != 2*3 {
		t.Errorf("%d elements in the messages to two replicas", sent)
	}
}
