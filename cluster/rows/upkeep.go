package rows

import (
	"errors"
	"slices"

	"github.com/rondokv/rondo/datatype/object"
)

// upkeep is the work that a data type asks of the node after an operation. Implementations have no state.
type upkeep interface {
	// news looks at a changed key before it is stored. The view has only the elements that the operation has read or written.
	news(k *object.KeyState) (quiet, leftovers bool)
	// hasLeftovers reads whether a stored key has rows to purge.
	hasLeftovers(key storedKey) (bool, error)
	// purge returns the next step of the purge of a key.
	purge(key object.KeyRef) Purge
	// afterMissing implements AfterMissing.
	afterMissing(k *object.KeyState) object.HLC
	// anchor implements AnchorOf for an element that has a value.
	anchor(sub, value []byte) []byte
}

// News is what the changes of a key mean to the node that stores them.
type News struct {
	// Quiet says that the changes give a waiting client nothing to do.
	Quiet bool
	// Leftovers is the key's type if the key may have live rows that no longer show, and else TypeNone. NewPurge removes these rows.
	Leftovers object.Type
}

// NewsOf returns the news of a key that is about to be stored. Of two types in the view, the type with the greater type bytes decides.
func NewsOf(k *object.KeyState) (n News) {
	if len(k.Elements) == 0 {
		return n
	}
	t := object.TypeOfKind(k.Elements[len(k.Elements)-1].Sub[0])
	if u := upkeepOf(t); u != nil {
		var leftovers bool
		if n.Quiet, leftovers = u.news(k); leftovers {
			n.Leftovers = t
		}
	}
	return n
}

// MayLeave reports whether writing an element of a kind may give its key leftover rows.
func MayLeave(kind byte) bool { return upkeepOf(object.TypeOfKind(kind)) != nil }

// AfterMissing returns the stamp of the latest element in a view that follows a missing element; 0 if there is none, or the type cannot tell.
func AfterMissing(k *object.KeyState) object.HLC {
	if len(k.Elements) == 0 {
		return 0
	}
	if u := upkeepOf(object.TypeOfKind(k.Elements[len(k.Elements)-1].Sub[0])); u != nil {
		return u.afterMissing(k)
	}
	return 0
}

// AnchorOf returns the sub of an encoded row's anchor; nil if it has none. An anchor is an element of the same key, with a greater sub, that
// must travel in the same message as the row. A later message is not enough, because the sender may lose its rows in between.
func AnchorOf(sub, row []byte) []byte {
	var e object.ElementRow
	if len(sub) == 0 || e.DecodeRow(row) != nil {
		return nil
	}
	return anchorOf(sub, &e)
}

func anchorOf(sub []byte, e *object.ElementRow) []byte {
	if u := upkeepOf(object.TypeOfKind(sub[0])); u != nil && !e.Tombstone {
		return u.anchor(sub, e.Value)
	}
	return nil
}

// Purge is an operation that removes some leftover rows of a key. It runs as an ordinary write at the key's primary.
type Purge interface {
	Reads() object.ReadSet
	Eval(in *object.Input, v *object.View, m *object.Mutation)
	// More reports whether the last Eval may have left such rows.
	More() bool
}

// NewPurge returns the next step of the purge of a key. REQUIRES: t is the Leftovers of a News, and not TypeNone.
func NewPurge(t object.Type, key object.KeyRef) Purge { return upkeepOf(t).purge(key) }

// StoredLeftovers is News.Leftovers for a key in the store. key is the engine key of the key row, and encoded is that row. It needs no lock,
// and ignores flushes and expiry, since a needless purge changes nothing.
func StoredLeftovers(store object.Rows, key, encoded []byte) (object.Type, error) {
	var row object.KeyRow
	err := row.DecodeRow(encoded)
	if err != nil {
		return object.TypeNone, err
	}
	for _, s := range row.Summaries {
		t := object.TypeOfKind(s.Kind)
		if u := upkeepOf(t); u != nil {
			found, err := u.hasLeftovers(storedKey{store, key, row.Tombstone})
			if !found {
				t = object.TypeNone
			}
			return t, err
		}
	}
	return object.TypeNone, nil
}

// storedKey reads the elements of a key straight from the store.
type storedKey struct {
	store object.Rows
	row   []byte // the engine key of the key row
	clear object.Stamp
}

// each calls fn with the live elements whose subs are in [from, to), until fn returns false.
func (k storedKey) each(from, to []byte, fn func(sub, value []byte) bool) error {
	var bad error
	err := k.store.Scan(slices.Concat(k.row, from), slices.Concat(k.row, to), func(key, encoded []byte) bool {
		var e object.ElementRow
		bad = e.DecodeRow(encoded)
		return bad == nil && (!e.Alive(k.clear, 0) || fn(key[len(k.row):], e.Value))
	})
	return errors.Join(err, bad)
}
