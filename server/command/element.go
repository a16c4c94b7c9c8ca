package command

import (
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
)

// element is a field of a hash with its value, or a member of a set.
type element struct{ name, value []byte }

// liveElements returns all elements that a collection shows, sorted by name. REQUIRES: all are in the view.
func liveElements(k *object.KeyState, t object.Type) []element {
	all := make([]element, 0, len(k.Elements))
	for name, value := range k.Live(elementKind(t)) {
		all = append(all, element{name, value})
	}
	return all
}

// liveRef asks for all live elements of a key. The operation may change only these elements, unless it clears the key first.
func liveRef(key int) object.ElementRef { return object.ElementRef{Key: key, Long: true, InView: true} }

// mismatch returns WRONGTYPE for a key that shows another type. A missing key is an empty collection. With TypeNone any type is right.
func mismatch(k *object.KeyState, want object.Type) resp.Error {
	if t := k.Type(); t != want && t != object.TypeNone && want != object.TypeNone {
		return resp.ErrWrongType
	}
	return ""
}

// dropOthers removes what else lives under a key that two sides of a split made two types: a string, or elements of a type that does not
// show. A command that writes elements calls it, else the other would show again once the last element of this type is gone.
func dropOthers(m *object.Mutation, key int, k *object.KeyState) {
	if !k.Mixed() {
		return
	}
	m.DropValue(key)
	shown := k.Type()
	for i := range k.Elements {
		if e := &k.Elements[i]; object.TypeOfKind(e.Sub[0]) != shown && k.Shows(&e.Row) {
			m.DropElement(key, e.Sub)
		}
	}
}

// maxCopied is up to how many bytes of values are copied into a reply. For more it points to them.
const maxCopied = 64 << 10
