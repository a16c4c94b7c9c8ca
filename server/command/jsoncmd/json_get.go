package jsoncmd

import (
	"slices"

	"github.com/rondokv/rondo/datatype/jsonpath"
	"github.com/rondokv/rondo/datatype/jsonrows"
	"github.com/rondokv/rondo/datatype/jsonvalue"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
)

const errJSONFormat resp.Error = "ERR the FORMAT option is not supported; JSON values are sent as text"

// jsonGet is JSON.GET: https://redis.io/commands/json.get
type jsonGet struct {
	command.OneKey
	document jsonDocument
	query    jsonQuery
}

// Traits has Searches, because a subtree is read once it is known to exist.
func (*jsonGet) Traits() command.Traits { return command.Traits{Searches: true} }

func parseJSONGet(args [][]byte, db uint8) (command.Op, resp.Value) {
	o := &jsonGet{OneKey: command.OnKey(args[1], db)}
	if bad := o.query.parse(args[2:]); bad != "" {
		return nil, bad.Value()
	}
	for _, path := range o.query.paths {
		o.document.selectPath(path, o.query.mode())
	}
	return o, resp.Value{}
}

// Reads implements Op.
func (o *jsonGet) Reads() object.ReadSet {
	return object.ReadSet{Keys: o.Keys[:], Elements: o.document.reads(0)}
}

// Eval implements Op.
func (o *jsonGet) Eval(_ *object.Input, v *object.View, m *object.Mutation) resp.Value {
	r := jsonRun{m: m}
	return r.result(o.query.answer(&r, &o.document, &v.Keys[0]))
}

// jsonMGet is JSON.MGET: https://redis.io/commands/json.mget
type jsonMGet struct {
	jsonKeys
	query jsonQuery
}

// Traits has Searches, because a subtree is read once it is known to exist.
func (*jsonMGet) Traits() command.Traits { return command.Traits{Searches: true} }

func parseJSONMGet(args [][]byte, db uint8) (command.Op, resp.Value) {
	path, bad := parseJSONPath(args[len(args)-1])
	if bad != "" {
		return nil, bad.Value()
	}
	o := &jsonMGet{query: jsonQuery{paths: []jsonpath.Path{path}}}
	o.fill(args[1:len(args)-1], 1, db)
	for i := range o.documents {
		o.documents[i].selectPath(path, o.query.mode())
	}
	return o, resp.Value{}
}

// Eval implements Op. A key of another type gets nil, and so does a legacy path without a match.
func (o *jsonMGet) Eval(_ *object.Input, v *object.View, m *object.Mutation) resp.Value {
	r, replies := jsonRun{m: m}, make([]resp.Value, o.Named())
	for i := range replies {
		replies[i] = resp.Nil()
		if k := &v.Keys[o.At(i)]; k.Type() == object.TypeJSON {
			if reply := o.query.answer(&r, &o.documents[o.At(i)], k); !reply.IsError() {
				replies[i] = reply
			}
		}
		if r.err != "" && !m.WantsMore() {
			break
		}
	}
	return r.result(resp.Array(replies...))
}

// jsonQuery is the paths and the format of JSON.GET.
type jsonQuery struct {
	paths  []jsonpath.Path // at least one
	format jsonvalue.Format
}

func (q *jsonQuery) parse(args [][]byte) resp.Error {
	for ; len(args) > 0; args = args[1:] {
		switch option := q.option(args[0]); {
		case option != nil && len(args) == 1:
			return resp.WrongArity("json.get")
		case option != nil:
			*option, args = string(args[1]), args[1:]
		case command.IsWord(args[0], "noescape"): // has no effect, but redis-py can send it
		case command.IsWord(args[0], "format") && len(args) > 1:
			return errJSONFormat
		default:
			path, bad := parseJSONPath(args[0])
			if bad != "" {
				return bad
			}
			q.paths = append(q.paths, path)
		}
	}
	if q.paths == nil {
		q.paths = []jsonpath.Path{{Legacy: true}}
	}
	return ""
}

func (q *jsonQuery) option(arg []byte) *string {
	switch {
	case command.IsWord(arg, "indent"):
		return &q.format.Indent
	case command.IsWord(arg, "newline"):
		return &q.format.Newline
	case command.IsWord(arg, "space"):
		return &q.format.Space
	}
	return nil
}

// mode returns what the query needs of each match.
func (q *jsonQuery) mode() jsonrows.Mode {
	if len(q.paths) == 1 && q.format == (jsonvalue.Format{}) {
		return jsonrows.Text
	}
	return jsonrows.Deep
}

// answer returns the reply for one key. A legacy path without a match gives an error reply, but does not fail the run.
func (q *jsonQuery) answer(r *jsonRun, d *jsonDocument, k *object.KeyState) resp.Value {
	legacy := !slices.ContainsFunc(q.paths, func(p jsonpath.Path) bool { return !p.Legacy })
	if q.mode() == jsonrows.Text && q.paths[0].IsRoot() && k.Type() == object.TypeJSON && jsonrows.HasAllRows(k) {
		return wholeJSON(r, k, legacy)
	}
	r.load(d, k)
	if r.root == nil {
		return resp.Nil()
	}
	byPath := jsonvalue.Value{Kind: jsonvalue.Object}
	index := jsonvalue.IndexOf(&byPath)
	for _, path := range q.paths {
		matches := r.matches(path)
		found := jsonvalue.Value{Kind: jsonvalue.Array, Items: make([]jsonvalue.Value, len(matches))}
		for i, m := range matches {
			found.Items[i] = *m.Value
		}
		if legacy {
			if len(matches) == 0 {
				return noJSONMatch(path, jsonAny, nil).Value()
			}
			found = found.Items[0]
		}
		if len(q.paths) == 1 {
			return r.text(&found, q.format)
		}
		*index.Ensure(path.Text) = found
	}
	return r.text(&byPath, q.format)
}

// wholeJSON returns a compact document without parsing it.
func wholeJSON(r *jsonRun, k *object.KeyState, legacy bool) resp.Value {
	before, after := "[", "]"
	if legacy {
		before, after = "", ""
	}
	text, bad := appendJSON([]byte(before), k, r.m)
	r.fail(bad)
	r.output(len(text))
	return resp.Bulk(append(text, after...))
}
