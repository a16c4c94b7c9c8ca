package rows

import (
	"fmt"
	"testing"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/test/testseed"
)

// changeFields stores a change of some fields, and moves the clock by a millisecond.
func (h *testHost) changeFields(names []int, change func(m *object.Mutation, sub []byte)) {
	var refs []object.ElementRef
	var m object.Mutation
	for _, name := range names {
		sub := object.Field(fmt.Appendf(nil, "%06d", name))
		refs = append(refs, object.ElementRef{Sub: sub})
		change(&m, sub)
	}
	h.clock = h.clock.Add(1)
	w := Write{Scratch: new(Scratch)}
	h.commit(w, h.load(w.Scratch, refs...), &m)
}

// countFields compares the number and size of the fields with a recount. It returns how many rows the count has read.
func (h *testHost) countFields() (cost int) {
	h.t.Helper()
	before := h.cost
	k := h.load(new(Scratch), object.ElementRef{Count: true})
	cost = h.cost - before
	got, _ := k.Counted(object.SubHashField)
	if err := h.store.Key(k, 0, testKey).Recount(); err != nil {
		h.t.Fatal(err)
	}
	want, _ := k.Counted(object.SubHashField)
	if got.Count != want.Count || got.Bytes != want.Bytes || want.Expires != 0 && (got.Expires == 0 || got.Expires > want.Expires) {
		h.t.Fatalf("at %d the summary is %+v, and a recount gives %+v", h.clock.UnixMilli(), got, want)
	}
	return cost
}

func TestCountsFollowExpiringFields(t *testing.T) {
	const fields, steps = 1500, 600
	for _, standalone := range []bool{false, true} {
		h, r := newTestHost(t, standalone, Options{}), testseed.Rand()
		soon := func() int64 { return h.clock.UnixMilli() + 2 + r.Int64N(200) }
		h.changeFields(r.Perm(3*fields), func(m *object.Mutation, sub []byte) { m.SetElement(0, sub, sub) })
		changes := []func(m *object.Mutation, sub []byte){
			func(m *object.Mutation, sub []byte) { m.SetElementUntil(0, sub, make([]byte, r.IntN(20)), soon()) },
			func(m *object.Mutation, sub []byte) { m.ExpireElement(0, sub, soon()) },
			func(m *object.Mutation, sub []byte) { m.ExpireElement(0, sub, 0) },
			func(m *object.Mutation, sub []byte) { m.SetElementKeepTTL(0, sub, []byte("1")) },
			func(m *object.Mutation, sub []byte) { m.EndElementExpiry(0, sub) },
			func(m *object.Mutation, sub []byte) { m.DropElement(0, sub) },
		}
		walks := 0
		for step := range steps {
			if step == steps/2 {
				if walks > 0 {
					t.Errorf("standalone %v: %d counts have walked over a hash whose expiries were all seen", standalone, walks)
				}
				h.store.Reset()
			}
			h.changeFields(r.Perm(fields)[:1+r.IntN(30)], changes[r.IntN(len(changes))])
			h.clock = h.clock.Add(r.Int64N(3))
			if h.countFields() > 0 {
				walks++
			}
		}
		if walks != 1 {
			t.Errorf("standalone %v: %d counts have walked over the hash", standalone, walks)
		}
	}
}

// One write gives fields expiries, deletes the key, and writes the fields again.
func TestClearedExpiriesAreNotCounted(t *testing.T) {
	h := newTestHost(t, false, Options{})
	w, at := Write{Scratch: new(Scratch)}, h.clock.UnixMilli()+5
	k, key := h.load(w.Scratch), func(name int) []byte { return object.Field(fmt.Appendf(nil, "%06d", name)) }
	k.Apply(&object.Change{SetElement: true, Sub: key(0), SetExpiry: true, ExpireAt: at}, object.Stamp{HLC: h.clock, Node: 1, Inc: 1})
	h.clock++
	var m object.Mutation
	m.ClearOld(0, 0)
	for name := range 2 * DefaultRankBlock {
		m.SetElement(0, key(name), nil)
	}
	m.SetElementUntil(0, key(2*DefaultRankBlock), nil, at)
	h.commit(w, k, &m)
	h.clock = h.clock.Add(10)
	h.countFields()
}

// No command gives a member of a set an expiry, but a row from a peer may have one.
func TestCountsOfOtherKindsExpireToo(t *testing.T) {
	h, sub := newTestHost(t, false, Options{}), object.Member([]byte("m"))
	var m object.Mutation
	m.SetElementUntil(0, sub, nil, h.clock.UnixMilli()+1)
	w := Write{Scratch: new(Scratch)}
	h.commit(w, h.load(w.Scratch, object.ElementRef{Sub: sub}), &m)
	h.clock = h.clock.Add(5)
	if n := h.load(new(Scratch), object.ElementRef{Count: true}).Count(object.SubSetMember); n != 0 {
		t.Errorf("%d members are counted", n)
	}
}

func TestCountsBeyondTheTimetable(t *testing.T) {
	const fields = 3 * object.MaxLapses
	h := newTestHost(t, false, Options{})
	names, at := make([]int, fields), h.clock.UnixMilli()+10
	for i := range names {
		names[i] = i
	}
	h.changeFields(names, func(m *object.Mutation, sub []byte) {
		at++
		m.SetElementUntil(0, sub, sub, at)
	})
	for range 2 {
		h.clock = h.clock.Add(object.MaxLapses + 100)
		if first, second := h.countFields(), h.countFields(); first == 0 || first > fields+1 || second > 0 {
			t.Errorf("two counts have read %d and %d rows", first, second)
		}
		h.changeFields([]int{fields}, func(m *object.Mutation, sub []byte) { m.SetElement(0, sub, sub) })
	}
}
