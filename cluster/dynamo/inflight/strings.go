package inflight

import (
	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// Strings are, by key, the large strings that this node had when a gather began (coord/largestring.go). It is nil if there were none.
type Strings []LargeString

// LargeString is what a gather has learned about the string of a key, or about the large values of its hash fields.
type LargeString struct {
	Value   object.Value            // unloaded; zero if the key had no large string
	Fields  map[string]object.Stamp // the stamps of the values, by sub; nil if the key had a large string
	Holders NodeSet                 // the nodes that have the string or the values durably
	Omitted bool                    // the operation sends the rows without them
}

// MayOmitValue reports whether a row has no part that would mislead a replica without the row's value.
func MayOmitValue(r *object.KeyRow) bool { return len(r.Totals)+len(r.Seen) == 0 && r.Siblings == nil }

// omitFields removes the omitted values from the rows that are sent of a key. What is left of such a field is its expiry.
// A clear of the key can have removed that expiry, and an empty row would be no field.
func (s Strings) omitFields(key int, k *object.KeyState, sent []wire.Row) {
	if s == nil || s[key].Fields == nil || !s[key].Omitted {
		return
	}
	for i := range sent {
		stamp, held := s[key].Fields[string(sent[i].Sub)]
		if at, found := k.FindElement(sent[i].Sub); held && found {
			if r := k.Elements[at].Row.Key; r != nil && r.Value.Stamp == stamp && MayOmitValue(r) && !r.Expiry.Stamp.IsZero() {
				sent[i].Bytes = r.AppendWithoutString(nil)
			}
		}
	}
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
