package object

import (
	"encoding/binary"
	"slices"

	"github.com/dchest/siphash"
)

// Digest returns a keyed 64-bit hash of the canonical state of the key: over stamps and names, counts and sums, but no
// bytes of values, for equal stamps mean equal bytes. What max(database, tombstone) covers is left out, and so are local
// fields and the clock: replicas that hold the same, however much that is dead is still stored, give the same digest. A
// clear or an expiry that the database's tombstone covers counts as none. Of the elements it says what k's Scope names, of their number and types
// as k shows them: Look comes first.
func (k *KeyState) Digest(secret Secret) uint64 {
	row := k.Row.uncovered(k.Database)
	clear := MaxOf(k.Database, row.Tombstone)
	if row.gone(k.Database, k.Forgotten) {
		row = KeyRow{}
	}
	var room [digestPlain]byte
	b := room[:0]
	if !k.Database.IsZero() {
		b = appendStamp(append(b, 'd'), k.Database)
	}
	var covered []Summary
	if k.Scope != ScopeElements && (k.Row.HasElements || len(k.Elements) > 0) {
		// Under the clear in force: what a passed expiry hides must not stand for elements that came after it.
		covered = k.covered(make([]Summary, 0, 2), secret, MaxOf(clear, k.Clear))
	}
	if len(row.Totals)+len(row.Seen) == 0 && row.Siblings == nil && len(covered) == 0 && (k.Scope != ScopeElements || !k.holdsElements(clear)) {
		return siphash.Hash(secret.K0, secret.K1, row.appendFields(b, row.flags()))
	}
	d := digester{secret: secret, b: append(make([]byte, 0, digestRoom), b...)}
	d = d.fields(&row)
	for i := range covered {
		d = d.summary(k.Scope, &covered[i])
	}
	if k.Scope != ScopeElements {
		return siphash.Hash(secret.K0, secret.K1, d.b)
	}
	for i := range k.Elements {
		if e := &k.Elements[i]; clear.Before(e.Row.Stamp) && !k.ignored(e) && !e.Row.gone(k.Forgotten) {
			d = d.element(e, clear)
		}
	}
	return siphash.Hash(secret.K0, secret.K1, d.b)
}

// holdsElements reports whether an element or a tombstone is above the clear.
func (k *KeyState) holdsElements(clear Stamp) bool {
	for i := range k.Elements {
		if e := &k.Elements[i]; clear.Before(e.Row.Stamp) && !k.ignored(e) && !e.Row.gone(k.Forgotten) {
			return true
		}
	}
	return false
}

const (
	digestPlain = 192 // holds a database's tombstone and a row without lists
	digestRoom  = 512
)

// digester gathers what is hashed in a bounded room. When that is full its hash stands for it. It is passed by value, so that
// the room stays on the stack.
type digester struct {
	secret Secret
	b      []byte
}

// room makes room for n more bytes.
func (d digester) room(n int) digester {
	if len(d.b)+n <= digestRoom {
		return d
	}
	h := siphash.Hash(d.secret.K0, d.secret.K1, d.b)
	d.b = binary.BigEndian.AppendUint64(d.b[:0], h)
	return d
}

// fields takes the lists of a row apart from the rest, for they can be of any length.
func (d digester) fields(row *KeyRow) digester {
	plain := *row
	plain.Totals, plain.Seen, plain.Siblings = nil, nil, nil
	d.b = plain.appendFields(d.b, plain.flags())
	d = d.totals('t', row.Totals)
	d = d.totals('s', row.Seen)
	if row.Siblings != nil {
		d = d.siblings(row.Siblings)
	}
	return d
}

func (d digester) totals(name byte, ts []Total) digester {
	d = d.list(name, len(ts))
	for i := range ts {
		d = d.room(totalLen)
		d.b = appendTotal(d.b, &ts[i])
	}
	return d
}

func (d digester) siblings(s *SiblingSet) digester {
	d = d.list('v', len(s.Values))
	d = d.room(stampLen)
	d.b = appendStamp(d.b, s.Updated)
	for i := range s.Values {
		d = d.room(dotLen + stampLen)
		d.b = appendStamp(appendDot(d.b, s.Values[i].Dot), s.Values[i].Stamp)
	}
	d = d.list('c', len(s.Context))
	for _, dot := range s.Context {
		d = d.room(dotLen)
		d.b = appendDot(d.b, dot)
	}
	return d
}

// list begins a list of n entries.
func (d digester) list(name byte, n int) digester {
	d = d.room(1 + 4)
	d.b = binary.BigEndian.AppendUint32(append(d.b, name), uint32(n))
	return d
}

func (d digester) element(e *ElementState, clear Stamp) digester {
	var left KeyRow
	row := e.Row.under(clear, &left)
	d = d.room(1 + 8 + 2 + 2*stampLen)
	d.b = binary.BigEndian.AppendUint64(append(d.b, 'e'), siphash.Hash(d.secret.K0, ^d.secret.K1, e.Sub))
	if row.Key != nil {
		wire := row.Key.Wire()
		d = d.fields(&wire)
		return d
	}
	f := row.flags()
	d.b = append(d.b, byte(f>>8), byte(f))
	d.b = appendStamp(d.b, row.Stamp)
	d.b = appendStamp(d.b, row.Replaced)
	return d
}

// covered returns the summaries of the types that have elements above the clear. Rows that came from another node have none, but all the
// elements that matter. all is an empty buffer for the result.
func (k *KeyState) covered(all []Summary, secret Secret, clear Stamp) []Summary {
	if len(k.Row.Summaries) == 0 {
		from := KeyState{Elements: k.Elements, Clear: clear, Secret: new(secret), now: k.now, Forgotten: k.Forgotten, Window: k.Window, Scope: k.Scope}
		from.Recount(func(func([]byte, *ElementRow) bool) {})
		return from.covered(all, secret, clear)
	}
	for i := range k.Row.Summaries {
		s := k.Row.Summaries[i].shown(clear)
		s.Digest = k.digest(&s)
		all = append(all, s)
	}
	return slices.DeleteFunc(all, func(s Summary) bool { return s.Count == 0 && (k.Scope == ScopeType || s.Digest == 0) })
}

func (d digester) summary(scope Scope, s *Summary) digester {
	d = d.room(2 + 2*8)
	d.b = append(d.b, 'c', s.Kind)
	if scope == ScopeCount {
		d.b = binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(d.b, s.Count), s.Digest)
	}
	return d
}
