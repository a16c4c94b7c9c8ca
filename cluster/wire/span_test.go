package wire

import (
	"bytes"
	"reflect"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/rondokv/rondo/datatype/object"
)

var anyStep = rapid.Custom(func(t *rapid.T) Step {
	s := Step{
		Kind: StepKind(rapid.IntRange(int(StepLock), int(StepForget)).Draw(t, "kind")), ID: anyStamp.Draw(t, "id"),
		Token: rapid.Uint64().Draw(t, "token"), Last: rapid.Bool().Draw(t, "last"), Writes: rapid.Bool().Draw(t, "writes"),
	}
	keys := rapid.SliceOfN(anyKey, 1, 4).Draw(t, "keys")
	switch s.Kind {
	case StepLock:
		s.Age, s.Patience, s.Lasts = anyStamp.Draw(t, "age"), rapid.Uint32().Draw(t, "patience"), rapid.Uint32().Draw(t, "lasts")
		s.MaxBytes = rapid.Uint32().Draw(t, "bytes")
		for _, k := range keys {
			s.Keys = append(s.Keys, AskedKey{Ref: k.Ref, Refs: anyBytes(200).Draw(t, "refs")})
		}
	case StepPrepare, StepCommit:
		span := &Span{ID: s.ID, Prepared: s.Kind == StepPrepare, Home: anySlot.Draw(t, "home"), Others: list(t, anySlot, 200), Until: anyStamp.Draw(t, "until").HLC}
		s.Delay, s.Entry = rapid.Uint32().Draw(t, "delay"), &Entry{Stamp: anyStamp.Draw(t, "stamp"), Slot: anySlot.Draw(t, "slot"), Span: span}
		s.Entry.Record = anyRecord.Draw(t, "record")
		for _, k := range keys {
			s.Entry.Keys = append(s.Entry.Keys, k.Ref)
			s.Entry.Rows = append(s.Entry.Rows, Row{Ref: k.Ref, Bytes: rowOf(sampleStamp(1), []byte("v"))})
			s.Notes = append(s.Notes, KeyNote{Owns: list(t, anyOwn, 3), Leftovers: object.Type(rapid.Uint8().Draw(t, "leftovers"))})
		}
	}
	return s
})

var anyOwn = rapid.Custom(func(t *rapid.T) object.Own {
	return object.Own{Sub: rapid.SampledFrom([][]byte{nil, object.Field([]byte("f"))}).Draw(t, "sub"), Name: anyStamp.Draw(t, "own")}
})

var anyStepReply = rapid.Custom(func(t *rapid.T) StepReply {
	m := StepReply{
		Verdict: Verdict(rapid.IntRange(int(VerdictDone), int(VerdictAlone)).Draw(t, "verdict")),
		Enough:  rapid.Bool().Draw(t, "enough"), First: rapid.Bool().Draw(t, "first"), Keys: list(t, anyBytes(300), 4),
	}
	if m.Keys != nil {
		m.Token, m.Lender = rapid.Uint64().Draw(t, "token"), anyStamp.Draw(t, "lender")
		m.Disowned = anyStamp.Draw(t, "disowned").HLC
	}
	return m
})

func TestStepRoundTrip(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s, m := anyStep.Draw(t, "step"), anyStepReply.Draw(t, "reply")
		body := s.Append([]byte("before"))[6:]
		if got, err := DecodeStep(body); !IsStep(body) || err != nil || !reflect.DeepEqual(got, s) {
			t.Fatalf("sent %+v\ngot  %+v, %v", s, got, err)
		}
		if got, err := DecodeStepReply(m.Append([]byte("before"))[6:]); err != nil || !reflect.DeepEqual(got, m) {
			t.Fatalf("sent %+v\ngot  %+v, %v", m, got, err)
		}
		if s.Entry == nil {
			return
		}
		stored := s.Entry.Append(nil)
		if got, err := DecodeEntry(stored); err != nil || !reflect.DeepEqual(got, s.Entry) || len(stored) != s.Entry.Size() {
			t.Fatalf("stored %+v in %d bytes, announced %d\ngot    %+v, %v", s.Entry, len(stored), s.Entry.Size(), got, err)
		}
	})
}

func sampleStep(kind StepKind, span *Span) *Step {
	ref := object.KeyRef{DB: 1, Name: []byte("key")}
	return &Step{Kind: kind, ID: sampleStamp(0), Token: 9, Delay: 8, Notes: []KeyNote{{Owns: []object.Own{{Name: sampleStamp(3)}}, Leftovers: 2}}, Entry: &Entry{
		Stamp: sampleStamp(1), Last: sampleStamp(2).HLC, Slot: 5, Span: span, Keys: []object.KeyRef{ref}, Rows: []Row{{Ref: ref, Bytes: rowOf(sampleStamp(1), []byte("v"))}},
	}}
}

func sampleVoteSteps() []SlotStep {
	s := sampleStep(StepPrepare, &Span{ID: sampleStamp(0), Prepared: true, Home: 6})
	carried := &Carried{HLC: 7, Version: RegisterVersion{Ballot{1, 2, 3}, 4}, Kept: []object.Stamp{sampleStamp(3)}, Entries: []*Entry{s.Entry}}
	return []SlotStep{
		{Kind: SlotCheck, Slot: 4, Peer: 2, Token: 8},
		{Kind: SlotPropose, Slot: 5, Peer: 2, Token: 9, Entry: s.Entry, Notes: s.Notes},
		{Kind: SlotVote, Slot: 5, Peer: 3, Entry: s.Entry, Carried: carried},
		{Kind: SlotApply, Slot: 5, Peer: 3, Entry: s.Entry},
	}
}

type sampleBody struct {
	name string
	body []byte
}

func sampleBodies() []sampleBody {
	id := sampleStamp(0)
	lock := &Step{Kind: StepLock, ID: id, Age: sampleStamp(1), Writes: true, Patience: 1, Lasts: 2, MaxBytes: 3}
	lock.Keys = []AskedKey{{Ref: object.KeyRef{DB: 1, Name: []byte("key")}, Refs: []byte{2}}}
	overwrite := *lock
	overwrite.Heads, overwrite.Overwrites = true, true
	return []sampleBody{
		{"lock", lock.Append(nil)},
		{"lock of an overwrite", overwrite.Append(nil)},
		{"last check", (&Step{Kind: StepCheck, ID: id, Token: 9, Last: true}).Append(nil)},
		{"prepare", sampleStep(StepPrepare, &Span{ID: id, Prepared: true, Home: 6}).Append(nil)},
		{"commit", sampleStep(StepCommit, &Span{ID: id, Home: 5, Others: []object.Slot{6, 16383}, Until: 77}).Append(nil)},
		{"forget", (&Step{Kind: StepForget, ID: id}).Append(nil)},
		{"reply to a lock", (&StepReply{Verdict: VerdictDone, First: true, Token: 9, Lender: id, Keys: [][]byte{[]byte("lent")}}).Append(nil)},
		{"reply to a prepare", (&StepReply{Verdict: VerdictDone, Enough: true}).Append(nil)},
		{"reply, standalone", (&StepReply{Verdict: VerdictAlone}).Append(nil)},
	}
}

// Entries are stored too, so their bytes must never change.
func TestGoldenSteps(t *testing.T) {
	var b strings.Builder
	for _, s := range sampleBodies() {
		b.WriteString(dump(s.name, s.body))
	}
	if want := golden(t, "steps.txt", []byte(b.String())); b.String() != string(want) {
		t.Errorf("the bytes of steps changed (-rewrite writes them anew), now:\n%s", b.String())
	}
}

// decodesAsStep reports whether a body is a step or a reply. It checks that such a body is encoded to the same bytes.
func decodesAsStep(t *testing.T, body []byte) bool {
	t.Helper()
	var again []byte
	if IsStep(body) {
		s, err := DecodeStep(body)
		if err != nil {
			return false
		}
		again = s.Append(nil)
	} else {
		m, err := DecodeStepReply(body)
		if err != nil {
			return false
		}
		again = m.Append(nil)
	}
	if !bytes.Equal(again, body) {
		t.Errorf("%x became %x", body, again)
	}
	return true
}

func TestDamagedSteps(t *testing.T) {
	for _, s := range sampleBodies() {
		if !decodesAsStep(t, s.body) || decodesAsStep(t, append(bytes.Clone(s.body), 0)) {
			t.Errorf("%s is refused, or accepted with one more byte", s.name)
		}
		for n := range s.body {
			if decodesAsStep(t, s.body[:n]) {
				t.Errorf("%s: %d of %d bytes are accepted", s.name, n, len(s.body))
			}
			for _, x := range []byte{1, 2, 0x10, 0x80, 0xff} {
				bad := bytes.Clone(s.body)
				bad[n] ^= x
				decodesAsStep(t, bad)
			}
		}
	}
}

func TestMalformedSteps(t *testing.T) {
	id := sampleStamp(0)
	for name, s := range map[string]interface{ Append([]byte) []byte }{
		"kind 0":                     &Step{},
		"a later kind":               &Step{Kind: StepForget + 1},
		"a lock without keys":        &Step{Kind: StepLock},
		"an entry without a span":    sampleStep(StepPrepare, nil),
		"the entry of another ID":    sampleStep(StepPrepare, &Span{ID: sampleStamp(1), Prepared: true}),
		"a decision in a prepare":    sampleStep(StepPrepare, &Span{ID: id}),
		"a prepared entry in commit": sampleStep(StepCommit, &Span{ID: id, Prepared: true}),
		"a home slot out of range":   sampleStep(StepPrepare, &Span{ID: id, Prepared: true, Home: object.SlotCount}),
		"another slot out of range":  sampleStep(StepCommit, &Span{ID: id, Others: []object.Slot{object.SlotCount}}),
		"verdict 0":                  &StepReply{},
		"a later verdict":            &StepReply{Verdict: VerdictAlone + 1},
	} {
		if decodesAsStep(t, s.Append(nil)) {
			t.Errorf("%s is accepted", name)
		}
	}
}

func FuzzDecodeStep(f *testing.F) {
	for _, s := range sampleBodies() {
		f.Add(s.body)
	}
	f.Fuzz(func(t *testing.T, b []byte) { decodesAsStep(t, b) })
}
