package wire

import (
	"errors"
	"slices"
	"testing"
)

func TestEnvelopeSpendsTheBudgetsOfItsParts(t *testing.T) {
	for _, c := range []struct {
		budgets, want []uint32 // nil: the link drops the frame
		waited        uint32
	}{
		{[]uint32{100, 800}, []uint32{100, 800}, 0},
		{[]uint32{100, 800, 0}, []uint32{700, 0}, 100},
		{[]uint32{100, 0}, []uint32{0}, 5000},
		{[]uint32{100, 800}, nil, 800},
	} {
		var parts []Message
		for _, budget := range c.budgets {
			parts = append(parts, &Remind{Header{Budget: budget}})
		}
		frame := AppendFrame(nil, NewEnvelope(parts))
		if kept := Spend(frame, c.waited); !kept || c.want == nil {
			if kept != (c.want != nil) {
				t.Errorf("%+v: kept is %v", c, kept)
			}
			continue
		}
		m, err := Decode(frame)
		if err != nil {
			t.Fatal(err)
		}
		var got []uint32
		for _, part := range m.(*Envelope).Open() {
			got = append(got, part.Head().Budget)
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%+v: got %v", c, got)
		}
	}
}

func TestDamagedRowCostsOnlyItsPart(t *testing.T) {
	bad := setWrite()
	bad.Rows[0].Bytes[20]++
	m, err := Decode(AppendFrame(nil, NewEnvelope([]Message{bad, setWrite()})))
	if !errors.Is(err, ErrRow) || len(m.(*Envelope).Parts) != 1 || *m.(*Envelope).Parts[0].Head() != sampleHead {
		t.Errorf("%+v, %v", m, err)
	}
}

func TestEnvelopeLimits(t *testing.T) {
	for name, parts := range map[string][]Message{
		"nested":     {NewEnvelope(nil)},
		"large part": {&Notice{Body: make([]byte, MaxPartSize)}},
		"many parts": slices.Repeat([]Message{&Remind{}}, MaxParts+1),
	} {
		m := NewEnvelope(parts)
		if _, err := Size(m); !errors.Is(err, ErrTooLarge) {
			t.Errorf("%s: %v", name, err)
		}
		mustRefuse(t, name, seal(appendPlain(make([]byte, 0, headLen), m), 0, 0))
	}
}

func TestEnvelopeIsNotCompressed(t *testing.T) {
	m := NewEnvelope(slices.Repeat([]Message{setWrite()}, 128))
	frame, err := new(Encoder).AppendFrame(nil, m)
	if want := AppendFrame(nil, m); err != nil || !slices.Equal(frame, want) {
		t.Errorf("got %d bytes, error %v; want %d bytes", len(frame), err, len(want))
	}
}
