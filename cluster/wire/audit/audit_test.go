package audit

import (
	"reflect"
	"testing"

	"github.com/rondokv/rondo/datatype/object"
)

func span(lo, hi string) object.Span { return object.Span{Lo: []byte(lo), Hi: []byte(hi)} }

// roundTrip checks that a value is read back, and that none of its prefixes is accepted.
func roundTrip[T any](t *testing.T, want T, b []byte, parse func([]byte) (T, error)) {
	t.Helper()
	if got, err := parse(b); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("read %+v, %v; want %+v", got, err, want)
	}
	for n := range len(b) {
		if _, err := parse(b[:n]); err == nil {
			t.Errorf("%T: %d of %d bytes are accepted", want, n, len(b))
		}
	}
}

func TestBytes(t *testing.T) {
	q := Question{From: []byte("a"), Leaves: []Leaf{{[]byte("b"), 1}, {[]byte("c"), 0}}}
	roundTrip(t, q, q.Append(nil), ParseQuestion)
	record := Record{Audited: true, Next: []byte("n"), Ended: 1, Unswept: 2, Swept: []byte("s")}
	roundTrip(t, record, []byte("\x01\x01\x00\x00\x00\x00\x00\x00\x00\x01\x00\x00\x00\x00\x00\x00\x00\x02\x01n\x01s"), ParseRecord)
	roundTrip(t, record, record.Append(nil), ParseRecord)
	request := Request{Stage: Spread, Token: 7, Routine: true, Range: span("b", "c")}
	roundTrip(t, request, request.Append(nil), func(b []byte) (Request, error) { return ParseRequest(b, span("a", "z")) })

	if _, err := ParseRequest(request.Append(nil), span("c", "z")); err == nil {
		t.Error("a range of another partition is accepted")
	}
	q.From = []byte("b")
	if _, err := ParseQuestion(q.Append(nil)); err == nil {
		t.Error("keys that do not rise are accepted")
	}
}

func TestAdvanceLeavesNoGap(t *testing.T) {
	var r Record
	for _, step := range []struct {
		lo, hi, position string
		audited          bool
	}{{"b", "z", "a", false}, {"a", "m", "m", false}, {"a", "c", "m", false}, {"n", "z", "m", false}, {"k", "z", "a", true}, {"a", "c", "c", true}} {
		r.Advance(span(step.lo, step.hi), span("a", "z"), 1)
		if got := string(r.Position(span("a", "z"))); got != step.position || r.Audited != step.audited {
			t.Fatalf("%+v: got %q, %t", step, got, r.Audited)
		}
	}
}
