package command

import (
	"cmp"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
)

// CollectionType is what the table of commands, and the commands on keys of any type, ask a type of collection.
type CollectionType interface {
	// Commands returns the rows of its commands.
	Commands(l Limits) []Command
	// Payload returns how DUMP and RESTORE convert it.
	Payload() PayloadCodec
	// Encoding returns the reply of OBJECT ENCODING. all is nil for a collection that is over the limits of Encodings.
	Encoding(k *object.KeyState, all []Element) string
	// Arrange puts elements that are sorted by name into the order in which Redis keeps them.
	Arrange(all []Element)
	// Scanned appends what a scan shows of an element behind its name. It keeps value.
	Scanned(dst []resp.Value, value []byte, packed bool) []resp.Value
	// Excerpt returns how a client reads about n of its elements.
	Excerpt(n int) Excerpt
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

// ElementKind returns the type byte of the elements of a collection. A string or a missing key counts as an empty hash.
func ElementKind(t object.Type) byte { return cmp.Or(t.Kind(), object.SubHashField) }

// Awaited is what a waiting command takes from: the first of some keys that is of a type. While it waits it passes over those of another.
type Awaited struct {
	Keys []object.KeyRef
	Type object.Type
	// Moves says that the command pushes the element to another key.
	Moves bool
	// Group names the readers that share the elements, for a type that is not popped.
	Group string
}
