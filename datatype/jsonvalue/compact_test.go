package jsonvalue

import (
	"strings"
	"testing"

	"github.com/go-json-experiment/json/jsontext"
)

// FuzzCompact compares Compact and Children with Parse.
func FuzzCompact(f *testing.F) {
	for _, text := range []string{
		` { "a" : [ 1 , -0, 1.50, 1E2, 1e-7, true ] , "\u0062\"" : "\/]\n é\u2028", "": {"}":[[],{}]} } `, "\"\u2028<\x7f\"", `["\\",null]`,
		`[18446744073709551615,18446744073709551616,-9223372036854775809]`, `1e999`, `{"a":1,"\u0061":2}`, `"\ud800"`, `[1,]`, `1 2`, ``, `{"`,
		strings.Repeat("[", MaxDepth) + strings.Repeat("]", MaxDepth), strings.Repeat("[", MaxDepth+1) + strings.Repeat("]", MaxDepth+1),
	} {
		f.Add([]byte(text))
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		Children(text)(func(_, _ []byte) bool { return true }) // it must not panic
		want, err := Parse(text)
		got, ok := Compact(text)
		if ok != (err == nil && jsontext.Value(text).IsValid()) || ok && (got.String() != want.String() || got.Depth() != want.Depth()) {
			t.Fatalf("got %v, %t; want %v, %v", got, ok, want, err)
		}
		if !ok || want.Depth() == 0 {
			return
		}
		i := 0
		for name, child := range Children([]byte(got.Text)) {
			if string(child) != want.Child(i).String() || want.Kind == Object && string(name) != want.Members[i].Name {
				t.Errorf("child %d of %v is %q: %s", i, want, name, child)
			}
			i++
		}
		if i != want.Len() {
			t.Errorf("%v has %d children", want, i)
		}
	})
}
