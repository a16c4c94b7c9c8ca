package command_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/rondokv/rondo/datatype/object"
)

func TestLongInspection(t *testing.T) {
	s := newStore(t)
	s.fill("m", 600)
	for i := range 600 {
		s.do("RPUSH", "l", fmt.Sprint(i))
		s.do("ZADD", "z", fmt.Sprint(i), fmt.Sprint("m", i))
	}
	for key, encoding := range map[string]string{"h": "hashtable", "s": "hashtable", "l": "quicklist", "z": "skiplist"} {
		op, _ := s.parse(byteArgs([]string{"OBJECT", "ENCODING", key}))
		count := object.ReadSet{Keys: op.Reads().Keys, Elements: []object.ElementRef{{Count: true}}}
		view := object.View{Keys: []object.KeyState{s.load(&count, 0, s.now)}}
		if v := op.Eval(&object.Input{}, &view, new(object.Mutation)); v.Str != encoding || show(v) != show(s.do("OBJECT", "ENCODING", key)) {
			t.Errorf("OBJECT ENCODING %s: %s", key, show(v))
		}
	}
}

// MEMORY USAGE is exact without a look at the elements, whichever of them are large.
func TestLongMemoryUsage(t *testing.T) {
	s := newStore(t)
	s.do("RPUSH", "l", strings.Repeat("x", 100_000))
	for i := range 50 {
		s.do("RPUSH", "l", fmt.Sprint(i))
	}
	keyLen := len(object.AppendRowKey(nil, testSecret, 0, ref("l"), nil))
	want := keyLen + len(s.rows[storeKey(ref("l"))])
	for _, sub := range s.subs(ref("l")) {
		want += keyLen + len(sub) + len(s.rows[elementKey(ref("l"), sub)])
	}
	for _, samples := range []string{"0", "5"} {
		if got := s.do("MEMORY", "USAGE", "l", "SAMPLES", samples).Int; got != int64(want) {
			t.Errorf("MEMORY USAGE with %s samples is %d, want %d", samples, got, want)
		}
	}
}
