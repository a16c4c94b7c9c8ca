package follow

import "container/list"

// Key is a key in a database of the source.
type Key struct {
	DB   int
	Name string
}

// staleKeys is a set of keys, in the order in which they became stale.
type staleKeys struct {
	order  list.List // of staleKey
	places map[Key]*list.Element
}

type staleKey struct {
	Key
	since int64 // the offset up to which the key was right
}

func (s *staleKeys) has(k Key) bool { return s.places[k] != nil }

func (s *staleKeys) add(k Key, since int64) {
	if s.places == nil {
		s.places = map[Key]*list.Element{}
	}
	if !s.has(k) {
		s.places[k] = s.order.PushBack(staleKey{k, since})
	}
}

func (s *staleKeys) remove(k Key) {
	if place := s.places[k]; place != nil {
		s.order.Remove(place)
		delete(s.places, k)
	}
}

func (s *staleKeys) len() int { return len(s.places) }

// oldest returns up to so many keys.
func (s *staleKeys) oldest(most int) []Key {
	var keys []Key
	for place := s.order.Front(); place != nil && len(keys) < most; place = place.Next() {
		keys = append(keys, place.Value.(staleKey).Key)
	}
	return keys
}

// settled returns the offset up to which all keys are right, given the offset of the replay.
func (s *staleKeys) settled(replayed int64) int64 {
	if first := s.order.Front(); first != nil {
		return first.Value.(staleKey).since
	}
	return replayed
}
