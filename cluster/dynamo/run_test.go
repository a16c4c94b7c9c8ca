package dynamo

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// opPop removes the first fields of a hash, or the last, and answers with them. It asks for one at first.
func opPop(key string, count int, last bool) *trialOp {
	run := object.Run{From: []byte{object.SubHashField}, To: []byte{object.SubHashField + 1}, Most: 1, Last: last}
	o := &trialOp{name: fmt.Sprint("pop ", key, count, last)}
	read := func() {
		r := run
		o.read = object.ReadSet{Keys: keysOf(key), Elements: []object.ElementRef{{Run: &r}}}
	}
	read()
	o.eval = func(_ *object.Input, v *object.View, m *object.Mutation) string {
		k, want := &v.Keys[0], run
		want.Most = count
		if !k.Reaches(&want) {
			run.Most *= 2
			read()
			m.ReadMore()
			return ""
		}
		var popped []string
		for sub, value := range k.InRun(&want) {
			popped = append(popped, string(sub[1:])+"="+string(value))
			m.DropElement(0, sub)
			if len(popped) == count {
				break
			}
		}
		return strings.Join(popped, " ")
	}
	return o
}

// opFields writes fields a, b, ... with values of some length.
func opFields(key string, n, length int) *trialOp {
	o := &trialOp{name: fmt.Sprint("fields ", key, n, length), read: object.ReadSet{Keys: keysOf(key)}}
	for i := range n {
		o.read.Elements = append(o.read.Elements, object.ElementRef{Sub: object.Field([]byte{byte('a' + i)})})
	}
	o.eval = func(_ *object.Input, _ *object.View, m *object.Mutation) string {
		for i, e := range o.read.Elements {
			m.SetElement(0, e.Sub, fmt.Appendf(nil, "%0*d", length, i))
		}
		return "OK"
	}
	return o
}

func TestOperationThatAlwaysReadsMoreIsEnded(t *testing.T) {
	c := newTrial(t, 1, 1, local.Limits{})
	tries := 0
	r := c.write(c.node(1), &trialOp{name: "circle", read: object.ReadSet{Keys: keysOf("k")},
		eval: func(_ *object.Input, _ *object.View, m *object.Mutation) string {
			if tries++; tries < 1000 {
				m.ReadMore()
			}
			return ""
		}})
	if !errors.Is(r.Err, object.ErrStuck) {
		t.Errorf("after %d tries, the error is %v", tries, r.Err)
	}
}

// A pop gets the first elements that live, however many it asked for at first, from either end, packed or in rows of their own.
func TestPopReadsUntilItHasEnough(t *testing.T) {
	for _, length := range []int{1, 300} {
		for _, nodes := range []int{1, 3} {
			t.Run(fmt.Sprint(length, " bytes, nodes ", nodes), func(t *testing.T) {
				c := newTrial(t, nodes, nodes, local.Limits{})
				pop := func(count int, last bool, want string) {
					t.Helper()
					r := c.write(c.node(1), opPop("h", count, last))
					c.deliver(anything)
					if got := strings.ReplaceAll(r.Op.(*trialOp).reply, strings.Repeat("0", length-1), ""); !r.Finished || r.Err != nil || got != want {
						t.Fatalf("%d, last %t: finished %t, %v, %q, want %q", count, last, r.Finished, r.Err, got, want)
					}
				}
				pop(2, false, "")
				c.write(c.node(1), opFields("h", 9, length))
				c.deliver(anything)
				pop(5, false, "a=0 b=1 c=2 d=3 e=4")
				pop(1, false, "f=5")
				pop(2, true, "i=8 h=7")
				pop(9, true, "g=6")
				pop(1, true, "")
			})
		}
	}
}

// b and c know that a field was removed, a does not: what a pop takes there is the next one. The others are asked for no more than the
// range that a looks at.
func TestPopHearsOfRemovals(t *testing.T) {
	c := newTrial(t, 3, 3, local.Limits{})
	a, b := c.node(1), c.node(2)
	c.write(a, opFields("h", 9, 300))
	c.deliver(anything)
	b.dead[a.id] = true
	removed := c.write(b, opPop("h", 2, false))
	c.deliver(amid(2, 3))
	for i := 0; !removed.Finished && i < 2000; i++ { // b has to learn that a runs no writes
		c.forward(1)
		c.deliver(amid(2, 3))
	}
	if got := removed.Op.(*trialOp).reply; removed.Err != nil || len(got) != 605 {
		t.Fatalf("b took %q, %v", got, removed.Err)
	}
	c.lose(anything)
	b.dead[a.id] = false
	most := 0
	r := c.begin(a, opPop("h", 1, false), false, strict, strict)
	c.deliver(func(d parcel) bool {
		if m, ok := d.m.(*wire.ReadReply); ok {
			most = max(most, len(m.Rows))
		}
		return true
	})
	if got := r.Op.(*trialOp).reply; !r.Finished || r.Err != nil || !strings.HasPrefix(got, "c=") {
		t.Fatalf("a read %q first, %v", got, r.Err)
	}
	if most == 0 || most > 6 {
		t.Errorf("%d rows in one reply", most)
	}
}

// Pops that are under way together read past what the others will take, so none has to begin again.
func TestPopsOfManyAskOnce(t *testing.T) {
	const pops, each = 10, 12
	c := newTrial(t, 3, 3, local.Limits{})
	c.write(c.node(1), opFields("h", pops*each+1, 30))
	c.deliver(anything)
	var all []*request.Request
	for range pops {
		o := opPop("h", each, false)
		o.read.Elements[0].Run.Most = each
		all = append(all, c.write(c.node(1), o))
	}
	questions := map[uint64]bool{}
	c.deliver(func(d parcel) bool {
		if m, ok := d.m.(*wire.Read); ok {
			questions[m.ID] = true
		}
		return true
	})
	taken := map[string]bool{}
	for _, r := range all {
		for field := range strings.SplitSeq(r.Op.(*trialOp).reply, " ") {
			taken[field] = true
		}
	}
	if len(questions) != pops || len(taken) != pops*each {
		t.Errorf("%d pops of %d asked %d times and took %d", pops, each, len(questions), len(taken))
	}
}
