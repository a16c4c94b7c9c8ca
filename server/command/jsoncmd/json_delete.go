package jsoncmd

import (
	"github.com/rondokv/rondo/datatype/jsonpath"
	"github.com/rondokv/rondo/datatype/jsonrows"
	"github.com/rondokv/rondo/datatype/jsonvalue"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
)

// parseJSONDel parses JSON.DEL and JSON.FORGET: https://redis.io/commands/json.del. They delete a key whose root they leave empty.
func parseJSONDel(args [][]byte, db uint8) (command.Op, resp.Value) {
	path, bad := optionalJSONPath(args[2:])
	switch {
	case bad != "":
		return nil, bad.Value()
	case path.IsRoot():
		return command.NewKeyOp(object.TypeJSON, args[1], db, deleteJSONRoot), resp.Value{}
	}
	o := &jsonOp{OneKey: command.OnKey(args[1], db), document: jsonDocument{deletesEmpty: true}, path: path, eval: evalJSONDel}
	o.document.selectPath(path, jsonrows.Shallow)
	if path.Len() == 1 {
		o.document.selection.ExpectEmpty()
	}
	return o, resp.Value{}
}

func deleteJSONRoot(_ *object.Input, k *object.KeyState, m *object.Mutation) resp.Value {
	if !k.Exists() {
		return resp.Int(0)
	}
	m.Delete(0)
	return resp.Int(1)
}

func evalJSONDel(r *jsonRun, path jsonpath.Path) resp.Value {
	deleted := 0
	if r.root != nil {
		deleted = jsonTargetsOf(r.matches(path)).deleteFrom(r.root)
	}
	r.changed = deleted > 0
	return resp.Int(int64(deleted))
}

// notifyJSONDel sends json.del also if the whole key is deleted.
func notifyJSONDel(o *command.Noting, ts []command.Touch) {
	o.Add(o.Class, "json.del", &ts[0])
	if !ts[0].After {
		o.Add(command.EventGeneric, "del", &ts[0])
	}
}

// evalJSONClear: https://redis.io/commands/json.clear
func evalJSONClear(r *jsonRun, path jsonpath.Path) resp.Value {
	cleared := 0
	if matches := r.matches(path); len(matches) > 0 {
		cleared = jsonTargetsOf(matches).clear(r.root)
	}
	r.changed = cleared > 0
	return resp.Int(int64(cleared))
}

// jsonTargets is the values to delete or to clear. A target inside another target does not count.
type jsonTargets map[*jsonvalue.Value]bool

func jsonTargetsOf(matches []jsonpath.Match) jsonTargets {
	targets := make(jsonTargets, len(matches))
	for _, m := range matches {
		targets[m.Value] = true
	}
	return targets
}

func (t jsonTargets) deleteFrom(v *jsonvalue.Value) (deleted int) {
	items, members := v.Items[:0], v.Members[:0]
	for i := range v.Len() {
		if t[v.Child(i)] {
			deleted++
			continue
		}
		deleted += t.deleteFrom(v.Child(i))
		if v.Kind == jsonvalue.Object {
			members = append(members, v.Members[i])
		} else {
			items = append(items, v.Items[i])
		}
	}
	v.Items, v.Members = items, members
	return deleted
}

func (t jsonTargets) clear(v *jsonvalue.Value) (cleared int) {
	switch {
	case t[v] && v.Len() > 0:
		*v = jsonvalue.Value{Kind: v.Kind}
		return 1
	case t[v] && v.IsNumber() && v.Float() != 0:
		*v = jsonvalue.NewInt(0)
		return 1
	}
	for i := range v.Len() {
		cleared += t.clear(v.Child(i))
	}
	return cleared
}
