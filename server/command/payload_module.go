package command

import (
	"slices"

	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/resp/rdb"
)

// moduleRow is the row of a type whose payload is one string.
type moduleRow interface{ ~plainRow }

type plainRow = struct{ Sub, Value []byte }

// moduleCodec returns the codec of a type that Redis keeps in a module. join appends the string for all rows, which are in the order of
// their subs. split is its inverse, and checks the string.
func moduleCodec[R moduleRow](
	as rdb.Type,
	join func(dst []byte, rows []R) ([]byte, error),
	split func(text []byte, in *object.Input, m *object.Mutation) ([]R, error),
) payloadCodec {
	c := payloadCodec{as: as, rows: func(v *rdb.Value) int { return len(v.Elements) }}
	c.join = func(k *object.KeyState) ([]byte, error) {
		t, rows := k.Type(), make([]R, 0, len(k.Elements))
		for i := range k.Elements {
			stored := &k.Elements[i]
			if value, _, shows := k.Shown(stored); shows && object.TypeOfKind(stored.Sub[0]) == t {
				rows = append(rows, R{stored.Sub, value})
			}
		}
		return join(nil, rows)
	}
	c.write = func(w *rdb.FileWriter, k rdb.Key, parts []Section) error {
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
	c.split = func(in *object.Input, m *object.Mutation, v *rdb.Value) resp.Error {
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
	c.restore = func(_ *object.Input, m *object.Mutation, v *rdb.Value) {
		m.Changes = slices.Grow(m.Changes, len(v.Elements)+1)
		for _, e := range v.Elements {
			m.SetElement(0, e.Name, e.Value)
		}
	}
	return c
}
