package command

import (
	"cmp"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
)

// collectionType is what the table of commands, and the commands on keys of any type, ask a type of collection.
type collectionType interface {
	// commands returns the rows of its commands.
	commands(l Limits) []Command
	// payload returns how DUMP and RESTORE convert it.
	payload() payloadCodec
	// encoding returns the reply of OBJECT ENCODING. all is nil for a collection that is over the limits of Encodings.
	encoding(k *object.KeyState, all []element) string
	// arrange puts elements that are sorted by name into the order in which Redis keeps them.
	arrange(all []element)
	// scanned appends what a scan shows of an element behind its name. It keeps value.
	scanned(dst []resp.Value, value []byte, packed bool) []resp.Value
	// excerpt returns how a client reads about n of its elements.
	excerpt(n int) Excerpt
}

// Excerpt says how a client reads the size and a few elements of a collection, to show them to a person.
type Excerpt struct {
	Length   string   // the command that counts the elements; empty if Command returns the whole value, or a description of it
	Command  string   // the command that returns some elements
	Args     []string // of Command, after the key
	Scans    bool     // Command may read the whole key, and returns a cursor before any elements
	Numbered bool     // the elements have no names, only positions
	Columns  []string // the titles of the values that Command returns for each element; none if it returns one text
}

// ExcerptOf returns the excerpt of n elements for a reply of TYPE; false if that is no type of collection.
func ExcerptOf(typeName string, n int) (Excerpt, bool) {
	for t, c := range collectionTypes {
		if c != nil && object.Type(t).String() == typeName {
			return c.excerpt(n), true
		}
	}
	return Excerpt{}, false
}

// collectionTypes has every type of collection, and nil for the other types.
var collectionTypes = [object.TypeCount]collectionType{
	object.TypeHash:      hashType{},
	object.TypeSet:       setType{},
	object.TypeSortedSet: zsetType{},
	object.TypeList:      listType{},
	object.TypeStream:    streamType{},
	object.TypeJSON:      jsonType{},
	object.TypeBloom:     bloomType{},
}

// typeOf returns a type of collection. A string or a missing key counts as an empty hash.
func typeOf(t object.Type) collectionType {
	if c := collectionTypes[t]; c != nil {
		return c
	}
	return hashType{}
}

// elementKind returns the type byte of the elements of a collection. A string or a missing key counts as an empty hash.
func elementKind(t object.Type) byte { return cmp.Or(t.Kind(), object.SubHashField) }
