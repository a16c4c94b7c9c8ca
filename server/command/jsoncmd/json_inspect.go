package jsoncmd

import (
	"strings"

	"github.com/rondokv/rondo/datatype/jsonpath"
	"github.com/rondokv/rondo/datatype/jsonrows"
	"github.com/rondokv/rondo/datatype/jsonvalue"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
)

// With a legacy path, Redis's commands differ in whether a missing key or a missing value is nil or an error. These functions do the same.

// lacksLegacy reports whether a path is a legacy path without a match.
func (r *jsonRun) lacksLegacy(path jsonpath.Path) bool {
	return path.Legacy && (r.root == nil || len(r.matches(path)) == 0)
}

// evalJSONType: https://redis.io/commands/json.type. RESP3 has one more array around the reply.
func evalJSONType(r *jsonRun, path jsonpath.Path) resp.Value {
	reply := resp.Nil()
	if r.root != nil && !r.lacksLegacy(path) {
		reply = r.read(path, jsonAny, func(v *jsonvalue.Value) resp.Value { return resp.BulkString(v.Kind.String()) })
	}
	return resp.Versioned(reply, resp.Array(reply))
}

// jsonLength is the number of bytes of a string, items of an array, or members of an object.
func jsonLength(v *jsonvalue.Value) resp.Value { return resp.Int(int64(len(v.Text) + v.Size())) }

// evalJSONStrLen: https://redis.io/commands/json.strlen
func evalJSONStrLen(r *jsonRun, path jsonpath.Path) resp.Value {
	if r.root == nil && path.Legacy {
		return resp.Nil()
	}
	return r.read(path, jsonString, jsonLength)
}

// evalJSONArrLen: https://redis.io/commands/json.arrlen
func evalJSONArrLen(r *jsonRun, path jsonpath.Path) resp.Value {
	if r.root == nil && path.Legacy {
		return resp.Nil()
	}
	return r.read(path, jsonArray, jsonLength)
}

// evalJSONObjLen: https://redis.io/commands/json.objlen
func evalJSONObjLen(r *jsonRun, path jsonpath.Path) resp.Value {
	if r.lacksLegacy(path) {
		return resp.Nil()
	}
	return r.read(path, jsonObject, jsonLength)
}

// jsonReplyBytes is about the memory of one element of a reply, without its text.
const jsonReplyBytes = 64

// evalJSONObjKeys: https://redis.io/commands/json.objkeys
func evalJSONObjKeys(r *jsonRun, path jsonpath.Path) resp.Value {
	if r.lacksLegacy(path) {
		return resp.Nil()
	}
	return r.read(path, jsonObject, func(v *jsonvalue.Value) resp.Value {
		names := make([]resp.Value, v.Len())
		for i := range names {
			names[i] = r.name(&v.Members[i])
		}
		return resp.Array(names...)
	})
}

func (r *jsonRun) name(m *jsonvalue.Member) resp.Value {
	r.output(jsonReplyBytes + len(m.Name))
	return resp.BulkString(m.Name)
}

// evalJSONResp: https://redis.io/commands/json.resp
func evalJSONResp(r *jsonRun, path jsonpath.Path) resp.Value {
	if r.root == nil {
		return resp.Nil()
	}
	return r.read(path, jsonAny, r.asRESP)
}

func (r *jsonRun) asRESP(v *jsonvalue.Value) resp.Value {
	switch {
	case !r.output(jsonReplyBytes + len(v.Text)), v.Kind == jsonvalue.Null:
		return resp.Nil()
	case v.Kind == jsonvalue.Boolean:
		return resp.Simple(v.String())
	case v.Kind == jsonvalue.String:
		return resp.BulkString(v.Text)
	case v.IsNumber():
		return jsonNumberReply(v)
	}
	elems := []resp.Value{resp.Simple("[")}
	if v.Kind == jsonvalue.Object {
		elems[0] = resp.Simple("{")
	}
	for i := 0; i < v.Len() && r.err == ""; i++ {
		if v.Kind == jsonvalue.Object {
			elems = append(elems, r.name(&v.Members[i]))
		}
		elems = append(elems, r.asRESP(v.Child(i)))
	}
	return resp.Array(elems...)
}

// jsonNumberReply is an integer, or a double with the shortest digits.
func jsonNumberReply(v *jsonvalue.Value) resp.Value {
	if n, ok := v.Int(); ok {
		return resp.Int(n)
	}
	return resp.Value{Kind: resp.KindLongDouble, Str: strings.TrimSuffix(v.String(), ".0")}
}

// parseJSONMemory parses JSON.DEBUG MEMORY: https://redis.io/commands/json.debug-memory. The size is the length of the compact text.
func parseJSONMemory(args [][]byte, db uint8) (command.Op, resp.Value) {
	return newJSONOp(args[2:], db, jsonrows.Text, func(r *jsonRun, path jsonpath.Path) resp.Value {
		switch {
		case r.root == nil && path.Legacy:
			return resp.Int(0)
		case r.root == nil:
			return resp.Array()
		}
		return r.read(path, jsonAny, func(v *jsonvalue.Value) resp.Value { return resp.Int(int64(len(r.text(v, jsonvalue.Format{}).Str))) })
	})
}
