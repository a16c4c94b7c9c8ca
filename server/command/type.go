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

// elementKind returns the type byte of the elements of a collection. A string or a missing key counts as an empty hash.
func elementKind(t object.Type) byte { return cmp.Or(t.Kind(), object.SubHashField) }

// Awaited is what a waiting command takes from: the first of some keys that is of a type. While it waits it passes over those of another.
type Awaited struct {
	Keys []object.KeyRef
	Type object.Type
	// Moves says that the command pushes the element to another key.
	Moves bool
	// Group names the readers that share the elements, for a type that is not popped.
	Group string
}
