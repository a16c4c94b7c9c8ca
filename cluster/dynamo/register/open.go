package register

import (
	"bytes"
	"slices"

	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// few is how many entries or keys are searched without a map.
const few = 16

// openSet has the entries whose rows an owner has not stored, in the order of their arrival.
type openSet struct {
	entries []*wire.Entry
	keys    int                       // of all entries
	byKey   map[keyName][]*wire.Entry // nil until a key is looked up among many
}

type keyName struct {
	db   uint8
	name string
}

func (s *openSet) add(e *wire.Entry) {
	s.entries, s.keys = append(s.entries, e), s.keys+len(e.Keys)
	if s.byKey != nil {
		s.index(e)
	}
}

func (s *openSet) index(e *wire.Entry) {
	for _, k := range e.Keys {
		name := keyName{k.DB, string(k.Name)}
		s.byKey[name] = append(s.byKey[name], e)
	}
}

// remove removes an entry. REQUIRES: it is in the set.
func (s *openSet) remove(stamp object.Stamp) {
	i := indexOf(s.entries, stamp)
	e := s.entries[i]
	s.entries, s.keys = slices.Delete(s.entries, i, i+1), s.keys-len(e.Keys)
	if s.byKey == nil || s.keys <= few {
		s.byKey = nil
		return
	}
	for _, k := range e.Keys {
		name := keyName{k.DB, string(k.Name)}
		s.byKey[name] = slices.DeleteFunc(s.byKey[name], func(o *wire.Entry) bool { return o == e })
		if len(s.byKey[name]) == 0 {
			delete(s.byKey, name)
		}
	}
}

// with returns the entries that have a key. There are several only after a restart, or when rows were late.
func (s *openSet) with(k object.KeyRef) (found []*wire.Entry) {
	if s.keys <= few {
		for _, e := range s.entries {
			if slices.ContainsFunc(e.Keys, func(o object.KeyRef) bool { return o.DB == k.DB && bytes.Equal(o.Name, k.Name) }) {
				found = append(found, e)
			}
		}
		return found
	}
	if s.byKey == nil {
		s.byKey = make(map[keyName][]*wire.Entry, s.keys)
		for _, e := range s.entries {
			s.index(e)
		}
	}
	return s.byKey[keyName{k.DB, string(k.Name)}]
}

func indexOf(entries []*wire.Entry, name object.Stamp) int {
	return slices.IndexFunc(entries, func(e *wire.Entry) bool { return e.Stamp == name })
}

// distinct returns the entries without repeats, which only a faulty peer sends.
func distinct(entries []*wire.Entry) []*wire.Entry {
	var latest object.Stamp
	for i, e := range entries {
		if latest.Before(e.Stamp) { // stamps usually ascend
			latest = e.Stamp
		} else if indexOf(entries[:i], e.Stamp) >= 0 {
			return distinct(slices.Concat(entries[:i], entries[i+1:]))
		}
	}
	return entries
}

// finder is indexOf for many searches in one version.
type finder struct {
	entries []*wire.Entry
	byName  map[object.Stamp]int // one more than the index
}

func (f *finder) find(name object.Stamp) int {
	if len(f.entries) <= few {
		return indexOf(f.entries, name)
	}
	if f.byName == nil {
		f.byName = make(map[object.Stamp]int, len(f.entries))
		for i, e := range f.entries {
			f.byName[e.Stamp] = i + 1
		}
	}
	return f.byName[name] - 1
}
