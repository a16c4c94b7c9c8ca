package rows

import (
	"testing"

	"github.com/rondokv/rondo/cluster/elementcache"
	"github.com/rondokv/rondo/engine/object"
)

// In a cluster the rows of a deleted key stay on the disk. A whole load leaves them out, unless their kind has index rows.
func TestWholeLoadSkipsClearedRows(t *testing.T) {
	value := object.AppendScore(nil, 1)
	for kind, want := range map[byte]string{
		object.SubHashField: "cd", object.SubSetMember: "cd", object.SubListElement: "cd", object.SubZSetMember: "abcd",
	} {
		h := newTestHost(t, false, Options{MinGap: DefaultMinGap, Elements: elementcache.New(1 << 20)})
		h.write(value, []byte{kind, 'a'}, []byte{kind, 'b'})
		h.write(nil)
		h.write(value, []byte{kind, 'c'}, []byte{kind, 'd'})
		h.write(nil, []byte{kind, 'd'}) // a tombstone above the clear is still loaded
		got := ""
		for _, e := range h.load(new(Scratch), object.ElementRef{}).Elements {
			got += string(e.Sub[1:])
		}
		if got != want {
			t.Errorf("kind %d: loaded %q, want %q", kind, got, want)
		}
	}
}
