package selection

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
)

// Selection is a part of a source's keys. The zero value has all keys, each in its own database.
type Selection struct {
	Prefixes []string // a key needs one of them, unless there are none
	Excluded []string // prefixes that win over Prefixes
	// Databases has the target's number for each selected database of the source. Empty means all databases.
	//
	// Invariant: no two databases have the same target, so two keys never become one.
	Databases map[int]int
}

// AddDatabase selects a database. The text is a number, or SOURCE:TARGET.
func (s *Selection) AddDatabase(text string) error {
	first, second, renumbered := strings.Cut(text, ":")
	if !renumbered {
		second = first
	}
	from, errFrom := strconv.ParseUint(first, 10, 31)
	to, errTo := strconv.ParseUint(second, 10, 31)
	if errFrom != nil || errTo != nil {
		return errors.New("expected the number of a database, or SOURCE:TARGET as in 0:3")
	}
	if _, found := s.Databases[int(from)]; found {
		return fmt.Errorf("database %d is selected twice", from)
	}
	if len(s.Databases) == 0 {
		s.Databases = map[int]int{}
	} else if other, found := s.Source(int(to)); found {
		return fmt.Errorf("the databases %d and %d cannot both become database %d in one command", other, from, to)
	}
	s.Databases[int(from)] = int(to)
	return nil
}

// All reports whether the selection is the zero value.
func (s Selection) All() bool { return s.AllNames() && len(s.Databases) == 0 }

// AllNames reports whether the selected databases are selected whole.
func (s Selection) AllNames() bool { return len(s.Prefixes)+len(s.Excluded) == 0 }

// HasName reports whether the prefixes select a key.
func (s Selection) HasName(key string) bool {
	begins := func(prefix string) bool { return strings.HasPrefix(key, prefix) }
	return (len(s.Prefixes) == 0 || slices.ContainsFunc(s.Prefixes, begins)) && !slices.ContainsFunc(s.Excluded, begins)
}

// Has reports whether a key of the source is selected.
func (s Selection) Has(db int, key string) bool {
	_, ok := s.Place(db, key)
	return ok
}

// Place returns the target's database for a key of the source, if the key is selected.
func (s Selection) Place(db int, key string) (target int, ok bool) {
	target, ok = s.Target(db)
	return target, ok && s.HasName(key)
}

// Target returns the target's number for a database of the source, if that database is selected.
func (s Selection) Target(db int) (target int, ok bool) {
	if len(s.Databases) == 0 {
		return db, true
	}
	target, ok = s.Databases[db]
	return target, ok
}

// Source is the inverse of Target.
func (s Selection) Source(target int) (db int, ok bool) {
	for _, db := range slices.Sorted(maps.Keys(s.Databases)) {
		if s.Databases[db] == target {
			return db, true
		}
	}
	return target, len(s.Databases) == 0
}

// String returns the flags of the selection, in an order that does not depend on how they were given.
func (s Selection) String() string {
	var flags []string
	for _, db := range slices.Sorted(maps.Keys(s.Databases)) {
		flags = append(flags, fmt.Sprintf("--db %d:%d", db, s.Databases[db]))
	}
	add := func(flag string, prefixes []string) {
		for _, prefix := range slices.Compact(slices.Sorted(slices.Values(prefixes))) {
			flags = append(flags, flag+" "+strconv.QuoteToASCII(prefix))
		}
	}
	add("--prefix", s.Prefixes)
	add("--exclude-prefix", s.Excluded)
	return strings.Join(flags, " ")
}
