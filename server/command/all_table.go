package command

import (
	"fmt"
	"slices"

	"github.com/rondokv/rondo/datatype/object"
)

// NewTable returns the table of all commands on keys. To serve another command, write a row in the file of its type.
func NewTable(limits Limits) Table {
	l := settings{limits}
	rows := slices.Concat(stringCommands(l), bitmapCommands(l), hyperLogLogCommands(l), geoCommands(), keyCommands(l), payloadCommands(l))
	for _, t := range collectionTypes {
		if t != nil {
			rows = append(rows, t.commands(limits)...)
		}
	}
	return TableOf(rows, limits)
}

// NewDecoder returns the decoder of all kinds of body.
func NewDecoder(table Table) Decoder { return Decoder{Table: table, Other: readOther} }

func readOther(r *bodyReader, kind byte) Op {
	switch kind {
	case bodyRenewal:
		return readRenewal(r)
	case bodyFeed:
		return ReadFeedAppend(r, FeedOptions{})
	case bodyFeedOptions:
		return ReadFeedAppend(r, FeedOptions{MaxBytes: r.Uint64(), ResetAfter: r.Uint64()})
	}
	r.Fail(fmt.Errorf("kind %d", kind))
	return nil
}

// settings has the parsers that depend on the limits.
type settings struct{ Limits }

func (l settings) maxString() int64 {
	if l.LiveMaxString != nil {
		return l.LiveMaxString()
	}
	return l.MaxString
}

// collectionTypes has every type of collection, and nil for the other types.
var collectionTypes = [object.TypeCount]collectionType{
	object.TypeHash:      hashType{},
	object.TypeSet:       setType{},
	object.TypeSortedSet: zsetType{},
	object.TypeList:      listType{},
	object.TypeStream:    streamCollection(),
	object.TypeJSON:      jsonCollection(),
	object.TypeBloom:     bloomType{},
}

// typeOf returns a type of collection. A string or a missing key counts as an empty hash.
func typeOf(t object.Type) collectionType {
	if c := collectionTypes[t]; c != nil {
		return c
	}
	return hashType{}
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
