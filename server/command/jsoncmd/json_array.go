package jsoncmd

import (
	"cmp"
	"slices"

	"github.com/rondokv/rondo/datatype/jsonpath"
	"github.com/rondokv/rondo/datatype/jsonrows"
	"github.com/rondokv/rondo/datatype/jsonvalue"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
)

const errJSONIndex resp.Error = "ERR index out of bounds"

// parseJSONIndexes reads optional integers. An index keeps its value if its argument is omitted.
func parseJSONIndexes(args [][]byte, indexes ...*int) resp.Error {
	if len(args) > len(indexes) {
		return resp.ErrSyntax
	}
	for i, arg := range args {
		n, ok := resp.ParseInt(arg)
		if !ok {
			return resp.ErrNotInteger
		}
		*indexes[i] = int(n)
	}
	return ""
}

// nearestItem returns the position of the item that is nearest to an index, or 0 for an empty array.
func nearestItem(index int, array *jsonvalue.Value) int {
	return max(0, min(jsonpath.Clamp(index, array.Size()), array.Size()-1))
}

// parseJSONArrAppend: https://redis.io/commands/json.arrappend
func parseJSONArrAppend(args [][]byte, db uint8) (command.Op, resp.Value) {
	return newJSONOp(args[1:3], db, jsonrows.Shallow, jsonInsert{texts: args[3:], fromEnd: true}.eval)
}

// parseJSONArrInsert: https://redis.io/commands/json.arrinsert
func parseJSONArrInsert(args [][]byte, db uint8) (command.Op, resp.Value) {
	var index int
	if bad := parseJSONIndexes(args[3:4], &index); bad != "" {
		return nil, bad.Value()
	}
	return newJSONOp(args[1:3], db, jsonrows.Deep, jsonInsert{texts: args[4:], offset: index, fromEnd: index < 0}.eval)
}

type jsonInsert struct {
	texts   [][]byte
	offset  int
	fromEnd bool
}

func (c jsonInsert) eval(r *jsonRun, path jsonpath.Path) resp.Value {
	values, items := make([]jsonArgument, len(c.texts)), make([]jsonvalue.Value, len(c.texts))
	for i, text := range c.texts {
		values[i] = r.parse(text)
	}
	return r.edit(path, jsonArray, func(m jsonpath.Match) resp.Value {
		at := c.offset
		if c.fromEnd {
			at += m.Value.Size()
		}
		if at < 0 || at > m.Value.Size() {
			return r.fail(errJSONIndex)
		}
		for i := range items {
			items[i] = r.instance(&values[i], m.Depth+1)
		}
		m.Value.Items = slices.Insert(m.Value.Items, at-int(m.Value.Before), items...)
		return jsonLength(m.Value)
	})
}

// parseJSONArrPop: https://redis.io/commands/json.arrpop
func parseJSONArrPop(args [][]byte, db uint8) (command.Op, resp.Value) {
	index, afterPath := -1, min(3, len(args))
	if bad := parseJSONIndexes(args[afterPath:], &index); bad != "" {
		return nil, bad.Value()
	}
	return newJSONItemsOp(args[1:afterPath], db, index, index, func(r *jsonRun, path jsonpath.Path) resp.Value {
		return r.edit(path, jsonArray, func(m jsonpath.Match) resp.Value {
			if m.Value.Size() == 0 {
				return resp.Nil()
			}
			at := nearestItem(index, m.Value) - int(m.Value.Before)
			popped := r.text(m.Value.Child(at), jsonvalue.Format{})
			m.Value.Items = slices.Delete(m.Value.Items, at, at+1)
			return popped
		})
	})
}

// parseJSONArrTrim: https://redis.io/commands/json.arrtrim. The range includes stop.
func parseJSONArrTrim(args [][]byte, db uint8) (command.Op, resp.Value) {
	var start, stop int
	if bad := parseJSONIndexes(args[3:], &start, &stop); bad != "" {
		return nil, bad.Value()
	}
	first, last := 0, -1 // the removed items lie between them
	switch {
	case stop == -1:
		last = start
	case start == 0:
		first = stop
	}
	return newJSONItemsOp(args[1:3], db, first, last, func(r *jsonRun, path jsonpath.Path) resp.Value {
		return r.edit(path, jsonArray, func(m jsonpath.Match) resp.Value {
			n := m.Value.Size()
			from, to := jsonpath.Clamp(start, n), min(jsonpath.Clamp(stop, n)+1, n)
			loaded := func(i int) int { return max(0, min(i-int(m.Value.Before), m.Value.Len())) }
			m.Value.Items = m.Value.Items[loaded(from):loaded(max(from, to))]
			return jsonLength(m.Value)
		})
	})
}

// parseJSONArrIndex: https://redis.io/commands/json.arrindex. The range excludes stop, and a stop of 0 means the end.
func parseJSONArrIndex(args [][]byte, db uint8) (command.Op, resp.Value) {
	var start, stop int
	if bad := parseJSONIndexes(args[4:], &start, &stop); bad != "" {
		return nil, bad.Value()
	}
	text := args[3]
	return newJSONItemsOp(args[1:3], db, start, cmp.Or(stop, -1), func(r *jsonRun, path jsonpath.Path) resp.Value {
		wanted := r.parse(text)
		return r.read(path, jsonArray, func(v *jsonvalue.Value) resp.Value {
			if err := r.paths.Visit(v); err != nil {
				return r.fail(documentError(err))
			}
			for i, end := nearestItem(start, v), jsonpath.Clamp(cmp.Or(stop, v.Size()), v.Size()); i < end; i++ {
				if v.Items[i-int(v.Before)].Equal(&wanted.Value) {
					return resp.Int(int64(i))
				}
			}
			return resp.Int(-1)
		})
	})
}
