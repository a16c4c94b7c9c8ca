package local

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/rondokv/rondo/cluster/rows"
	"github.com/rondokv/rondo/cluster/rows/elementcache"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// AppendKeyRows appends the rows of a key as they go on the wire: the key row, and the elements in the view. The key's
// name is not copied. encoded is the key row's bytes as they go on the wire, nil when they are not there yet.
func AppendKeyRows(dst []wire.Row, ref object.KeyRef, k *object.KeyState, encoded []byte) []wire.Row {
	dst = AppendKeyRow(dst, ref, k, encoded)
	for i := range k.Elements {
		dst = AppendElementRow(dst, ref, &k.Elements[i])
	}
	return AppendFillRows(dst, ref, k)
}

// AppendDirtyRows is AppendKeyRows with only the changed elements.
func AppendDirtyRows(dst []wire.Row, ref object.KeyRef, k *object.KeyState, encoded []byte) []wire.Row {
	dst = AppendKeyRow(dst, ref, k, encoded)
	for i := range k.Elements {
		if k.Elements[i].Dirty() {
			dst = AppendElementRow(dst, ref, &k.Elements[i])
		}
	}
	return AppendFillRows(dst, ref, k)
}

// EncodeWithoutValue returns a key row for a receiver that is sure to have its value.
func EncodeWithoutValue(r *object.KeyRow) []byte {
	rest := *r
	rest.Value = object.Value{}
	return rest.AppendWireRow(nil)
}

// AppendFillRows appends the pieces of a key's fill, if it has any.
func AppendFillRows(dst []wire.Row, ref object.KeyRef, k *object.KeyState) []wire.Row {
	if k.Fill != nil {
		for _, piece := range k.Fill.Sent() {
			dst = AppendElementRow(dst, ref, &piece)
		}
	}
	return dst
}

// AppendKeyRow is AppendKeyRows without the elements.
func AppendKeyRow(dst []wire.Row, ref object.KeyRef, k *object.KeyState, encoded []byte) []wire.Row {
	if k.Row.IsZero() {
		return dst
	}
	if encoded == nil {
		encoded = k.Row.AppendWireRow(object.Room(k.Row.EncodedLen()))
	}
	return append(dst, wire.Row{Ref: ref, Bytes: encoded})
}

// AppendElementRow appends the row of an element, unless it is empty.
func AppendElementRow(dst []wire.Row, ref object.KeyRef, e *object.ElementState) []wire.Row {
	if e.Row.IsZero() {
		return dst
	}
	n := len(e.Sub)
	both := e.Row.AppendWireRow(append(object.Room(n+e.Row.EncodedLen()), e.Sub...)) // a packed one's sub is in the scratch
	return append(rows.RoomForOne(dst), wire.Row{Ref: ref, Sub: both[:n:n], Bytes: both[n:]})
}

// SentAfterWrite reports whether an element is sent with a write. Where the replicas have compared a run or all elements, only the changed
// elements are sent. These replicas have the rest, and a pop or a script reads more than it changes.
func SentAfterWrite(k *object.KeyState, e *object.ElementState) bool {
	compared := k.Scope == object.ScopeCount || k.AllElements && k.Scope != object.ScopeType
	return e.Dirty() || !compared && !slices.ContainsFunc(k.Runs, func(r object.Run) bool { return r.Holds(e.Sub) })
}

// AppendChangedRows appends the elements that are SentAfterWrite, except an unchanged witness.
func AppendChangedRows(dst []wire.Row, ref object.KeyRef, k *object.KeyState, witness []byte) []wire.Row {
	for i := range k.Elements {
		if e := &k.Elements[i]; SentAfterWrite(k, e) && (e.Dirty() || !bytes.Equal(e.Sub, witness)) {
			dst = AppendElementRow(dst, ref, e)
		}
	}
	return AppendFillRows(dst, ref, k)
}

// AppendDatabaseRow appends the row of a key's database when there is a clear.
func AppendDatabaseRow(dst []wire.Row, db uint8, tombstone object.Stamp) []wire.Row {
	if tombstone.IsZero() {
		return dst
	}
	for i := range dst {
		if dst[i].Database && dst[i].Ref.DB == db {
			return dst
		}
	}
	r := object.DatabaseRow{Tombstone: tombstone}
	return append(dst, wire.Row{Ref: object.KeyRef{DB: db}, Database: true, Bytes: r.AppendRow(nil)})
}

// SameRef reports whether two references name one key.
func SameRef(a, b object.KeyRef) bool { return a.DB == b.DB && bytes.Equal(a.Name, b.Name) }

// KeyStates appends the states that rows on the wire give to the keys, one for each of the refs, in their order. Rows of other
// keys are an error.
func KeyStates(dst []object.KeyState, refs []object.KeyRef, sent []wire.Row) ([]object.KeyState, error) {
	states := slices.Grow(dst, len(refs))[:len(refs)]
	clear(states)
	if err := decodeStates(states, refs, sent); err != nil {
		return nil, err
	}
	return states, nil
}

// incoming is the memory for rows on the wire while they are merged.
type incoming struct {
	reads  object.ReadSet
	states []object.KeyState
	arena  object.Arena
}

// decode is KeyStates. The result is valid until the next call.
func (in *incoming) decode(refs []object.KeyRef, sent []wire.Row) ([]object.KeyState, error) {
	in.dropStates()
	in.states = slices.Grow(in.states, len(refs))[:len(refs)]
	for i := range in.states {
		in.states[i].Arena = &in.arena
	}
	return in.states, decodeStates(in.states, refs, sent)
}

func (in *incoming) dropStates() {
	for i := range in.states {
		elementcache.GiveRoom(in.states[i].Elements)
	}
	clear(in.states)
	in.states = in.states[:0]
	in.arena.Reset()
}

// release drops the rows, and keeps memory for at most so many keys.
func (in *incoming) release(keys int) {
	if len(in.reads.Keys)+len(in.states) == 0 { // most steps merge nothing
		return
	}
	in.dropStates()
	emptyUpTo(&in.states, keys)
	emptyUpTo(&in.reads.Keys, keys)
	emptyUpTo(&in.reads.Elements, idleRowsPerKey*keys)
}

// decodeStates fills the empty state of each of refs.
func decodeStates(states []object.KeyState, refs []object.KeyRef, sent []wire.Row) error {
	var index RefIndex
	for i := range sent {
		r := &sent[i]
		if r.Database {
			var d object.DatabaseRow
			if err := d.DecodeRow(r.Bytes); err != nil {
				return err
			}
			for j := range refs {
				if refs[j].DB == r.Ref.DB {
					states[j].Database = object.MaxOf(states[j].Database, d.Tombstone)
				}
			}
			continue
		}
		j := index.Find(refs, r.Ref)
		if j < 0 {
			return fmt.Errorf("%w: a row of a key that was not asked for", object.ErrCorrupt)
		}
		if k := &states[j]; len(r.Sub) > 0 && !object.IsPiece(r.Sub) && len(k.Elements) == cap(k.Elements) {
			k.Elements = elementcache.Grow(k.Elements, rowsOfFirstKey(sent[i:]))
		}
		if err := rows.DecodeInto(&states[j], r); err != nil {
			return err
		}
	}
	return nil
}

// rowsOfFirstKey counts the leading rows that belong to one key.
func rowsOfFirstKey(sent []wire.Row) (n int) {
	for n < len(sent) && SameRef(sent[n].Ref, sent[0].Ref) {
		n++
	}
	return n
}

// The groups of bits in wire.ReadReply.Same. Each group has a bit for each key.
const (
	groupSame = iota
	groupFew
	groupString
)

func setBit(reply *wire.ReadReply, group, i, n int) {
	size := (n + 7) / 8
	if lacks := (group+1)*size - len(reply.Same); lacks > 0 {
		reply.Same = append(reply.Same, make([]byte, lacks)...)
	}
	reply.Same[group*size+i/8] |= 1 << (i % 8)
}

func hasBit(reply *wire.ReadReply, group, i, n int) bool {
	at := group*((n+7)/8) + i/8
	return at < len(reply.Same) && reply.Same[at]>>(i%8)&1 != 0
}

// SetSame says in a reply that key i of n is as the asker has it.
func SetSame(reply *wire.ReadReply, i, n int) { setBit(reply, groupSame, i, n) }

// SetFew says that key i of n differs in no other elements than the question named and the reply has.
func SetFew(reply *wire.ReadReply, i, n int) { setBit(reply, groupFew, i, n) }

// DiffersInFew reports whether a reply says so.
func DiffersInFew(reply *wire.ReadReply, i, n int) bool { return hasBit(reply, groupFew, i, n) }

// SetSameString says that key i of n has the string that the question named, and that the reply leaves the string out.
func SetSameString(reply *wire.ReadReply, i, n int) { setBit(reply, groupString, i, n) }

// HasSameString reports whether a reply says so.
func HasSameString(reply *wire.ReadReply, i, n int) bool { return hasBit(reply, groupString, i, n) }

// IsSame reports whether a reply says that a key is as the asker has it.
func IsSame(m *wire.ReadReply, key int) bool {
	return key/8 < len(m.Same) && m.Same[key/8]>>(key%8)&1 != 0
}

// FirstKey returns the key by which an event names a Read. The Read of a flush has none.
func FirstKey(m *wire.Read) (ref object.KeyRef) {
	if len(m.Keys) > 0 {
		ref = m.Keys[0].Ref
	}
	return ref
}

// ReadSetOf returns what a Read asks for.
func ReadSetOf(m *wire.Read) object.ReadSet {
	reads := object.ReadSet{Keys: make([]object.KeyRef, len(m.Keys))}
	for i := range m.Keys {
		k := &m.Keys[i]
		reads.Keys[i] = k.Ref
		if k.Whole {
			reads.Elements = append(reads.Elements, object.ElementRef{Key: i})
		}
		if k.Count {
			reads.Elements = append(reads.Elements, object.ElementRef{Key: i, Count: true})
		}
		// The runs come first, because they usually load the named elements too.
		reads.Elements = appendRuns(slices.Grow(reads.Elements, len(k.Runs)+len(k.Elements)), k, i)
		for _, sub := range k.Elements {
			if k.Rest != 0 {
				break // they are of use only where the digests differ
			}
			reads.Elements = append(reads.Elements, object.ElementRef{Key: i, Sub: sub})
		}
	}
	return reads
}

// appendRuns appends the runs of a key that a Read asks for.
func appendRuns(refs []object.ElementRef, k *wire.KeyRead, key int) []object.ElementRef {
	for i := range k.Runs {
		refs = append(refs, object.ElementRef{Key: key, Run: &object.Run{From: k.Runs[i].From, To: k.Runs[i].To, Low: k.Runs[i].Low, High: k.Runs[i].High, Compared: true}})
	}
	return refs
}

// ScopeOf returns what the digest of a key of a Read speaks of, as loadElements sets it.
func ScopeOf(k *wire.KeyRead) object.Scope {
	switch {
	case k.Count:
		return object.ScopeCount
	case k.Whole || len(k.Elements)+len(k.Runs) > 0:
		return object.ScopeElements
	}
	return object.ScopeType
}

// OfAllElements reports whether a Read compares all elements of a key.
func OfAllElements(k wire.KeyRead) bool { return k.Count || k.Whole }

// HoldsSome reports whether there is any row in the view.
func HoldsSome(v *object.View) bool {
	for i := range v.Keys {
		if !v.Keys[i].Row.IsZero() || len(v.Keys[i].Elements) > 0 {
			return true
		}
	}
	return false
}
