package command

import (
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
)

// Tracked is an operation whose client keeps copies of what it shows.
type Tracked struct {
	Op
	// Expires is called during Eval with each key that expires, or of which an element does, and when first, in ms since the Unix epoch.
	Expires func(key object.KeyRef, at int64)
	// Seen is set once the operation was evaluated here. It is not if another node ran it.
	Seen bool
}

// Eval implements Op.
func (t *Tracked) Eval(in *object.Input, v *object.View, m *object.Mutation) resp.Value {
	for i, key := range t.Reads().Keys {
		for _, at := range [...]int64{v.Keys[i].ExpireAt(), v.Keys[i].ElementsExpireAt()} {
			if at != 0 {
				t.Expires(key, at)
			}
		}
	}
	t.Seen = true
	return t.Op.Eval(in, v, m)
}

// scriptReads tracks the keys that the read-only commands of a script read.
type scriptReads struct {
	note    func(key object.KeyRef)
	expires func(key object.KeyRef, at int64)
	seen    bool // the script came to its end at this node, on rows that this node stores
}

// Track says that the client keeps copies of what the script reads. note is called during Eval with the keys of each Steps.Read, which
// may have been loaded earlier. expires is as Tracked.Expires.
func (p *Program) Track(note func(key object.KeyRef), expires func(key object.KeyRef, at int64)) {
	p.tracked = &scriptReads{note: note, expires: expires}
	main := p.main
	p.main = func(s *Steps) resp.Value {
		s.tracked = p.tracked // in a transaction, s belongs to another program
		reply := main(s)
		s.tracked, p.tracked.seen = nil, s.p.reach != ReachRing
		return reply
	}
}

// Read is Call for a read-only command of a script.
func (s *Steps) Read(op Op) resp.Value {
	if s.tracked == nil {
		return s.Call(op)
	}
	for _, key := range op.Reads().Keys {
		s.tracked.note(key)
	}
	return s.Call(&Tracked{Op: op, Expires: s.tracked.expires})
}

// TrackedElsewhere reports whether a finished operation is tracked, but was run by another node.
func TrackedElsewhere(op Op) bool {
	if script, ok := Inner(op).(*Program); ok {
		return script.tracked != nil && !script.tracked.seen
	}
	t, ok := op.(*Tracked)
	return ok && !t.Seen
}
