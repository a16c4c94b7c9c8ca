package jsonvalue

import (
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"strings"
	"testing"
)

func mustParse(t *testing.T, text string) *Value {
	t.Helper()
	v, err := Parse([]byte(text))
	if err != nil {
		t.Fatalf("%.60q: %v", text, err)
	}
	return &v
}

func compactTexts() [][2]string {
	return [][2]string{
		{` { "b" : 1, "a" : [ true, null, {} ] } `, `{"b":1,"a":[true,null,{}]}`},
		{`{"a":{"x":1},"b":2,"a":{"y":3}}`, `{"a":{"y":3},"b":2}`},
		{`[1,1.0,1e2,-0,0.10,1e15,1e16,-1.5e300,0.00001,-1e-7]`, `[1,1.0,100.0,-0.0,0.1,1000000000000000.0,1e16,-1.5e300,0.00001,-1e-7]`},
		{`[-9223372036854775808,18446744073709551615]`, `[-9223372036854775808,18446744073709551615]`},
		{`18446744073709551616`, `1.8446744073709552e19`},
		{`"\u00e9\ud83d\ude00\/<\n\u0001"`, `"é😀/<\n\u0001"`},
		{"false\n", `false`},
	}
}

func TestCompactText(t *testing.T) {
	for _, c := range compactTexts() {
		if got := mustParse(t, c[0]).String(); got != c[1] {
			t.Errorf("%s becomes %s, want %s", c[0], got, c[1])
		}
	}
}

func TestErrors(t *testing.T) {
	mustParse(t, strings.Repeat("[", MaxDepth)+strings.Repeat("]", MaxDepth))
	for _, c := range [][2]string{
		{``, "line 1 column 1: unexpected end"}, {`{"a":`, "column 6: unexpected end"}, {"{\n \"a\": x}", "line 2 column 7"},
		{`{1:2}`, "column 2"}, {`[1}`, "column 3"}, {`1 2`, "column 3: trailing"}, {`[1e999]`, "column 2: number out of range"},
		{"\"a\xff\"", "column 3: invalid UTF-8"}, {"\xef\xbb\xbf{}", "BOM"}, {"\xff\xfe1\x00", "UTF-16"}, {"1\x00", "UTF-16"},
		{strings.Repeat("[", 1000), "column 129: nesting"},
	} {
		if _, err := Parse([]byte(c[0])); err == nil || !strings.Contains(err.Error(), c[1]) {
			t.Errorf("%.20q: %v, want %q", c[0], err, c[1])
		}
	}
}

func TestFormat(t *testing.T) {
	f, v := Format{Indent: ">", Newline: "|", Space: "_"}, mustParse(t, `{"a":[1,[]],"b":{}}`)
	const want = `{|>"a":_[|>>1,|>>[]|>],|>"b":_{}|}`
	if got, ok := f.Append(nil, v, len(want)); !ok || string(got) != want {
		t.Errorf("got %s, want %s", got, want)
	}
	if got, ok := f.Append(nil, v, 5); ok || len(got) > len(want)/2 {
		t.Errorf("a limit of 5 bytes gave %s, %v", got, ok)
	}
}

func TestWideObjects(t *testing.T) {
	const n = 10 * maxScanned
	var up, down string
	for i := range n {
		up, down = up+fmt.Sprintf(`"%d":%d,`, i, i), fmt.Sprintf(`"%d":%d,`, i, i)+down
	}
	a, b := mustParse(t, "{"+up+`"99":0}`), mustParse(t, "{"+down+`"99":0}`)
	if a.Len() != n || a.Child(99).String() != "0" || !a.Equal(b) || a.Equal(mustParse(t, "{"+down+`"99":0.0}`)) {
		t.Errorf("wrong members or comparison: %s", a)
	}
}

func TestMerge(t *testing.T) {
	v := mustParse(t, `{"keep":null,"drop":1,"in":{"x":1,"y":2},"list":[1],"scalar":1}`)
	v.Merge(mustParse(t, `{"new":{"no":null},"drop":null,"in":{"x":null,"z":3},"list":[null],"scalar":{"a":1}}`))
	if want := `{"keep":null,"in":{"y":2,"z":3},"list":[null],"scalar":{"a":1},"new":{}}`; v.String() != want {
		t.Errorf("got %s, want %s", v, want)
	}
}

// FuzzParse checks that an accepted text keeps its meaning, for this package and for encoding/json.
func FuzzParse(f *testing.F) {
	for _, c := range compactTexts() {
		f.Add([]byte(c[0]))
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		v, err := Parse(text)
		if err != nil {
			if syntax, ok := errors.AsType[*SyntaxError](err); !ok || syntax.Column < 1 || syntax.Column > len(text)+1 {
				t.Fatalf("no position in the text: %v", err)
			}
			return
		}
		var before, after any
		err = errors.Join(json.Unmarshal(text, &before), json.Unmarshal(v.Append(nil), &after))
		if err != nil || !reflect.DeepEqual(before, after) || !v.Equal(mustParse(t, v.String())) {
			t.Errorf("the text became %s (%v)", v, err)
		}
	})
}
