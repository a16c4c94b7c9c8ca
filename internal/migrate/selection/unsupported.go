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

// Supported reports whether Rondo can import a key, by the reply to TYPE. A bitmap is a string of Kvrocks.
// Each kind of server hashes the items of a Bloom filter in its own way, so a filter can only go from Rondo to Rondo.
func Supported(typeName string, bothRondo bool) bool {
	switch typeName {
	case "none", "string", "bitmap", "list", "set", "zset", "hash", "stream", rdb.JSONName:
		return true
	case rdb.BloomName:
		return bothRondo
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
