package corecmd

import (
	"fmt"
	"slices"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/command/jsoncmd"
	"github.com/rondokv/rondo/server/command/streamcmd"
)

// NewTable returns the table of all commands on keys. To serve another command, write a row in the file of its type.
func NewTable(limits command.Limits) command.Table {
	l := settings{limits}
	rows := slices.Concat(stringCommands(l), bitmapCommands(l), hyperLogLogCommands(l), geoCommands(), keyCommands(l), payloadCommands(l))
	for _, t := range collectionTypes {
		if t != nil {
			rows = append(rows, t.Commands(limits)...)
		}
	}
	return command.TableOf(rows, limits)
}

// NewDecoder returns the decoder of all kinds of body.
func NewDecoder(table command.Table) command.Decoder {
	return command.Decoder{Table: table, Other: readOther}
}

func readOther(r *command.BodyReader, kind byte) command.Op {
	switch kind {
	case command.BodyRenewal:
		return readRenewal(r)
	case command.BodyFeed:
		return streamcmd.ReadFeedAppend(r, streamcmd.FeedOptions{})
	case command.BodyFeedOptions:
		return streamcmd.ReadFeedAppend(r, streamcmd.FeedOptions{MaxBytes: r.Uint64(), ResetAfter: r.Uint64()})
	}
	r.Fail(fmt.Errorf("kind %d", kind))
	return nil
}

// settings has the parsers that depend on the limits.
type settings struct{ command.Limits }

func (l settings) maxString() int64 {
	if l.LiveMaxString != nil {
		return l.LiveMaxString()
	}
	return l.MaxString
}

// collectionTypes has every type of collection, and nil for the other types.
var collectionTypes = [object.TypeCount]command.CollectionType{
	object.TypeHash:      hashType{},
	object.TypeSet:       setType{},
	object.TypeSortedSet: zsetType{},
	object.TypeList:      listType{},
	object.TypeStream:    streamcmd.Type(),
	object.TypeJSON:      jsoncmd.Type(),
	object.TypeBloom:     bloomType{},
}

// typeOf returns a type of collection. A string or a missing key counts as an empty hash.
func typeOf(t object.Type) command.CollectionType {
	if c := collectionTypes[t]; c != nil {
		return c
	}
	return hashType{}
}

// ExcerptOf returns the excerpt of n elements for a reply of TYPE; false if that is no type of collection.
func ExcerptOf(typeName string, n int) (command.Excerpt, bool) {
	for t, c := range collectionTypes {
		if c != nil && object.Type(t).String() == typeName {
			return c.Excerpt(n), true
		}
	}
	return command.Excerpt{}, false
}
