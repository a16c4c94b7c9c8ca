package rows

import (
	"errors"
	"slices"
	"testing"

	"github.com/rondokv/rondo/datatype/object"
)

func detachingHost(t *testing.T, standalone bool) *testHost {
	return newTestHost(t, standalone, Options{StringBytes: 4, MinGap: DefaultMinGap})
}

func (h *testHost) change(fill func(*object.Mutation)) {
	var m object.Mutation
	fill(&m)
	h.clock++
	w := Write{Scratch: new(Scratch)}
	h.commit(w, h.load(w.Scratch, object.ElementRef{}), &m)
}

// stringRow returns the index of the string row; -1 if there is none.
func (h *testHost) stringRow() int {
	return slices.IndexFunc(h.rows, func(w object.Write) bool { return w.Row != nil && object.IsStringRow(w.Key) })
}

func setTo(value string) func(*object.Mutation) {
	return func(m *object.Mutation) { m.Write(0, []byte(value)) }
}

func TestStringRowFollowsItsKeyRow(t *testing.T) {
	field := []byte{object.SubHashField, 'f'}
	for _, standalone := range []bool{true, false} {
		h := detachingHost(t, standalone)
		for i, step := range []struct {
			change func(*object.Mutation)
			want   string
		}{
			{setTo("first"), "first"},
			{func(m *object.Mutation) { m.Expire(0, 1<<41) }, "first"},
			{func(m *object.Mutation) { m.SetElement(0, field, []byte("after a split")) }, "first"},
			{func(m *object.Mutation) { m.DropElement(0, field) }, "first"},
			{func(m *object.Mutation) { m.Expire(0, 0) }, "first"},
			{setTo("second"), "second"},
			{setTo("tiny"), "tiny"},
			{setTo("third"), "third"},
			{func(m *object.Mutation) { m.Delete(0) }, ""},
		} {
			h.change(step.change)
			bare, whole := h.load(new(Scratch)), h.load(new(Scratch), object.StringOf(0))
			if text, _ := whole.Text(); string(text.Bytes) != step.want || h.stringRow() >= 0 != (len(step.want) > 4) {
				t.Errorf("step %d: %q with string row %d, want %q", i, text.Bytes, h.stringRow(), step.want)
			}
			if bare.Digest(object.Secret{}) != whole.Digest(object.Secret{}) || PresenceOf(bare) != PresenceOf(whole) {
				t.Errorf("step %d: loading the string changes the digest or the size", i)
			}
		}
	}
}

func TestWrongStringRowIsCorruption(t *testing.T) {
	h := detachingHost(t, false)
	h.change(setTo("first"))
	at := h.stringRow()
	former := h.rows[at].Row
	h.change(setTo("other"))
	for _, row := range [][]byte{former, nil} {
		h.rows[at].Row = row
		err := h.store.Load(make([]object.KeyState, 1), new(Scratch), 0, &object.ReadSet{Keys: []object.KeyRef{testKey}, Strings: true})
		if !errors.Is(err, object.ErrCorrupt) {
			t.Errorf("string row %x: %v", row, err)
		}
	}
}

// A string with an expiry is detached much earlier. It is then loaded unless the operation says that it needs no string.
func TestRenewedStringIsStoredOnce(t *testing.T) {
	const value, future = "a session", 1 << 41
	h := newTestHost(t, false, Options{StringBytes: 64, MinGap: DefaultMinGap})
	if h.change(setTo(value)); h.stringRow() >= 0 {
		t.Fatal("a short string without an expiry is detached")
	}
	h.change(func(m *object.Mutation) { m.Expire(0, future) })
	if h.stringRow() < 0 {
		t.Fatal("a string with an expiry is not detached")
	}
	first := slices.Clone(h.rows[h.stringRow()].Row)
	for _, at := range []int64{future + 1, 0, future + 2} {
		if h.change(func(m *object.Mutation) { m.Expire(0, at) }); !slices.Equal(h.rows[h.stringRow()].Row, first) {
			t.Errorf("the expiry %d has rewritten the string", at)
		}
	}
	for _, c := range []struct {
		reads object.ReadSet
		want  string
	}{
		{object.ReadSet{}, value},
		{object.ReadSet{Strings: true, Heads: true}, value},
		{object.ReadSet{KeepsStrings: true}, ""},
		{object.ReadSet{Heads: true}, ""},
	} {
		var k [1]object.KeyState
		c.reads.Keys = []object.KeyRef{testKey}
		if err := h.store.Load(k[:], new(Scratch), 0, &c.reads); err != nil || string(k[0].Row.Value.Bytes) != c.want {
			t.Errorf("%+v loads %q: %v", c.reads, k[0].Row.Value.Bytes, err)
		}
	}
}
