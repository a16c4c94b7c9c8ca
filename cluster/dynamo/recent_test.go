package dynamo

import (
	"fmt"
	"testing"

	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// opNumber answers with the number of a hash's fields.
func opNumber(key string) *trialOp {
	return &trialOp{
		name: "number " + key, read: object.ReadSet{Keys: keysOf(key), Elements: []object.ElementRef{{Count: true}}},
		eval: func(_ *object.Input, v *object.View, _ *object.Mutation) string {
			return fmt.Sprint(v.Keys[0].Count(object.SubHashField))
		},
	}
}

// TestReplicasTellWhatChangedLately: b and c each have writes that have not reached a, and a has one that they lack. Whoever asks for the number
// of all elements hears of these, and not of all.
func TestReplicasTellWhatChangedLately(t *testing.T) {
	c := newTrial(t, 3, 3, local.Limits{PackBytes: 1, TellRecent: 10})
	a := c.node(1)
	o := &trialOp{name: "fill", read: object.ReadSet{Keys: keysOf("h")}}
	for i := range 200 {
		o.read.Elements = append(o.read.Elements, object.ElementRef{Sub: object.Field(fmt.Appendf(nil, "%03d", i))})
	}
	o.eval = func(_ *object.Input, _ *object.View, m *object.Mutation) string {
		for _, e := range o.read.Elements {
			m.SetElement(0, e.Sub, []byte("v"))
		}
		return "OK"
	}
	c.write(a, o)
	c.deliver(anything)
	written := 200
	for i := range 12 { // each on a and one other only, where a asks that one first
		r := c.write(a, opField("h", fmt.Sprint("new", i), 1))
		c.deliver(amid(1, object.NodeID(2+i%2)))
		c.lose(anything)
		if r.Finished {
			written++
		}
	}
	if written == 200 {
		t.Fatal("nothing was written")
	}
	for _, asker := range []object.NodeID{2, 3, 1} {
		most := 0
		r := c.begin(c.node(asker), opNumber("h"), false, strict, strict)
		c.deliver(func(d parcel) bool {
			switch m := d.m.(type) {
			case *wire.ReadReply:
				most = max(most, len(m.Rows))
			case *wire.Write:
				most = max(most, len(m.Rows))
			}
			return true
		})
		if got := r.Op.(*trialOp).reply; !r.Finished || r.Err != nil || got != fmt.Sprint(written) {
			t.Errorf("node %d counts %s, %v", asker, got, r.Err)
		}
		if most > 20 {
			t.Errorf("node %d: %d rows in one message", asker, most)
		}
	}
}

// TestLengthOfBusyQueue: of a queue that is nearly empty the replicas have thousands of tombstones. They do not send them because one of them has
// not yet heard of the last job.
func TestLengthOfBusyQueue(t *testing.T) {
	c := newTrial(t, 3, 3, local.Limits{PackBytes: 1, DeadWindow: 20})
	a := c.node(1)
	for i := range 300 {
		c.write(a, opField("h", fmt.Sprintf("%04d", i), 1))
		c.deliver(anything)
		if i >= 2 {
			c.write(a, opField("h", fmt.Sprintf("%04d", i-2), 0))
			c.deliver(anything)
		}
	}
	c.write(a, opField("h", "last", 1))
	c.deliver(amid(1, 2))
	c.lose(anything)
	for _, asker := range []object.NodeID{3, 1} {
		most := 0
		r := c.begin(c.node(asker), opNumber("h"), false, strict, strict)
		c.deliver(func(d parcel) bool {
			if m, ok := d.m.(*wire.ReadReply); ok {
				most = max(most, len(m.Rows))
			}
			return true
		})
		if got := r.Op.(*trialOp).reply; !r.Finished || r.Err != nil || got != "3" {
			t.Errorf("node %d counts %s, %v", asker, got, r.Err)
		}
		if most > 20 {
			t.Errorf("node %d: %d rows in one message", asker, most)
		}
	}
}

// TestRanksOfWhatChangedLately: c lacks changes of members that are before the rank that it is asked for, from either end.
func TestRanksOfWhatChangedLately(t *testing.T) {
	for _, q := range []struct {
		run  object.Run
		want string
	}{
		{ranksFrom(200, 2, false), "203=213 204=214"}, {ranksFrom(200, 2, true), "199=209 198=208"}, {ranksFrom(395, 9, false), "398=408 399=409"},
		{ranksFrom(396, 9, true), "003=13"}, {object.Run{From: []byte{object.SubZSetScore}, To: object.ScoreBound(20, false), Tally: true}, "7"},
	} {
		c := newTrial(t, 3, 3, local.Limits{PackBytes: 1, TellRecent: 10})
		c.write(c.node(1), opRank("z", 10, 400))
		c.deliver(anything)
		for range 3 { // the lowest go, from a and b
			r := c.write(c.node(1), opRanked("z", ranksFrom(0, 1, false), true))
			c.deliver(amid(1, 2))
			if c.lose(anything); !r.Finished {
				t.Fatal("a has asked c")
			}
		}
		r := c.begin(c.node(3), opRanked("z", q.run, false), false, strict, strict)
		c.deliver(anything)
		if got := r.Op.(*trialOp).reply; got != q.want {
			t.Errorf("%+v: %q, want %q", q.run, got, q.want)
		}
	}
}

// TestOldDifferencesAreFound: c has missed a write so long ago that nobody remembers it. Then all elements are compared.
func TestOldDifferencesAreFound(t *testing.T) {
	c := newTrial(t, 3, 3, local.Limits{PackBytes: 1, TellRecent: 1})
	a := c.node(1)
	for i := range 50 {
		r := c.write(a, opField("h", fmt.Sprint(i), 1))
		if i == 5 {
			c.deliver(amid(1, 2))
			c.lose(anything)
			a.p.en.Store.Reset()
			c.node(2).p.en.Store.Reset()
		}
		if c.deliver(anything); !r.Finished {
			t.Fatalf("write %d is not finished", i)
		}
	}
	for _, asker := range []object.NodeID{3, 1, 2} {
		r := c.begin(c.node(asker), opNumber("h"), false, strict, strict)
		c.deliver(anything)
		if got := r.Op.(*trialOp).reply; got != "50" {
			t.Errorf("node %d counts %s, %v", asker, got, r.Err)
		}
	}
}
