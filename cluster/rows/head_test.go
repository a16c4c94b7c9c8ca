package rows

import (
	"testing"

	"github.com/rondokv/rondo/datatype/object"
)

func TestHeadIsLoadedOnlyForDeadElements(t *testing.T) {
	const at = 2000
	field := object.Field([]byte("f"))
	for name, c := range map[string]struct {
		written, now, clears int64
		refs                 []object.ElementRef
		want                 bool
	}{
		"expired":                  {written: at, now: at + 1, clears: at + 1, want: true},
		"alive":                    {written: at, now: at, clears: at + 1},
		"an earlier tombstone":     {written: at - 2, now: at + 1, clears: at - 1},
		"written after the expiry": {written: at + 1, now: at + 2, clears: at + 2},
		"an element is read":       {written: at, now: at + 1, clears: at + 1, refs: []object.ElementRef{{Sub: field}}},
	} {
		h := newTestHost(t, false, Options{})
		h.store.opts.PackBytes = object.PackMax
		h.write([]byte("old"), field)
		h.change(func(m *object.Mutation) { m.Expire(0, at) })
		h.clock = object.HLCOf(c.written)
		h.write([]byte("new"), field)
		h.clock = object.HLCOf(c.now)
		whole := h.load(new(Scratch), c.refs...)
		h.store.opts.PackedHead = func([]byte) (object.KeyRow, int) { return whole.Row, len(whole.Row.Packed) }
		k := h.load(&Scratch{Clears: object.Stamp{HLC: object.HLCOf(c.clears)}}, c.refs...)
		if got := lacksPack(&k.Row); got != c.want {
			t.Errorf("%s: the head was loaded: %v", name, got)
		}
		if PresenceOf(k) != PresenceOf(whole) || k.Digest(object.Secret{}) != whole.Digest(object.Secret{}) {
			t.Errorf("%s: the head changes the digest or the size", name)
		}
		if err := dropUnloadedPack(k); (err != nil) != c.want {
			t.Errorf("%s: a write without a tombstone: %v", name, err)
		}
	}
}
