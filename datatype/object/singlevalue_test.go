package object

import (
	"bytes"
	"testing"

	"github.com/rondokv/rondo/datatype/hll"
)

func sketchOf(elements ...string) []byte {
	var s hll.Sketch
	for _, e := range elements {
		s.Add([]byte(e))
	}
	return s.Bytes()
}

func TestUnitedSiblings(t *testing.T) {
	sibling := func(value []byte) Sibling { return Sibling{Dot: Dot{Seq: 1}, Bytes: value} }
	text := []byte("text")
	a, b := sketchOf("a"), sketchOf("b")
	for name, c := range map[string]struct {
		live    []Sibling
		value   []byte
		lacking int
	}{
		"texts":                        {[]Sibling{sibling(text), sibling(nil), sibling(nil)}, text, 2},
		"a text from before the rule":  {[]Sibling{sibling(text), {Bytes: []byte("old")}}, text, 1},
		"sketches":                     {[]Sibling{sibling(a), sibling(b)}, sketchOf("a", "b"), 0},
		"a sketch and a text":          {[]Sibling{sibling(a), sibling(text)}, a, 1},
		"PFADD has won against a SET":  {[]Sibling{sibling(a), {Bytes: text}}, a, 0},
		"PFADD has lost against a SET": {[]Sibling{{Bytes: text}, sibling(a)}, text, 0},
	} {
		if value, lacking := uniteSiblings(c.live); !bytes.Equal(value, c.value) || lacking != c.lacking {
			t.Errorf("%s: %q lacks %d", name, value, lacking)
		}
	}
}
