package selection

import "fmt"

// Unsupported is a key of the source whose type Rondo cannot store.
type Unsupported struct {
	DB        int
	Key, Type string
}

// String returns the key's line in a list of skipped keys.
func (u Unsupported) String() string {
	return fmt.Sprintf("db %d %+q has the type %+q", u.DB, u.Key, u.Type)
}

// Supported reports whether Rondo can store a key, by the reply to TYPE. A bitmap is a string of Kvrocks.
func Supported(typeName string) bool {
	switch typeName {
	case "none", "string", "bitmap", "list", "set", "zset", "hash", "stream":
		return true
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
