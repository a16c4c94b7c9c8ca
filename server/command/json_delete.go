package command

import (
	"slices"

	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/internal/jsonpath"
	"github.com/rondokv/rondo/internal/jsonrows"
	"github.com/rondokv/rondo/internal/jsonvalue"
	"github.com/rondokv/rondo/resp"
)

// jsonDel is JSON.DEL and JSON.FORGET below the root: https://redis.io/commands/json.del. It deletes a key whose root it leaves empty.
type jsonDel struct {
	oneKey
	document jsonDocument
	path     jsonpath.Path
	// counts is set for one member of the root. The number of rows then shows whether the root has other members.
	counts bool
}

func parseJSONDel(args [][]byte, db uint8) (Op, resp.Value) {
	path, bad := optionalJSONPath(args[2:])
	switch {
	case bad != "":
		return nil, bad.Value()
	case path.IsRoot():
		return newKeyOp(object.TypeJSON, args[1], db, deleteJSONRoot), resp.Value{}
	}
	o := &jsonDel{oneKey: onKey(args[1], db), path: path, counts: path.Len() == 1 && len(path.Prefix()) == 1}
	o.document.selectPath(path, jsonrows.Deep)
	return o, resp.Value{}
}

func deleteJSONRoot(_ *object.Input, k *object.KeyState, m *object.Mutation) resp.Value {
	if !k.Exists() {
		return resp.Int(0)
	}
	m.Delete(0)
	return resp.Int(1)
}

// Reads implements Op.
func (o *jsonDel) Reads() object.ReadSet {
	elements := o.document.reads(0)
	if o.counts {
		elements = append(slices.Clip(elements), object.ElementRef{Count: true})
	}
	return object.ReadSet{Keys: o.keys[:], Elements: elements}
}

// Eval implements Op.
func (o *jsonDel) Eval(in *object.Input, v *object.View, m *object.Mutation) resp.Value {
	k, r := &v.Keys[0], jsonRun{m: m}
	r.load(&o.document, k)
	deleted := 0
	if r.root != nil {
		deleted = jsonTargetsOf(r.matches(o.path)).deleteFrom(r.root)
	}
	switch {
	case deleted == 0:
	case r.root.Len() == 0 && o.document.selection.LoadedAll(k):
		dropOthers(m, 0, k)
		o.document.selection.DeleteLoaded(m, 0)
	default:
		r.fail(o.document.store(in, m, 0, k, r.root))
	}
	return r.result(resp.Int(int64(deleted)))
}

// notifyJSONDel sends json.del also if the whole key is deleted.
func notifyJSONDel(o *noting, ts []touch) {
	o.add(o.class, "json.del", &ts[0])
	if !ts[0].after {
		o.add(EventGeneric, "del", &ts[0])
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
