package stream

import (
	"slices"
	"testing"

	"github.com/rondokv/rondo/datatype/object"
)

func TestAfterMissing(t *testing.T) {
	second := ID{testMs, 1}
	readFrom := func(from ID) func(_, b *side) {
		return func(_, b *side) {
			b.key().AllElements, b.key().Runs = false, []object.Run{*Range{From: from, To: MaxID()}.run()}
		}
	}
	for name, c := range map[string]struct {
		then    func(a, b *side)
		missing bool
	}{
		"all was read":        {func(_, _ *side) {}, true},
		"its place was read":  {readFrom(second), true},
		"before the range":    {readFrom(ID{testMs, 2}), false},
		"arrived":             {func(a, b *side) { b.take(a, nil) }, false},
		"deleted":             {func(a, b *side) { a.delete(second); b.take(a, nil) }, false},
		"trimmed":             {func(_, b *side) { b.write(func(s *Stream, m *object.Mutation) { s.Trim(m, second) }) }, false},
		"under the watermark": {func(a, b *side) { b.key().Forgotten = a.in.Stamp.HLC }, false},
	} {
		a, b := newSide(t, 1), newSide(t, 2)
		for range 3 {
			a.add()
		}
		b.take(a, func(sub []byte) bool { return !slices.Equal(sub, EntrySub(second)) })
		var want object.HLC
		if c.missing {
			want = a.in.Stamp.HLC
		}
		c.then(a, b)
		if got := AfterMissing(b.key()); got != want {
			t.Errorf("%s: %v, want %v", name, got, want)
		}
	}
}
