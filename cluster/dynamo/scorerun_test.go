package dynamo

import (
	"fmt"
	"strings"
	"testing"

	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// opRank adds members a, b, ... to a sorted set. The score of each is its place, and from on.
func opRank(key string, from, n int) *trialOp {
	o := &trialOp{name: fmt.Sprint("rank ", key, from, n), read: object.ReadSet{Keys: keysOf(key)}}
	for i := range n {
		o.read.Elements = append(o.read.Elements, object.ElementRef{Sub: object.Ranked([]byte(fmt.Sprintf("%03d", i)))})
	}
	o.eval = func(_ *object.Input, _ *object.View, m *object.Mutation) string {
		for i, e := range o.read.Elements {
			m.SetElement(0, e.Sub, object.AppendScore(nil, float64(from+i)))
		}
		return "OK"
	}
	return o
}

// opRanked answers with members in the order of their ranks, and removes them if it pops.
func opRanked(key string, run object.Run, pop bool) *trialOp {
	o := &trialOp{name: "ranked " + key}
	read := func() {
		r := run
		o.read = object.ReadSet{Keys: keysOf(key), Elements: []object.ElementRef{{Run: &r}}}
	}
	want := run
	read()
	o.eval = func(_ *object.Input, v *object.View, m *object.Mutation) string {
		if want.Tally {
			n, _ := v.Keys[0].Tally(&want)
			return fmt.Sprint(n)
		}
		members, enough := v.Keys[0].Ranked(&want)
		if !enough {
			run.Most *= 2
			read()
			m.ReadMore()
			return ""
		}
		var all []string
		for _, e := range members {
			all = append(all, fmt.Sprintf("%s=%g", e.Sub[1:], object.Score(e.Row.Value)))
			if pop {
				m.DropElement(0, e.Sub)
			}
		}
		return strings.Join(all, " ")
	}
	return o
}

func ranksFrom(skip, most int, last bool) object.Run {
	r := object.ByRank()
	r.Skip, r.Most, r.Last = skip, most, last
	return r
}

// TestRanks reads runs by score from either end and from the middle, on a node that is alone and on three, of which each may answer.
func TestRanks(t *testing.T) {
	for _, nodes := range []int{1, 3} {
		t.Run(fmt.Sprint(nodes), func(t *testing.T) {
			c := newTrial(t, nodes, nodes, local.Limits{})
			ask := func(run object.Run, pop bool, want string) {
				t.Helper()
				for i := 1; i <= nodes; i++ {
					var r *request.Request
					if pop {
						r = c.write(c.node(1), opRanked("z", run, true))
					} else {
						r = c.begin(c.node(object.NodeID(i)), opRanked("z", run, false), false, strict, strict)
					}
					c.deliver(anything)
					if got := r.Op.(*trialOp).reply; !r.Finished || r.Err != nil || got != want {
						t.Fatalf("node %d, %+v: finished %t, %v, %q, want %q", i, run, r.Finished, r.Err, got, want)
					}
					if pop {
						return
					}
				}
			}
			ask(ranksFrom(0, 1, false), false, "")
			c.write(c.node(1), opRank("z", 10, 600))
			c.deliver(anything)
			ask(ranksFrom(0, 2, false), false, "000=10 001=11")
			ask(ranksFrom(0, 2, true), false, "599=609 598=608")
			ask(ranksFrom(300, 2, false), false, "300=310 301=311")
			ask(ranksFrom(300, 2, true), false, "299=309 298=308")
			ask(ranksFrom(599, 5, false), false, "599=609")
			ask(ranksFrom(600, 5, false), false, "")
			ask(object.Run{From: object.ScoreBound(20, false), To: object.ScoreBound(21, true)}, false, "010=20 011=21")
			ask(object.Run{From: object.ScoreBound(20, true), To: object.ScoreBound(40, false), Tally: true}, false, "19")
			ask(ranksFrom(0, 2, false), true, "000=10 001=11")
			c.write(c.node(1), opRank("z", 1000, 5)) // five members move to the end
			c.deliver(anything)
			ask(ranksFrom(0, 1, false), false, "005=15")
			ask(ranksFrom(400, 1, false), false, "405=415")
			ask(ranksFrom(0, 2, true), false, "004=1004 003=1003")
			ask(object.Run{From: object.ScoreBound(20, true), To: object.ScoreBound(40, false), Tally: true}, false, "19")
		})
	}
}

// TestRangeHearsOfWhatLeftIt: b and c know that members were removed and that others have new scores, a does not. No range of b's tells a of
// them, so a asks by name.
func TestRangeHearsOfWhatLeftIt(t *testing.T) {
	c := newTrial(t, 3, 3, local.Limits{})
	a, b := c.node(1), c.node(2)
	c.write(a, opRank("z", 10, 200))
	c.deliver(anything)
	b.dead[a.id] = true
	for _, op := range []*trialOp{opRanked("z", ranksFrom(0, 3, false), true), opRank("z", 1000, 5)} {
		r := c.write(b, op)
		c.deliver(amid(2, 3))
		for i := 0; !r.Finished && i < 2000; i++ { // b has to learn that a runs no writes
			c.forward(1)
			c.deliver(amid(2, 3))
		}
		if !r.Finished || r.Err != nil {
			t.Fatalf("b: finished %t, %v", r.Finished, r.Err)
		}
	}
	c.lose(anything)
	b.dead[a.id] = false
	most := 0
	r := c.begin(a, opRanked("z", ranksFrom(0, 2, false), false), false, strict, strict)
	c.deliver(func(d parcel) bool {
		if m, ok := d.m.(*wire.ReadReply); ok {
			most = max(most, len(m.Rows))
		}
		return true
	})
	if got := r.Op.(*trialOp).reply; !r.Finished || r.Err != nil || got != "005=15 006=16" {
		t.Errorf("a read %q first, %v", got, r.Err)
	}
	if most == 0 || most > 20 {
		t.Errorf("%d rows in one reply", most)
	}
}

// TestIndexOfOlderRows: an earlier version has stored the members without an index. They are read whole, and the next write makes it.
func TestIndexOfOlderRows(t *testing.T) {
	c := newTrial(t, 1, 1, local.Limits{PackBytes: 1})
	a := c.node(1)
	ask := func(run object.Run, want string) {
		t.Helper()
		if r := c.begin(a, opRanked("z", run, false), false, strict, strict); r.Op.(*trialOp).reply != want {
			t.Errorf("%+v: %q, %v, want %q", run, r.Op.(*trialOp).reply, r.Err, want)
		}
	}
	indexed := func() (n int) {
		for at := range a.rows {
			if object.InIndex([]byte(at)) {
				n++
			}
		}
		return n
	}
	c.write(a, opRank("z", 10, 300))
	if indexed() != 300 {
		t.Fatalf("%d index rows", indexed())
	}
	for at, row := range a.rows {
		rk, err := object.ParseRowKey([]byte(at))
		switch {
		case err != nil:
			t.Fatal(err)
		case object.InIndex([]byte(at)):
			delete(a.rows, at)
		case !rk.Database && len(rk.Sub) == 0:
			var k object.KeyRow
			if err := k.DecodeRow(row); err != nil {
				t.Fatal(err)
			}
			k.Indexed = false
			a.rows[at] = k.AppendRow(nil)
		}
	}
	ask(ranksFrom(200, 2, false), "200=210 201=211")
	if c.write(a, opRank("z", 1000, 1)); indexed() != 300 {
		t.Errorf("%d index rows after a write", indexed())
	}
	ask(ranksFrom(0, 1, false), "001=11")
	ask(ranksFrom(0, 2, true), "000=1000 299=309")
	ask(ranksFrom(200, 1, false), "201=211")
}

// TestRanksAfterAMissedDelete: a has missed a DEL, and has added members since. A read brings the DEL, but not all members, because the
// replicas differ in only one. By then a has counted that deleted member.
func TestRanksAfterAMissedDelete(t *testing.T) {
	count, old := object.ByRank(), object.ElementRef{Sub: object.Ranked([]byte("old"))}
	count.Tally = true
	one := quorum.Choice{Level: quorum.One}
	for want, run := range map[string]object.Run{"600": count, "300=310": ranksFrom(300, 1, false)} {
		t.Run(want, func(t *testing.T) {
			c := newTrial(t, 3, 3, local.Limits{})
			a, b := c.node(1), c.node(2)
			add, del := opRank("z", 0, 1), opGetDel("z")
			add.read.Elements[0] = old
			del.eval = func(_ *object.Input, _ *object.View, m *object.Mutation) string {
				m.Delete(0)
				return "1"
			}
			c.write(a, add)
			c.deliver(anything)
			b.dead[a.id] = true
			c.begin(b, del, true, one, one)
			c.deliver(amid(2, 3))
			c.forward(5)
			c.lose(anything)
			c.begin(a, opRank("z", 10, 600), true, one, one)
			c.deliver(anything)
			read := opRanked("z", run, false)
			read.read.Elements = append(read.read.Elements, old)
			r := c.begin(a, read, false, strict, strict)
			c.deliver(anything)
			c.done(r, want)
		})
	}
}
