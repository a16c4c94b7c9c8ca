package sim

import (
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/rondokv/rondo/datatype/jsonrows"
	"github.com/rondokv/rondo/datatype/jsonvalue"
	"github.com/rondokv/rondo/datatype/object"
)

// Only editors act on the key of class document. Their writes call package jsonrows directly, with layouts that the commands use only for
// large documents. Each member name is one letter, so a path is a string, and the paths above it are its prefixes.
// Each number in the document is the index of the edit that wrote it.

// editorOps is how many commands an editor draws.
const editorOps = 40

// editor is a client of the document.
type editor struct {
	visitor
	rootWeight int    // of commands on the root. I60 judges only the final document, and these commands erase the earlier conflicts.
	unused     string // members of the root that no other editor names
}

func (e *editor) start(number int) {
	e.r, e.ops = e.w.plan.rng("editor", number), editorOps
	e.rootWeight = oneOf(e.w.plan.rng("root edits"), 0, 2)
	e.unused = [...]string{"fghij", "klmno", "pqrst"}[number]
	e.pause(e.next)
}

func (e *editor) next() {
	if e.w.phase != chaos || e.ops == 0 {
		return
	}
	if e.w.plan.profile == ProfileChaos && !e.w.storm && e.ops <= editorOps/2 { // keeps commands for the time of splits
		e.w.after(50*millisecond, nil, e.next)
		return
	}
	e.ops--
	if e.w.maySplit() && e.unused != "" && e.r.chance(0.15) {
		e.deleteBesideSave(e.unused[:1])
		e.unused = e.unused[1:]
	}
	if e.w.maySplit() && e.r.chance(0.08) {
		parent := e.drawPath(1)
		e.split(func(a, b *node) {
			e.sendAtOne(a, e.drawCommand(parent))
			e.sendAtOne(b, e.drawCommand(parent+e.drawPath(1)))
		})
	}
	e.sendAnywhere(e.drawCommand(e.drawPath(e.r.pick([]int{e.rootWeight, 20, 50, 28}))), func(*record) { e.pause(e.next) })
}

// deleteBesideSave splits two replicas. One side saves an object, adds a member to it, and deletes that member. Before the deletion, the
// other side saves the object with the member.
func (e *editor) deleteBesideSave(parent string) {
	step := 0
	e.split(func(a, b *node) {
		switch step++; step {
		case 1:
			e.sendAtOne(b, command{key: e.key, verb: verbJSONSet, path: parent, n: 1})
		case 2:
			e.sendAtOne(b, command{key: e.key, verb: verbJSONSet, path: parent + "c"})
			e.sendAtOne(a, command{key: e.key, verb: verbJSONSet, path: parent, n: 1, field: 'c'})
		default:
			e.sendAtOne(b, command{key: e.key, verb: verbJSONDel, path: parent + "c"})
		}
	})
}

func (e *editor) drawPath(names int) (path string) {
	for range names {
		path += oneOf(e.r, "a", "b", "c", "d", "e")
	}
	return path
}

func (e *editor) drawCommand(path string) command {
	c := command{key: e.key, path: path, verb: []verb{verbJSONSet, verbJSONDel, verbGet}[e.r.pick([]int{70, 12, 18})]}
	if c.verb == verbJSONSet && (path == "" || e.r.chance(0.85/float64(len(path)))) {
		c.n = int64(e.r.between(1, 2))
	}
	return c
}

// documentOp is one command on the document.
type documentOp struct{ selection *jsonrows.Selection }

func (o *documentOp) selected(c *command) *jsonrows.Selection {
	if o.selection == nil {
		mode := jsonrows.Deep
		if c.verb == verbJSONSet {
			mode = jsonrows.Replace
		}
		o.selection = new(jsonrows.Selection)
		o.selection.Select(strings.Split(c.path, ""), mode)
	}
	return o.selection
}

// judge makes the changes of a write, or records the value in the reply of JSON.GET for I60.
func (o *documentOp) judge(e *evaluation) {
	if e.real == nil {
		o.write(e.op, e.key, e.m)
		return
	}
	if e.reply.IsNil() {
		return
	}
	switch matches, err := jsonvalue.Parse([]byte(e.reply.Str)); {
	case err != nil || matches.Len() > 1:
		e.fail("replies %.200q", e.reply.Str)
	case matches.Len() == 1:
		e.res.document = matches.Child(0)
	}
}

// write runs the only command of an operation. JSON.SET of a missing key sets the root, whatever its path.
func (o *documentOp) write(of *op, k *object.KeyState, m *object.Mutation) {
	w, c, res := of.w, &of.rec.commands[0], &of.results[0]
	e := edit{rec: of.rec, at: res.stamp.HLC, path: c.path}
	res.edit = int64(len(w.edits))
	to := jsonrows.Target{State: k, Now: e.at, Layout: jsonrows.Layout{ID: uint64(res.edit)}}
	to.Layout.PartBytes = [...]int{0, 8, 32, 2048}[of.rec.id%4] // a row for each member, buckets of numbers, buckets of objects, one row
	to.Layout.RootRows = int(of.rec.id % 3)
	to.Layout.DetachFrom = int(of.rec.id % 5)
	root, err := o.selected(c).Load(k, m)
	if c.verb == verbJSONSet {
		e.value = nested(c.n, res.edit)
		if c.field != 0 {
			e.value.Members = append(e.value.Members, jsonvalue.Member{Name: string(c.field), Value: jsonvalue.NewInt(res.edit)})
		}
	}
	switch {
	case err != nil:
	case c.verb == verbJSONSet && (root == nil || c.path == ""):
		e.path, e.value = "", nested(2, res.edit)
		err = o.selection.Store(m, to, e.value)
	case root == nil:
	case c.path == "":
		m.Delete(0)
	case e.applyTo(root):
		err = o.selection.Store(m, to, root)
	}
	if err != nil && !errors.Is(err, jsonrows.ErrIncomplete) {
		w.fail("I60 document", c.key, "%v: %v", err, of.rec)
	}
	if len(m.Changes) > 0 {
		w.edits = append(w.edits, e)
	}
}

// nested returns a number within so many levels of objects.
func nested(levels, number int64) *jsonvalue.Value {
	if levels == 0 {
		return new(jsonvalue.NewInt(number))
	}
	members := []jsonvalue.Member{{Name: "b", Value: *nested(levels-1, number)}, {Name: "a", Value: *nested(levels-1, number)}}
	return &jsonvalue.Value{Kind: jsonvalue.Object, Members: members}
}

// parentOf returns the object that has or would have the member at a path; nil if there is none.
func parentOf(v *jsonvalue.Value, path string) *jsonvalue.Value {
	if v == nil || v.Kind != jsonvalue.Object {
		return nil
	}
	if len(path) == 1 {
		return v
	}
	if i := v.Find(path[:1]); i >= 0 {
		return parentOf(v.Child(i), path[1:])
	}
	return nil
}

// numbersOf returns the numbers in a value by their paths. v may be nil.
func numbersOf(v *jsonvalue.Value, path string) map[string]int64 {
	numbers := map[string]int64{}
	if v == nil {
		return numbers
	}
	if n, ok := v.Int(); ok {
		numbers[path] = n
	}
	for i, m := range v.Members {
		maps.Copy(numbers, numbersOf(v.Child(i), path+m.Name))
	}
	return numbers
}

// edit is an evaluation that has changed the document.
type edit struct {
	rec   *record
	at    object.HLC
	path  string
	value *jsonvalue.Value // nil for a deletion
}

func (e *edit) applyTo(root *jsonvalue.Value) bool {
	parent, name := parentOf(root, e.path), e.path[len(e.path)-1:]
	switch {
	case parent == nil:
		return false
	case e.value == nil:
		parent.Members = slices.DeleteFunc(parent.Members, func(m jsonvalue.Member) bool { return m.Name == name })
	default:
		index := jsonvalue.IndexOf(parent)
		*index.Ensure(name) = *e.value
	}
	return true
}

// editLog is all edits of a run.
type editLog []edit

// answered is I60 for the final read. An acknowledged edit has removed every older number at or under its path. Each of its own numbers
// shows, unless its parent is gone, or a later edit at or above the number may have taken effect.
func (l editLog) answered(w *world, rec *record) {
	if rec.client >= 0 {
		return
	}
	key, root := rec.commands[0].key, rec.results[0].document
	shown := numbersOf(root, "")
	paths := slices.Sorted(maps.Keys(shown))
	for i, e := range l {
		if !e.rec.mustLast(w) || !e.rec.results[0].applied || e.rec.results[0].edit != int64(i) {
			continue
		}
		w.totals.Checks[checkDocument]++
		for _, path := range paths {
			if older := &l[shown[path]]; strings.HasPrefix(path, e.path) && older.at < e.at {
				w.fail("I60 document", key, "member %q of #%d has outlived %v", path, older.rec.id, e.rec)
			}
		}
		if e.path != "" && parentOf(root, e.path) == nil {
			continue
		}
		for _, path := range slices.Sorted(maps.Keys(numbersOf(e.value, e.path))) {
			if n, ok := shown[path]; (!ok || n != int64(i)) && !l.mayOverwrite(i, path) {
				w.fail("I60 document", key, "member %q is lost in %v: %v", path, root, e.rec)
			}
		}
	}
}

// mayOverwrite reports whether another edit at or above a path may have come after edit i.
func (l editLog) mayOverwrite(i int, path string) bool {
	for j, e := range l {
		if j != i && e.at >= l[i].at && e.rec.outcome != refused && strings.HasPrefix(path, e.path) {
			return true
		}
	}
	return false
}
