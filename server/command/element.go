package command

import (
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
)

// Element is a field of a hash with its value, or a member of a set.
type Element struct{ Name, Value []byte }

// LiveElements returns all elements that a collection shows, sorted by name. REQUIRES: all are in the view.
func LiveElements(k *object.KeyState, t object.Type) []Element {
	all := make([]Element, 0, len(k.Elements))
	for name, value := range k.Live(ElementKind(t)) {
		all = append(all, Element{name, value})
	}
	return all
}

// LiveRef asks for all live elements of a key. The operation may change only these elements, unless it clears the key first.
func LiveRef(key int) object.ElementRef { return object.ElementRef{Key: key, Long: true, InView: true} }

// Mismatch returns WRONGTYPE for a key that shows another type. A missing key is an empty collection. With TypeNone any type is right.
func Mismatch(k *object.KeyState, want object.Type) resp.Error {
	if t := k.Type(); t != want && t != object.TypeNone && want != object.TypeNone {
		return resp.ErrWrongType
	}
	return ""
}

// DropOthers removes what else lives under a key that two sides of a split made two types: a string, or elements of a type that does not
// show. A command that writes elements calls it, else the other would show again once the last element of this type is gone.
func DropOthers(m *object.Mutation, key int, k *object.KeyState) {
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

// MaxCopied is up to how many bytes of values are copied into a reply. For more it points to them.
const MaxCopied = 64 << 10
