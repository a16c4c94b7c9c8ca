package jsonrows

import (
	"fmt"
	"testing"
)

func TestDetachedMarkerBeatsAnOlderSave(t *testing.T) {
	for _, size := range []int{16, partBytes} {
		for _, save := range []string{`$={"o":{"kept":2,"m":2,"z":2}}`, `$.o={"kept":2,"m":2,"z":2}`} {
			a := packed(t, size, `{"o":{"kept":1}}`)
			a.detachFrom = 1
			a.do("$.o.m=1")
			b := a.fork()
			a.do(save)
			b.do("$.o.m")
			a.merge(b)
			a.restamp() // which also drops the tombstones
			a.expect(`{"o":{"kept":2,"z":2}}`)
			checkOutline(a, []string{"o"}, a.get([]string{"o"}, Deep))
			if v := a.get([]string{"o", "m"}, Deep); v != nil {
				t.Errorf("a lookup finds %v", v)
			}
			a.do(save)
			a.expect(`{"o":{"kept":2,"m":2,"z":2}}`)
		}
	}
}

func TestDetachedMarkersAreSkippedAndRemoved(t *testing.T) {
	r := packed(t, partBytes, `{"o":{"kept":1}}`)
	r.detachFrom = 1
	for i := range 300 {
		if i == 100 {
			r.key.Forgotten = r.clock.EndOfMilli()
			*r.clock = r.key.Forgotten
		}
		r.do(fmt.Sprintf("$.o.m%d=1", i))
		r.do(fmt.Sprintf("$.o.m%d", i))
	}
	r.expect(`{"o":{"kept":1}}`)
	if stored := len(Rows(&r.key)); r.last.read != 3 || stored != 203 {
		t.Errorf("%d of %d rows are read, want the root, a flag and a note beside the 200 markers above the watermark", r.last.read, stored)
	}
	r.do("$.o={}")
	if stored := len(Rows(&r.key)); stored != 2 {
		t.Errorf("%d rows are left after a save", stored)
	}
}

// After a concurrent save, a sweep keeps the note of the old base only for a marker that hides a member.
func TestSweepOfAContestedObject(t *testing.T) {
	for save, contested := range map[string]bool{`$.o={"kept":2}`: false, `$.o={"kept":2,"m":2}`: true} {
		a := packed(t, partBytes, `{"o":{"kept":1}}`)
		a.detachFrom = 1
		a.do("$.o.m=1")
		b := a.fork()
		a.do(save)
		b.do("$.o.m")
		a.merge(b)
		a.key.Forgotten = a.clock.EndOfMilli()
		*a.clock = a.key.Forgotten
		for i := range 100 {
			a.do(fmt.Sprintf("$.o.m%d=1", i))
			a.do(fmt.Sprintf("$.o.m%d", i))
		}
		if a.expect(`{"o":{"kept":2}}`); (a.last.read > 100) != contested {
			t.Errorf("after %s, a scan reads %d rows", save, a.last.read)
		}
	}
}
