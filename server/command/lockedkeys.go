package command

import "github.com/rondokv/rondo/engine/object"

// lockedKeys is the keySource of a standalone node. The operation has locked all partitions, so no other client changes a key meanwhile.
type lockedKeys struct {
	s       *Steps
	stored  object.Keyspace
	written keysBySlot // scan takes these keys from their drafts, and not from the store
}

// Keyspace returns all keys of a standalone node; nil in a cluster. It ends an evaluation that has not locked all partitions, and the script
// runs again.
func (s *Steps) Keyspace() *Keyspace {
	switch {
	case s.p.reach != ReachMore && s.p.reach != ReachAny:
		return nil
	case s.in.Keyspace == nil:
		s.p.needsAll = true
		panic(more{})
	case s.keyspace == nil:
		s.keyspace = &Keyspace{s: s, source: &lockedKeys{s: s, stored: s.in.Keyspace}}
	}
	return s.keyspace
}

// NeedsAll reports whether the program must run with all partitions locked.
func (p *Program) NeedsAll() bool { return p.needsAll }

func (l *lockedKeys) cursor(key object.KeyRef) uint64 { return l.stored.Cursor(key) }

func (l *lockedKeys) size(db uint8) (int64, error) { return l.stored.Size(db) }

func (l *lockedKeys) scan(q keyQuery, fn func(name []byte, t object.Type)) (next uint64, err error) {
	s, known := l.s, &l.s.p.union
	s.Pending()
	for _, i := range s.pending.keys[l.written.len:] {
		l.written.add(i, known.keys[i].DB, l.cursor(known.keys[i]))
	}
	now := s.in.Stamp.Tick(s.tick).HLC
	next, err = l.stored.Scan(q.db, q.cursor, q.count, now, func(name []byte, t object.Type) {
		s.p.listed++
		if i, touched := known.find(object.KeyRef{DB: q.db, Name: name}); (!touched || !s.pending.has(int(i))) && q.matches(name) {
			fn(name, t)
		}
	})
	if err != nil {
		return next, err
	}
	for i := range l.written.between(q.db, q.cursor, next) {
		s.keys[i].Look(now)
		if state := &s.keys[i].View()[0]; state.Row.Stored(state.Database) && q.matches(known.keys[i].Name) {
			fn(known.keys[i].Name, state.Type())
		}
	}
	return next, nil
}
