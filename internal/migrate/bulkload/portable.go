package bulkload

import (
	"slices"

	"github.com/rondokv/rondo/resp/rdb"
)

// disputedLen is the length of a stream's field that Redis 7.0 and later servers encode differently. They accept the other encoding, and
// fail when they read the entry.
const disputedLen = 16378

// portable reports whether Redis and Valkey read the payload of a whole value alike. Other values reach them as ordinary commands.
func portable(v *rdb.Value) bool {
	if v.Type == rdb.TypeJSON { // a server without the type would only call the payload malformed
		return false
	}
	if v.Stream == nil {
		return !slices.ContainsFunc(v.Elements, func(e rdb.Element) bool { return e.ExpireAt != 0 })
	}
	return !slices.ContainsFunc(v.Stream.Entries, func(e rdb.Entry) bool {
		return slices.ContainsFunc(e.Fields, func(field []byte) bool { return len(field) == disputedLen })
	})
}

// asPart gives a whole value the form of a part, in which the consumers of a stream list their pending entries.
func asPart(r rdb.Record) rdb.Record {
	if r.Value.Stream == nil {
		return r
	}
	for _, g := range r.Value.Stream.Groups {
		for _, p := range g.Pending {
			g.Consumers[p.Consumer].Owned = append(g.Consumers[p.Consumer].Owned, p.ID)
		}
	}
	return r
}
