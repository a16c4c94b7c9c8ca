package selection

import (
	"fmt"

	"github.com/rondokv/rondo/resp/rdb"
)

// Unsupported is a key of the source that cannot be carried over.
type Unsupported struct {
	DB        int
	Key, Type string
}

// String returns the key's line in a list of skipped keys.
func (u Unsupported) String() string {
	return fmt.Sprintf("db %d %+q has the type %+q", u.DB, u.Key, u.Type)
}

// ParseUnsupported is the inverse of Unsupported.String.
func ParseUnsupported(line string) (u Unsupported, err error) {
	_, err = fmt.Sscanf(line, "db %d %q has the type %q", &u.DB, &u.Key, &u.Type)
	return u, err
}

// Route says what a source and a target have in common. The zero value leads from another server into Rondo.
type Route struct {
	BothRondo bool
	NoJSON    bool // the target lacks the JSON type
	Kvrocks   bool // is on one side. Its bitmaps are strings, unlike those of Redis
}

// Supports reports whether a key can be carried over, by the reply to TYPE. That reply hides
// a set whose members have TTLs, so the caller must replace it by rdb.ExpiringSetName for such a set.
// Each kind of server hashes the items of a Bloom filter in its own way, so a filter can only go from Rondo to Rondo.
func (r Route) Supports(typeName string) bool {
	switch typeName {
	case "none", "string", "list", "set", "zset", "hash", "stream":
		return true
	case rdb.BitmapName:
		return r.Kvrocks
	case rdb.JSONName:
		return !r.NoJSON
	case rdb.BloomName:
		return r.BothRondo
	}
	return false
}

// Skipper returns the function for rdb.File.SkipUnsupported. It passes over the keys that are not selected. If list is set, it also passes
// over the selected keys, and calls list for each.
func (s Selection) Skipper(list func(Unsupported)) func(db int, key []byte, typeName string) bool {
	return func(db int, key []byte, typeName string) bool {
		selected := s.Has(db, string(key))
		if selected && list != nil {
			list(Unsupported{db, string(key), typeName})
		}
		return !selected || list != nil
	}
}
