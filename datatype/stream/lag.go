package stream

// A group counts the entries that it has read, and its lag is the number of entries ever added minus that count. Deleted entries can make
// both unknown: https://redis.io/commands/xinfo-groups

// Deliver is Progress.Next that also counts the entries as read.
func (g *Group) Deliver(r *Reader, s *Stream, most int) ([]Entry, bool) {
	before := g.Last
	found, ok := g.Next(r, s, most)
	for i := 0; i < len(found) && ok; i++ {
		switch id := found[i].ID; {
		case !before.Before(id): // a late entry
			if g.EntriesRead != Unknown {
				g.EntriesRead = min(g.EntriesRead+1, int64(s.Added))
			}
		case g.EntriesRead != Unknown && !before.Before(Later(s.Deleted, s.Floor)): // the group has passed all removed entries
			g.EntriesRead++
		default:
			g.EntriesRead, ok = r.addedThrough(s, id)
		}
		before = Later(before, found[i].ID)
	}
	// A split can make the group deliver an entry twice, or two entries share an id. An import or an older version may have left a wrong count.
	// The count is right again once nothing is left to deliver.
	if (len(found) > 0 || len(s.writers) > 1) && g.miscounts(s) {
		g.EntriesRead = int64(s.Added)
	}
	return found, ok
}

// miscounts reports whether the group has delivered all entries, and has counted another number.
func (g *Group) miscounts(s *Stream) bool {
	return g.EntriesRead != Unknown && g.EntriesRead != int64(s.Added) && g.Last == s.Last && g.Gaps() == 0
}

// Idle reports whether the writer rows alone show that Deliver has nothing to do.
func (g *Group) Idle(s *Stream) bool {
	return g.caughtUp(s) && (len(s.writers) <= 1 || !g.miscounts(s))
}

// Lag returns how many entries the group has yet to deliver; false for known if that cannot be said. ok is as for the Reader's methods.
func (g *Group) Lag(r *Reader, s *Stream) (lag int64, known, ok bool) {
	if s.Added == 0 {
		return 0, true, true
	}
	first, ok := r.first(s)
	switch {
	case !ok:
		return 0, false, false
	case first.IsZero():
		return 0, true, true
	case Later(g.Last, s.Deleted).Before(first): // the count lacks the entries that were trimmed before the group read them
		length, ok := r.length(s)
		return int64(length), true, ok
	}
	read := g.EntriesRead
	if deletedAhead := !s.Deleted.Before(Later(first, g.Last)); deletedAhead || read == Unknown {
		read, ok = r.addedThrough(s, g.Last)
	}
	return int64(s.Added) - read, read != Unknown, ok
}

// answer remembers a result of a Reader, since all groups of a stream ask the same. It also keeps them from adding a missing run again.
type answer[T any] struct {
	value     T
	asked, ok bool
	floor     ID // under which it was asked
}

func (a *answer[T]) get(s *Stream, ask func() (T, bool)) (T, bool) {
	if !a.asked || a.floor != s.Floor {
		a.value, a.ok = ask()
		a.asked, a.floor = true, s.Floor
	}
	return a.value, a.ok
}

// first returns the id of the first entry; zero for an empty stream.
func (r *Reader) first(s *Stream) (ID, bool) {
	return s.first.get(s, func() (ID, bool) {
		found, ok := r.Range(s, Range{To: MaxID(), Most: 1})
		if len(found) == 0 {
			return ID{}, ok
		}
		return found[0].ID, ok
	})
}

// length is Length for many calls.
func (r *Reader) length(s *Stream) (int, bool) {
	return s.length.get(s, func() (int, bool) { return r.Length(s) })
}

// addedThrough returns how many entries were ever added up to an id, inclusive. That is Unknown except at the ends of the stream.
func (r *Reader) addedThrough(s *Stream, id ID) (int64, bool) {
	switch added := int64(s.Added); {
	case added == 0 || id == s.Last:
		return added, true
	case s.Last.Before(id):
		return Unknown, true
	}
	first, ok := r.first(s)
	switch {
	case first.IsZero():
		return int64(s.Added), ok
	case first.Before(id) || !s.Deleted.Before(first):
		return Unknown, true
	}
	length, ok := r.length(s)
	if id == first {
		length--
	}
	return int64(s.Added) - int64(length), ok
}
