package jsonrows

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/rondokv/rondo/datatype/jsonvalue"
	"github.com/rondokv/rondo/datatype/object"
)

// The cases are those of docs/conflicts.md.
func TestConflicts(t *testing.T) {
	for _, c := range []struct{ name, older, newer, afterMerge, want string }{
		{"different members", "$.o.x=2", "$.n=3", "", `{"o":{"x":2},"n":3}`},
		{"new members", "$.z=2", "$.a=3", "", `{"o":{"x":1},"n":1,"z":2,"a":3}`},
		{"same member", "$.n=[2]", "$.n=[3]", "", `{"o":{"x":1},"n":[3]}`},
		{"unchanged value", "$.n=2", "$.n=1", "", `{"o":{"x":1},"n":1}`},
		{"deleted member", "$.n", "$.n=3", "", `{"o":{"x":1},"n":3}`},
		{"same new object", `$.n={"a":1}`, `$.n={"b":2}`, "", `{"o":{"x":1},"n":{"b":2}}`},
		{"newer replacement", "$.o.y=2", `$.o={"x":1}`, "", `{"o":{"x":1},"n":1}`},
		{"older replacement", `$.o={"z":3}`, "$.o.y=2", "", `{"o":{"z":3,"y":2},"n":1}`},
		{"older scalar", "$.o=5", "$.o.y=2", "", `{"o":5,"n":1}`},
		{"newer deletion", "$.o.y=2", "$.o", "", `{"n":1}`},
		{"older deletion", "$.o", "$.o.y=2", "", `{"n":1}`},
		{"object created again", "$.o", "$.o.y=2", "$.o={}", `{"n":1,"o":{}}`},
		{"newer DEL", "$.n=2", "$", "", ""},
		{"older DEL", "$", "$.n=2", "", `{"n":2}`},
		{"older DEL, nested member", "$", "$.o.x=2", "", `{}`},
		{"last member without a root", "$", "$.n=2", "$.n", `{}`},
	} {
		for _, size := range []int{0, 4, 16, partBytes} {
			t.Run(fmt.Sprint(c.name, "/", size), func(t *testing.T) {
				a := newReplica(t)
				a.partBytes = size
				a.do(`$={"o":{"x":1},"n":1}`)
				b := a.fork()
				a.do(c.older)
				b.do(c.newer)
				a.merge(b)
				if c.afterMerge != "" {
					a.do(c.afterMerge)
				}
				b.merge(a)
				a.expect(c.want)
				b.restamp()
				b.expect(c.want)
			})
		}
	}
}

func TestMemberArrivesBeforeItsParent(t *testing.T) {
	a := newReplica(t)
	a.do("$={}")
	b := a.fork()
	a.do(`$.o={"x":1}`)
	x := &a.key.Elements[2]
	_, err := b.key.MergeElement(x.Sub, &x.Row)
	b.must(err)
	b.must(b.write(selecting(nil, Deep), write{[]string{"n"}, new(jsonvalue.Value)}))
	b.merge(a)
	b.expect(`{"o":{"x":1},"n":null}`)
}

func TestRowsReadAndWritten(t *testing.T) {
	r := newReplica(t)
	var wide strings.Builder
	for i := range 500 {
		fmt.Fprintf(&wide, `"m%d":{"x":1},`, i)
	}
	r.do(`$={"o":{` + wide.String() + `"n":1}}`)
	check := func(what string, want cost) {
		t.Helper()
		if r.last != want {
			t.Errorf("%s costs %+v, want %+v", what, r.last, want)
		}
	}
	r.get([]string{"o"}, Shallow)
	check("the kind of an object", cost{1, 2, 0})
	r.must(r.write(selecting(nil, Deep), write{[]string{"o", "n"}, new(jsonvalue.Value)}))
	check("one change in the whole document", cost{1, 1003, 1})
	var many Selection
	for i := range maxSubtrees + 1 {
		many.Select([]string{"o", fmt.Sprint("m", i)}, Deep)
	}
	r.must(r.write(&many))
	check("many subtrees", cost{2, 1003, 0})
	for _, c := range []struct {
		line string
		want cost
	}{
		{"$.o.n=2", cost{1, 3, 1}},
		{"$.o.new=2", cost{1, 2, 1}},
		{"$.o.m7.x", cost{1, 4, 1}},
		{`$.o.m8={"y":1}`, cost{3, 4, 3}}, // unpacked, the new row is read by name
		{"$.o.m9", cost{2, 4, 2}},
		{`$={"a":1}`, cost{1, 0, 3}},
	} {
		r.do(c.line)
		check(c.line, c.want)
	}
}

func TestReplacedRootKeepsItsExpiry(t *testing.T) {
	const at = 1 << 41
	r := newReplica(t)
	r.do("$={}")
	r.apply(&object.Mutation{Changes: []object.Change{{SetExpiry: true, ExpireAt: at}}})
	r.do("$=1")
	if got := r.key.ExpireAt(); got != at {
		t.Errorf("the key expires at %d", got)
	}
}

func TestStoredFormat(t *testing.T) {
	r := newReplica(t)
	*r.clock = 4
	r.do(`$={"o":{},"a long member name":[1.0]}`)
	r.do("$.o.x=1")
	r.do("$.o.x=2")
	var got []string
	for _, row := range Rows(&r.key) {
		got = append(got, fmt.Sprintf("%x %s", row.Sub, row.Value))
	}
	want := []string{
		"09 \x00\x00\x00",
		"09016f \x00\x00\x00",
		"09016f0178 \x06\x00\x012",
		"09116aa58f9ca67874598c2bc0458b98208b \x00\x01\x00\x12a long member name[1.0]",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q\nwant %q", got, want)
	}
}

func TestLongAndDeepNamesAreStoredOnce(t *testing.T) {
	text := strings.Repeat(`{"x":1,"`+strings.Repeat("n", 1000)+`":`, 100) + "1" + strings.Repeat("}", 100)
	r := newReplica(t)
	r.do("$=" + text)
	r.expect(text)
	size := 0
	for _, row := range Rows(&r.key) {
		size += row.size()
	}
	if size > len(text)*11/10 {
		t.Errorf("%d bytes of text take %d bytes", len(text), size)
	}
}

func TestLimits(t *testing.T) {
	r := newReplica(t)
	r.do(`$={"a":"text"}`)
	set := func(text string) error {
		return r.write(selecting([]string{"a"}, Replace), write{[]string{"a"}, new(jsonvalue.NewString(text))})
	}
	if err := set(strings.Repeat("x", jsonvalue.MaxBytes-1)); !errors.Is(err, jsonvalue.ErrSize) {
		t.Errorf("a row that Parse would refuse: %v", err)
	}
	r.do(`$.a="text"`)
	r.key.Row.Summaries[0].Bytes = maxBytes
	if err := set("longer text"); !errors.Is(err, ErrSize) {
		t.Errorf("a full document grows: %v", err)
	}
	r.must(set("x"))
	r.expect(`{"a":"x"}`)
}

func TestSmallDocumentIsOneStoredRow(t *testing.T) {
	for members, want := range map[int]bool{100: true, 400: false} {
		r := newReplica(t)
		r.do("$={}")
		for i := range members {
			r.do(fmt.Sprintf(`$.member%d="some short text"`, i))
		}
		if got := r.key.Pack(object.PackMax, new([]byte)); got != want {
			t.Errorf("%d members: packed is %t", members, got)
		}
	}
}
