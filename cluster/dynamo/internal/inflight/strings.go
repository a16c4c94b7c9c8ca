package inflight

import (
	"github.com/rondokv/rondo/cluster/dynamo/internal/local"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
)

// Strings are, by key, the large strings that this node had when a gather began (coord/largestring.go). It is nil if there were none.
type Strings []LargeString

// LargeString is what a gather has learned about one string.
type LargeString struct {
	Value   object.Value // unloaded; zero if the key had no large string
	Holders NodeSet      // the nodes that have the string durably
	Omitted bool         // the operation sends the key row without the string
}

// Of returns the entry of a key if its row still has that string, and else nil.
func (s Strings) Of(key int, row *object.KeyRow) *LargeString {
	if s == nil || s[key].Value.Unloaded == 0 || s[key].Value.Stamp != row.Value.Stamp {
		return nil
	}
	return &s[key]
}

// AddHolder records that a node has all the strings.
func (s Strings) AddHolder(node int) {
	for key := range s {
		s[key].Holders |= 1 << node
	}
}

// AddReply records the strings that a node has, according to its reply.
func (s Strings) AddReply(node int, m *wire.ReadReply) {
	for key := range s {
		if local.IsSame(m, key) || local.HasSameString(m, key, len(s)) {
			s[key].Holders |= 1 << node
		}
	}
}

// OmittedBy returns the string that a reply has left out of a key's row; nil if there is none.
func (s Strings) OmittedBy(m *wire.ReadReply, key int) *object.Value {
	if s == nil || !local.HasSameString(m, key, len(s)) {
		return nil
	}
	return &s[key].Value
}
