package object

import (
	"errors"
	"reflect"
	"testing"
)

func lentStamp(ms int64) Stamp { return Stamp{HLC: HLCOf(ms), Node: 2, Inc: 3} }

func sampleRefs() []ElementRef {
	return []ElementRef{
		{Key: 4, Sub: Field([]byte("f"))}, {Key: 4}, {Key: 4, Long: true},
		{Key: 4, Run: &Run{From: []byte("a"), To: []byte("z"), Most: 300, Last: true, Skip: 2, Live: 1, Low: []byte{}, Compared: true}},
		{Key: 4, Run: &Run{From: []byte("b"), To: []byte("c"), Tally: true, High: []byte("bb")}},
		{Key: 4, Sample: &Sample{Kind: SubHashField, Pick: true, Cursor: 1 << 40, Most: 5, Subs: [][]byte{[]byte("x"), []byte("y")}, End: 9}},
		{Key: 4, Sample: &Sample{Kind: SubHashField}},
		{Key: 4, Long: true, InView: true, Bulk: true},
	}
}

func appendRefs(refs []ElementRef) (b []byte) {
	for i := range refs {
		b = AppendRef(b, &refs[i])
	}
	return b
}

func TestLentRefs(t *testing.T) {
	refs := sampleRefs()
	if got, err := DecodeRefs(nil, 4, appendRefs(append(refs, ElementRef{Count: true}))); err != nil || !reflect.DeepEqual(got, refs) {
		t.Errorf("%+v became %+v, %v", refs, got, err)
	}
	bad := [][]byte{{0}, {refBulk + 1}, {refElement, 0}}
	for i := range refs {
		b := AppendRef(nil, &refs[i])
		for n := 1; n < len(b); n++ {
			bad = append(bad, b[:n])
		}
	}
	for _, b := range bad {
		if _, err := DecodeRefs(nil, 0, b); !errors.Is(err, ErrCorrupt) {
			t.Errorf("%x: %v", b, err)
		}
	}
}

// sampleLoans returns keys that have every field which is lent.
func sampleLoans() map[string]*KeyState {
	s := lentStamp(10)
	loans := map[string]*KeyState{
		"missing": {AllElements: true},
		"string": {
			Row:      KeyRow{Value: Value{Stamp: s, Kind: ValueBytes, Bytes: []byte("v")}, Expiry: Expiry{Stamp: s, At: 15}, Own: lentStamp(9)},
			Database: lentStamp(1), Forgotten: HLCOf(2), Window: 3, AllElements: true, KeepsSiblings: true, dirty: true,
		},
		"hash": {
			Row: KeyRow{Tombstone: lentStamp(4), HasElements: true, Indexed: true, Summaries: []Summary{
				{Kind: SubHashField, Floor: lentStamp(4), Count: 500, Digest: 1 << 63, Oldest: lentStamp(5), Latest: s, Expires: 99, Bytes: 7000, Partial: true},
			}},
			Elements: []ElementState{
				{Sub: Field([]byte("absent"))},
				{Sub: Field([]byte("deleted")), Row: ElementRow{Stamp: s, Tombstone: true, Value: []byte{}}, dirty: true, lived: true, score: []byte{}},
				{Sub: Field([]byte("f")), Row: ElementRow{Stamp: s, Value: []byte("v")}, score: []byte("12345678")},
			},
			Runs: []Run{*sampleRefs()[3].Run}, LiveOnly: true, Scope: 1, ranked: lentStamp(3), reindex: true,
		},
	}
	for _, k := range loans {
		k.Look(HLCOf(20))
	}
	return loans
}

// askedRefs returns sampleRefs without the results of the samples.
func askedRefs() []ElementRef {
	refs := sampleRefs()
	refs[5].Sample.Subs, refs[5].Sample.End = nil, 0
	return refs
}

func TestLentKeys(t *testing.T) {
	for name, k := range sampleLoans() {
		b, refs := AppendLent(nil, k, sampleRefs()), askedRefs()
		var got KeyState
		if err := DecodeLent(&got, refs, b); err != nil || !reflect.DeepEqual(&got, k) || !reflect.DeepEqual(refs, sampleRefs()) {
			t.Errorf("%s:\n%+v became\n%+v, %v, with the sample %+v", name, *k, got, err, refs[5].Sample)
		}
		for n := range b {
			if DecodeLent(&got, refs, b[:n]) == nil {
				t.Errorf("%s: %d of %d bytes are accepted", name, n, len(b))
			}
		}
		if err := DecodeLent(&got, refs, append(b, 0)); !errors.Is(err, ErrCorrupt) {
			t.Errorf("%s with one more byte: %v", name, err)
		}
	}
}

func packedLoan() *KeyState {
	k := &KeyState{Row: KeyRow{HasElements: true}}
	var by writer
	for _, field := range []string{"a", "b"} {
		k.Row.Packed = k.Row.Packed.append(Field([]byte(field)), &ElementRow{Stamp: lentStamp(10), Value: []byte(field)}, &by)
	}
	return k
}

// A packed collection has all its elements in the view, although none was asked for.
func TestLentPackComesWhole(t *testing.T) {
	var k KeyState
	b := AppendLent(nil, packedLoan(), nil)
	for n := range b {
		if DecodeLent(&k, nil, b[:n]) == nil {
			t.Errorf("%d of %d bytes are accepted", n, len(b))
		}
	}
	if err := DecodeLent(&k, nil, b); err != nil {
		t.Fatal(err)
	}
	if v, _ := k.Element(Field([]byte("b"))); !k.AllElements || len(k.Elements) != 2 || string(v) != "b" {
		t.Errorf("%+v", k)
	}
}

// The increments of a lent key share one total, whichever nodes coordinate them, and add up with increments that they have not seen.
func TestLentIncrements(t *testing.T) {
	lender, field := lentStamp(1), Field([]byte("n"))
	text, hash := KeyState{Lender: &lender, AllElements: true}, KeyState{Lender: &lender, AllElements: true}
	for i := range int64(3) {
		var m Mutation
		m.Add(0, 5)
		m.AddToElement(1, field, 5)
		coordinator := lentStamp(10 + i)
		coordinator.Node += NodeID(1 + i)
		text.Apply(&m.Changes[0], coordinator)
		hash.Apply(&m.Changes[1], coordinator)
	}
	if v, _ := text.Text(); v.Int != 15 || len(text.Row.Totals) != 1 {
		t.Errorf("the string is %d, with the totals %v", v.Int, text.Row.Totals)
	}
	var m Mutation
	m.AddToElement(0, field, 100)
	unseen := KeyState{AllElements: true}
	unseen.Apply(&m.Changes[0], lentStamp(5))
	if _, err := hash.Merge(&unseen); err != nil {
		t.Fatal(err)
	}
	if v, _ := hash.Element(field); string(v) != "115" || len(hash.Elements[0].Row.Key.Totals) != 2 {
		t.Errorf("the field is %s, with the row %+v", v, hash.Elements[0].Row.Key)
	}
}

// A key does not grow when its primary and a coordinator write it in turn.
func TestLentKeyContinuesItsPrimary(t *testing.T) {
	field := Field([]byte("n"))
	var m Mutation
	m.Add(0, 5)
	m.AddToElement(1, field, 5)
	m.Set(0, []byte("0"), 0)
	text, hash := KeyState{AllElements: true}, KeyState{AllElements: true}
	var last Stamp
	for i := range int64(6) {
		last, text.Lender, hash.Lender = lentStamp(10+i), nil, nil
		if i%2 == 1 {
			lender := lentStamp(9 + i)
			last.Node, text.Lender, hash.Lender = last.Node+1, &lender, &lender
		}
		text.Apply(&m.Changes[0], last)
		hash.Apply(&m.Changes[1], last)
	}
	if v, _ := text.Text(); v.Int != 30 || len(text.Row.Totals) != 1 {
		t.Errorf("the string is %d, with the totals %v", v.Int, text.Row.Totals)
	}
	if v, _ := hash.Element(field); string(v) != "30" || hash.Elements[0].Row.Key == nil || len(hash.Elements[0].Row.Key.Totals) != 1 {
		t.Errorf("the field is %s, with the row %+v", v, hash.Elements[0].Row.Key)
	}
	if text.Apply(&m.Changes[2], last.Tick(1)); len(text.Row.Totals)+len(text.Row.Seen) > 0 {
		t.Errorf("SET has left %v and %v", text.Row.Totals, text.Row.Seen)
	}
}

// FuzzLent checks that any bytes give an error, or references and keys that can be lent again.
func FuzzLent(f *testing.F) {
	f.Add(appendRefs(sampleRefs()))
	for _, k := range sampleLoans() {
		f.Add(AppendLent(nil, k, nil))
	}
	f.Fuzz(decodeAnyLoan)
}

func decodeAnyLoan(t *testing.T, b []byte) {
	if refs, err := DecodeRefs(nil, 0, b); err == nil {
		if again, err := DecodeRefs(nil, 0, appendRefs(refs)); err != nil || !reflect.DeepEqual(again, refs) {
			t.Errorf("%+v became %+v, %v", refs, again, err)
		}
	}
	// A pack is trusted as it is in a stored row: see Pack.next. The checksum of the frame protects it.
	packed := len(b) > 0 && b[0]&packFlags(false, false, true) != 0
	var k, again KeyState
	if !packed && DecodeLent(&k, nil, b) == nil {
		if err := DecodeLent(&again, nil, AppendLent(nil, &k, nil)); err != nil {
			t.Errorf("%x cannot be lent again: %v", b, err)
		}
	}
}

func TestLentDamage(t *testing.T) {
	for _, b := range [][]byte{appendRefs(sampleRefs()), AppendLent(nil, sampleLoans()["hash"], nil)} {
		for i := range b {
			for _, x := range []byte{1, 4, 0x80, 0xff} {
				b[i] ^= x
				decodeAnyLoan(t, b)
				b[i] ^= x
			}
		}
	}
}
