package object

import "encoding/binary"

// Own is the local field Own of a key row, or of an element that counts.
type Own struct {
	Sub  []byte // nil for the key row
	Name Stamp
}

// Owns returns the totals and actors that this node continues in the changed rows of a key. A transaction's rows reach its own node by a
// merge, which resets them. Without Continue each transaction would then add a total or an actor to the row.
func Owns(k *KeyState) (owns []Own) {
	if k.dirty && !k.Row.Own.IsZero() {
		owns = append(owns, Own{Name: k.Row.Own})
	}
	for i := range k.Elements {
		if e := &k.Elements[i]; e.Dirty() && e.Row.Key != nil && !e.Row.Key.Own.IsZero() {
			owns = append(owns, Own{Sub: append([]byte(nil), e.Sub...), Name: e.Row.Key.Own})
		}
	}
	return owns
}

// Continue sets the result of Owns again, after the changed rows were merged into k. It marks the rows dirty, because the merge has
// changed nothing if a read brought them first. REQUIRES: this node has not written the key since.
func Continue(k *KeyState, owns []Own) {
	for _, own := range owns {
		if own.Sub == nil {
			if k.Row.has(own.Name) {
				k.Row.Own, k.dirty = own.Name, true
			}
		} else if i, ok := k.FindElement(own.Sub); ok && k.Elements[i].Row.Key != nil && k.Elements[i].Row.Key.has(own.Name) {
			e := &k.Elements[i]
			k.changed(e, &e.Row)
			row := *e.Row.Key // it may be shared
			row.Own = own.Name
			e.Row.Key = &row
		}
	}
}

// Disown stops this node from continuing the totals and actors that it has named up to a time.
func Disown(k *KeyState, upTo HLC) {
	if k.Row.Own.HLC <= upTo {
		k.Row.Own = Stamp{}
	}
	for i := range k.Elements {
		if e := &k.Elements[i].Row; e.Key != nil && !e.Key.Own.IsZero() && e.Key.Own.HLC <= upTo {
			row := *e.Key // it may be shared
			row.Own = Stamp{}
			e.Key = &row
		}
	}
}

// WithoutOwn returns a stored row of a key or an element as another node may store it: without Own, in packed elements too. The other local
// fields describe the stored elements, so they stay valid if all rows of the key are from one snapshot.
func WithoutOwn(row []byte) ([]byte, error) {
	if len(row) < rowHeaderLen || rowKind(row[1]) != rowKindKey || binary.BigEndian.Uint16(row[2:])&(flagOwn|flagSummaries) == 0 {
		return row, nil
	}
	var r KeyRow
	if err := r.DecodeRow(row); err != nil {
		return nil, err
	}
	r.Own = Stamp{}
	if len(r.Packed) > 0 {
		pack, by := make(Pack, 0, len(r.Packed)), writer{}
		for sub, e := range r.Packed.All() {
			if e.Key != nil {
				e.Key.Own = Stamp{}
			}
			pack = pack.append(sub, e, &by)
		}
		r.Packed = pack
	}
	return r.AppendRow(make([]byte, 0, len(row))), nil
}

// has reports whether the row has a total or an actor of this name.
func (r *KeyRow) has(name Stamp) bool {
	_, ok := findTotal(r.Totals, name)
	if !ok && r.Siblings != nil {
		_, ok = findActor(r.Siblings.Context, name)
	}
	return ok
}
