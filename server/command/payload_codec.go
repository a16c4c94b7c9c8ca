package command

import (
	"slices"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/resp/rdb"
)

// PayloadFraming is about how many bytes a payload has beside its value, and at most an element without an expiry.
const PayloadFraming = 20

// PayloadCodec converts between the rows of a type of collection and the value in a payload of DUMP.
type PayloadCodec struct {
	As rdb.Type
	// Export fills v with the collection that a key shows, and returns about how many bytes that takes. All elements are in the view.
	Export func(in *object.Input, k *object.KeyState, v *rdb.Value) (size int)
	// Write is WriteCollection.
	Write func(w *rdb.FileWriter, k rdb.Key, parts []Section) error
	// Restore writes v to key 0, which was cleared.
	Restore func(in *object.Input, m *object.Mutation, v *rdb.Value)
	// Rows returns how many rows restore writes.
	Rows func(v *rdb.Value) int
	// Repeated returns how many bytes these rows repeat that the payload has only once; nil: none.
	Repeated func(v *rdb.Value) int

	// Join takes the place of export for a type whose value is one string. split then sets v.Elements to the rows, before restore.
	Join  func(k *object.KeyState) ([]byte, error)
	Split func(in *object.Input, m *object.Mutation, v *rdb.Value) resp.Error
	// AtOnce is ExportsAtOnce.
	AtOnce bool
}

// ElementCodec returns the codec of a type that has one row for each element of the payload. restore gets the index of its element.
func ElementCodec(
	as rdb.Type,
	export func(name, value []byte, expireAt int64) rdb.Element,
	restore func(in *object.Input, m *object.Mutation, i int, e *rdb.Element),
) PayloadCodec {
	c := PayloadCodec{As: as, Rows: func(v *rdb.Value) int { return len(v.Elements) }}
	c.Export = func(_ *object.Input, k *object.KeyState, v *rdb.Value) (size int) {
		kind := k.Type().Kind()
		v.Elements = make([]rdb.Element, 0, k.Count(kind))
		for i := range k.Elements {
			stored := &k.Elements[i]
			if value, at, shows := k.Shown(stored); shows && stored.Sub[0] == kind {
				e := export(stored.Sub[1:], value, at)
				v.Elements, size = append(v.Elements, e), size+PayloadFraming+len(e.Name)+len(e.Value)
			}
		}
		return size
	}
	c.Write = func(w *rdb.FileWriter, k rdb.Key, parts []Section) error {
		return w.Collection(k, as, func(yield func(rdb.Element) bool) {
			for _, row := range parts[0].Rows {
				if !yield(export(row.Sub[1:], row.Value, row.ExpireAt)) {
					return
				}
			}
		})
	}
	c.Restore = func(in *object.Input, m *object.Mutation, v *rdb.Value) {
		m.Changes = slices.Grow(m.Changes, len(v.Elements)+1)
		for i := range v.Elements {
			restore(in, m, i, &v.Elements[i])
		}
	}
	return c
}

// moduleRow is the row of a type whose payload is one string.
type moduleRow interface{ ~plainRow }

type plainRow = struct{ Sub, Value []byte }

// ModuleCodec returns the codec of a type that Redis keeps in a module. join appends the string for all rows, which are in the order of
// their subs. split is its inverse, and checks the string.
func ModuleCodec[R moduleRow](
	as rdb.Type,
	join func(dst []byte, rows []R) ([]byte, error),
	split func(text []byte, in *object.Input, m *object.Mutation) ([]R, error),
) PayloadCodec {
	c := PayloadCodec{As: as, Rows: func(v *rdb.Value) int { return len(v.Elements) }}
	c.Join = func(k *object.KeyState) ([]byte, error) {
		t, rows := k.Type(), make([]R, 0, len(k.Elements))
		for i := range k.Elements {
			stored := &k.Elements[i]
			if value, _, shows := k.Shown(stored); shows && object.TypeOfKind(stored.Sub[0]) == t {
				rows = append(rows, R{stored.Sub, value})
			}
		}
		return join(nil, rows)
	}
	c.Write = func(w *rdb.FileWriter, k rdb.Key, parts []Section) error {
		var rows []R
		for _, part := range parts {
			for _, row := range part.Rows {
				rows = append(rows, R{row.Sub, row.Value})
			}
		}
		text, err := join(nil, rows)
		if err != nil {
			return err
		}
		return w.Module(k, &rdb.Value{Type: as, String: text})
	}
	c.Split = func(in *object.Input, m *object.Mutation, v *rdb.Value) resp.Error {
		rows, err := split(v.String, in, m)
		if err != nil {
			return resp.ErrPayloadFormat + resp.Error(": "+err.Error())
		}
		v.Elements = make([]rdb.Element, len(rows))
		for i, row := range rows {
			v.Elements[i] = rdb.Element{Name: plainRow(row).Sub, Value: plainRow(row).Value}
		}
		return ""
	}
	c.Restore = func(_ *object.Input, m *object.Mutation, v *rdb.Value) {
		m.Changes = slices.Grow(m.Changes, len(v.Elements)+1)
		for _, e := range v.Elements {
			m.SetElement(0, e.Name, e.Value)
		}
	}
	return c
}
