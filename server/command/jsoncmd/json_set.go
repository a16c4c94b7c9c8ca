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

const (
	errJSONNotRoot   resp.Error = "ERR new objects must be created at the root"
	errJSONNotStatic resp.Error = "ERR wrong static path: the path has no match, and only a path of names and indexes can add a member"
	errJSONFPHA      resp.Error = "ERR invalid FPHA type"
)

// jsonWrite puts a value at the matches of a path. Without a match it adds a member or creates the key.
type jsonWrite struct {
	text   []byte
	nx, xx bool
	merge  bool
	shared bool // another write of the command may look into the value
	fpha   *jsonvalue.Precision
}

// eval returns OK, or nil if a condition is not met or the parent is missing.
func (w jsonWrite) eval(r *jsonRun, path jsonpath.Path) resp.Value {
	value := w.value(r, path)
	var matches []jsonpath.Match
	if r.root != nil {
		matches = r.matches(path)
	}
	switch {
	case w.nx && len(matches) > 0, w.xx && len(matches) == 0:
		return resp.Nil()
	case len(matches) == 0:
		return r.create(path, &value)
	}
	r.editEach(matches, jsonAny, func(m jsonpath.Match) resp.Value {
		if v := r.instance(&value, m.Depth); w.merge {
			m.Value.Merge(&v)
		} else {
			*m.Value = v
		}
		return resp.OK()
	})
	return resp.OK()
}

// value reads the argument. A value that is stored whole need not be parsed.
func (w jsonWrite) value(r *jsonRun, path jsonpath.Path) jsonArgument {
	if !w.merge && !w.shared && w.fpha == nil && onlyNames(path) {
		if v, ok := compactJSON(w.text, r.m); ok {
			return jsonArgument{Value: v, bytes: len(v.Text)}
		}
	}
	value := r.parse(w.text)
	if w.fpha != nil {
		r.fail(documentError(w.fpha.RoundShort(&value.Value)))
	}
	return value
}

// create adds the value of a path that has no match.
func (r *jsonRun) create(path jsonpath.Path, value *jsonArgument) resp.Value {
	parentPath, name, named := path.CutName()
	switch {
	case path.IsRoot():
		r.root, r.changed = new(r.instance(value, 0)), true
		return resp.OK()
	case r.root == nil:
		return r.fail(errJSONNotRoot)
	case !path.Static():
		return r.fail(errJSONNotStatic)
	case !named:
		return r.fail(errJSONIndex)
	}
	parents := r.matches(parentPath)
	if len(parents) == 0 || parents[0].Value.Kind != jsonvalue.Object {
		return resp.Nil()
	}
	parent := parents[0].Value
	parent.Members = append(parent.Members, jsonvalue.Member{Name: name, Value: r.instance(value, path.Len())})
	r.changed = true
	return resp.OK()
}

// parseJSONSet: https://redis.io/commands/json.set
func parseJSONSet(args [][]byte, db uint8) (command.Op, resp.Value) {
	w := jsonWrite{text: args[3]}
	for options := args[4:]; len(options) > 0; options = options[1:] {
		switch option := options[0]; {
		case command.IsWord(option, "fpha") && len(options) > 1:
			options = options[1:]
			w.fpha = jsonvalue.PrecisionOf(string(options[0]))
			if w.fpha == nil {
				return nil, errJSONFPHA.Value()
			}
		case command.IsWord(option, "format"):
			return nil, errJSONFormat.Value()
		case w.nx || w.xx:
			return nil, resp.ErrSyntax.Value()
		case command.IsWord(option, "nx"):
			w.nx = true
		case command.IsWord(option, "xx"):
			w.xx = true
		default:
			return nil, resp.ErrSyntax.Value()
		}
	}
	return newJSONOp(args[1:3], db, jsonrows.Replace, w.eval)
}

// SetOverwrites reports whether a JSON.SET replaces whole rows without a condition, as HSET does. A write into an array does not.
func SetOverwrites(args [][]byte) bool {
	path, bad := parseJSONPath(args[2])
	return bad == "" && len(args) == 4 && onlyNames(path) && jsonrows.HasRow(path.Len())
}

// maxPlannedPatch is the length up to which JSON.MERGE reads only the members of its patch. For that the patch is parsed in advance,
// outside the operation's memory budget.
const maxPlannedPatch = 256 << 10

// parseJSONMerge: https://redis.io/commands/json.merge
func parseJSONMerge(args [][]byte, db uint8) (command.Op, resp.Value) {
	path, bad := parseJSONPath(args[2])
	if bad != "" {
		return nil, bad.Value()
	}
	o := &jsonOp{OneKey: command.OnKey(args[1], db), path: path, eval: jsonWrite{text: args[3], merge: true}.eval}
	names := path.Prefix()
	if len(names) < path.Len() || len(args[3]) > maxPlannedPatch {
		o.document.selectPath(path, jsonrows.Deep)
		return o, resp.Value{}
	}
	patch, err := jsonvalue.Parse(args[3])
	if err != nil {
		return nil, documentError(err).Value()
	}
	o.document.selectPatch(names, &patch)
	return o, resp.Value{}
}

// selectPatch selects the values that a merge patch at that path replaces or deletes.
func (d *jsonDocument) selectPatch(names []string, patch *jsonvalue.Value) {
	if patch.Kind != jsonvalue.Object {
		d.Select(names, jsonrows.Replace)
		return
	}
	if !jsonrows.HasRow(len(names) + 1) {
		d.Select(names, jsonrows.Deep)
		return
	}
	d.Select(names, jsonrows.Shallow)
	for i := range patch.Members {
		d.selectPatch(append(names, patch.Members[i].Name), &patch.Members[i].Value)
	}
}

// jsonMSet is JSON.MSET: https://redis.io/commands/json.mset. Each write sees the writes before it, and all or none are stored.
// A write whose parent is missing is skipped, and makes the reply nil.
type jsonMSet struct {
	jsonKeys
	paths  []jsonpath.Path
	writes []jsonWrite
}

func parseJSONMSet(args [][]byte, db uint8) (command.Op, resp.Value) {
	if len(args)%3 != 1 {
		return nil, resp.WrongArity("json.mset").Value()
	}
	o := new(jsonMSet)
	o.fill(args[1:], 3, db)
	for i := range o.Named() {
		path, bad := parseJSONPath(args[3*i+2])
		if bad != "" {
			return nil, bad.Value()
		}
		o.paths, o.writes = append(o.paths, path), append(o.writes, jsonWrite{text: args[3*i+3], shared: len(o.Keys) < o.Named()})
		o.documents[o.At(i)].selectPath(path, jsonrows.Replace)
	}
	return o, resp.Value{}
}

// Eval implements Op.
func (o *jsonMSet) Eval(in *object.Input, v *object.View, m *object.Mutation) resp.Value {
	r, roots := jsonRun{in: in, m: m}, make([]*jsonvalue.Value, len(o.Keys))
	for key := range roots {
		r.load(&o.documents[key], &v.Keys[key])
		roots[key] = r.root
	}
	reply, changed := resp.OK(), make([]bool, len(o.Keys))
	for i, path := range o.paths {
		key := o.At(i)
		r.root = roots[key]
		skipped := o.writes[i].eval(&r, path).IsNil()
		switch {
		case r.err != "":
			return r.err.Value()
		case skipped:
			reply = resp.Nil()
		default:
			roots[key], changed[key] = r.root, true
		}
	}
	for key, root := range roots {
		if changed[key] {
			r.fail(o.documents[key].store(in, m, key, &v.Keys[key], root))
		}
	}
	if r.err != "" {
		m.Changes = slices.Delete(m.Changes, 0, len(m.Changes))
	}
	return r.result(reply)
}

// notifyJSONWrite is for a command that can replace the root. That writes the key's expiry again, which must not cause an expire event.
func notifyJSONWrite(name string) command.Notifier {
	return func(o *command.Noting, ts []command.Touch) {
		for i := range ts {
			ts[i].Expires = false
		}
		o.Changed(name, ts)
	}
}
