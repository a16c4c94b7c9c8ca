package rows

import "github.com/rondokv/rondo/datatype/object"

// Journal is the part of a Host that records which rows change. Put calls it after the rows are in the batch, except on a standalone node. Changes of
// local fields are not reported. key is the row's engine key, and is valid during the call.
type Journal interface {
	// KeyChanged reports a key row. cleared says that its new tombstone may cover stored elements.
	KeyChanged(key []byte, k *object.KeyState, cleared bool)
	// ElementChanged reports an element, even if it is packed.
	ElementChanged(key []byte, e *object.ElementRow)
}

// keyStamps identify the version of a key row that has neither counters nor siblings.
type keyStamps struct{ tombstone, expiry, value object.Stamp }

func stampsOf(r *object.KeyRow) keyStamps {
	return keyStamps{r.Tombstone, r.Expiry.Stamp, r.Value.Stamp}
}

// journalChanges reports the rows that Put has stored.
func journalChanges(w Write, key Key) {
	k, s := key.state, w.Scratch
	if key.host.Standalone() || !Changed(k) {
		return
	}
	s.key = key.appendRowKey(s.key[:0])
	if r := &k.Row; k.Dirty() && !r.IsZero() {
		was := &s.loaded[w.Index].stamps
		if *was != stampsOf(r) || len(r.Totals)+len(r.Seen) > 0 || r.Siblings != nil {
			key.host.KeyChanged(s.key, k, r.HasElements && r.Tombstone != was.tombstone)
		}
	}
	if len(k.Elements) > 0 {
		journalElements(w, key)
	}
}

// journalElements reports the changed elements of the view.
func journalElements(w Write, key Key) {
	k, s := key.state, w.Scratch
	if key.host.Standalone() {
		return
	}
	s.key = key.appendRowKey(s.key[:0])
	owner := len(s.key)
	for i := range k.Elements {
		if e := &k.Elements[i]; e.Dirty() && !e.Row.IsZero() {
			s.key = append(s.key[:owner], e.Sub...)
			key.host.ElementChanged(s.key, &e.Row)
		}
	}
}
