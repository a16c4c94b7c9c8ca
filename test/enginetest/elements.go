package enginetest

import (
	"fmt"
	"testing"

	"github.com/rondokv/rondo/datatype/object"
)

// testRemoveElements removes the elements of one key as a range. Those of its neighbours stay, and so does its key row.
func testRemoveElements(t *testing.T, h *Harness) {
	s := h.Open()
	defer closeStore(t, s)
	const elements = 300
	key := func(name string, i int) []byte {
		ref := object.KeyRef{Name: []byte(name)}
		if i < 0 {
			return object.AppendRowKey(nil, object.Secret{}, 7, ref, nil)
		}
		return object.AppendRowKey(nil, object.Secret{}, 7, ref, object.Field(fmt.Append(nil, i)))
	}
	names := []string{"", "a", "ab", "b"}
	check := func(name string, i int, v string) {
		t.Helper()
		row, err := s.Get(nil, key(name, i))
		if err != nil || payload(row) != v {
			t.Fatalf("element %d of %q is %q, %v, want %q", i, name, payload(row), err, v)
		}
	}
	for _, gone := range names {
		for _, name := range names {
			var ws []object.Write
			for i := -1; i < elements; i++ {
				ws = append(ws, object.Write{Key: key(name, i), Row: Row(name)})
			}
			wait(t, apply(t, s, ws...))
		}
		lo, hi := object.ElementRange(key(gone, -1))
		wait(t, apply(t, s, object.Write{Key: lo, End: hi}, object.Write{Key: key(gone, 5), Row: Row("new")}))
		for _, name := range names {
			check(name, -1, name)
			for i := range elements {
				switch {
				case name != gone:
					check(name, i, name)
				case i == 5:
					check(name, i, "new")
				default:
					check(name, i, "")
				}
			}
		}
	}
}
