package command

import "github.com/rondokv/rondo/engine/object"

// A node does some work after an operation that ran alone, and cannot tell the members of a batch apart. So the batch does that work.

// applyLifetimes gives an expiry to each cache key that a member has left without one. first is the member's first change.
func (s *Steps) applyLifetimes(first int) {
	if s.in.Lifetime == nil {
		return
	}
	for i, end := first, len(s.m.Changes); i < end; i++ {
		key := s.m.Changes[i].Key
		if i > first && key == s.m.Changes[i-1].Key {
			continue
		}
		ttl := s.in.Lifetime(s.reads.union.keys[key].Name)
		if ttl == 0 {
			continue
		}
		last := s.in.Stamp.Tick(s.tick - 1).HLC
		s.keys[key].Look(last)
		if k := s.keys[key].State(); k.Exists() && k.ExpireAt() == 0 {
			s.own.Reset()
			s.own.Changes = append(s.own.Changes, object.Change{SetExpiry: true, ExpireAt: last.UnixMilli() + ttl})
			s.place = append(s.place[:0], int32(key))
			s.apply(s.tick - 1)
		}
	}
}

// soleWriters maps the name of each changed key to the Member.SoleKeys of the member that has changed it, or to nil if several members have.
// A nil map notes nothing.
type soleWriters map[string]*[][]byte

// newSoleWriters returns nil if no member wants to know its keys.
func newSoleWriters(members []Member) (w soleWriters) {
	for _, m := range members {
		if m.SoleKeys == nil {
			continue
		}
		*m.SoleKeys = nil
		if w == nil {
			w = make(soleWriters)
		}
	}
	return w
}

// note adds the changes of a member.
func (w soleWriters) note(m Member, keys []object.KeyRef, changes []object.Change) {
	for i := 0; w != nil && i < len(changes); i++ {
		name := keys[changes[i].Key].Name
		switch writer, changed := w[string(name)]; {
		case !changed:
			w[string(name)] = m.SoleKeys
		case writer != nil && writer != m.SoleKeys:
			w[string(name)] = nil
		}
	}
}

// report fills Member.SoleKeys.
func (w soleWriters) report(keys []object.KeyRef) {
	for i := 0; w != nil && i < len(keys); i++ {
		if writer := w[string(keys[i].Name)]; writer != nil {
			*writer = append(*writer, keys[i].Name)
		}
	}
}
