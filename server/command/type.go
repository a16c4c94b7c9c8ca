package command

import (
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/resp"
)

// collectionType is what the commands on keys of any type ask a type of collection.
type collectionType interface {
	// kind returns the type byte of its elements.
	kind() byte
	// encoding returns the reply of OBJECT ENCODING. all is nil for a collection that is over the limits of Encodings.
	encoding(k *object.KeyState, all []element) string
	// arrange puts elements that are sorted by name into the order in which Redis keeps them.
	arrange(all []element)
	// scanned appends what a scan shows of an element behind its name. It keeps value.
	scanned(dst []resp.Value, value []byte, packed bool) []resp.Value
}

// typeOf returns a type of collection. A string or a missing key counts as an empty hash.
func typeOf(t object.Type) collectionType {
	switch t {
	case object.TypeSet:
		return setType{}
	case object.TypeSortedSet:
		return zsetType{}
	case object.TypeList:
		return listType{}
	case object.TypeStream:
		return streamType{}
	}
	return hashType{}
}

// elementKind returns the type byte of the elements of a collection.
func elementKind(t object.Type) byte { return typeOf(t).kind() }
