package command

import (
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/internal/datatype/jsonpath"
	"github.com/rondokv/rondo/internal/datatype/jsonrows"
	"github.com/rondokv/rondo/resp"
)

// jsonOp is a command on one path of one document.
type jsonOp struct {
	oneKey
	tally
	document jsonDocument
	path     jsonpath.Path
	eval     evalJSON
}

// evalJSON returns the reply, which counts only if the run has not failed. It sets r.changed after it has edited r.root.
type evalJSON func(r *jsonRun, path jsonpath.Path) resp.Value

// newJSONOp returns the operation for a key and an optional path. mode says what eval needs of each match.
func newJSONOp(keyAndPath [][]byte, db uint8, mode jsonrows.Mode, eval evalJSON) (Op, resp.Value) {
	path, bad := optionalJSONPath(keyAndPath[1:])
	if bad != "" {
		return nil, bad.Value()
	}
	o := &jsonOp{oneKey: onKey(keyAndPath[0], db), path: path, eval: eval}
	o.document.selectPath(path, mode)
	return o, resp.Value{}
}

// newJSONItemsOp is newJSONOp for a command that needs the items between two indexes of each matched array.
func newJSONItemsOp(keyAndPath [][]byte, db uint8, first, last int, eval evalJSON) (Op, resp.Value) {
	op, refusal := newJSONOp(keyAndPath, db, jsonrows.Shallow, eval)
	if o, ok := op.(*jsonOp); ok && onlyNames(o.path) {
		o.document.selection.SelectItems(o.path.Prefix(), first, last)
	}
	return op, refusal
}

// onJSONPath parses a command whose arguments are a key and an optional path.
func onJSONPath(mode jsonrows.Mode, eval evalJSON) Parser {
	return func(args [][]byte, db uint8) (Op, resp.Value) { return newJSONOp(args[1:], db, mode, eval) }
}

// Reads implements Op.
func (o *jsonOp) Reads() object.ReadSet {
	return object.ReadSet{Keys: o.keys[:], Elements: o.document.reads(0)}
}

// Eval implements Op.
func (o *jsonOp) Eval(in *object.Input, v *object.View, m *object.Mutation) resp.Value {
	k, r := &v.Keys[0], jsonRun{in: in, m: m}
	o.lookUp(k)
	r.load(&o.document, k)
	if r.err != "" {
		return r.err.Value()
	}
	reply := o.eval(&r, o.path)
	if r.err == "" && r.changed {
		r.fail(o.document.store(in, m, 0, k, r.root))
	}
	return r.result(reply)
}

// jsonKeys is the read set of a command on several documents. An evaluation tries all of them before it asks for more rows, so the number
// of rounds does not grow with the number of keys.
type jsonKeys struct {
	keyList
	documents []jsonDocument // in step with keys
}

func (l *jsonKeys) fill(args [][]byte, step int, db uint8) {
	l.keyList.fill(args, step, db)
	l.documents = make([]jsonDocument, len(l.keys))
}

// Reads implements Op.
func (l *jsonKeys) Reads() object.ReadSet {
	reads := object.ReadSet{Keys: l.keys}
	for i := range l.documents {
		reads.Elements = append(reads.Elements, l.documents[i].reads(i)...)
	}
	return reads
}

// selectPath selects the values that have all matches of a path.
func (d *jsonDocument) selectPath(path jsonpath.Path, mode jsonrows.Mode) {
	names, next := path.Prefix(), path.NextNames()
	switch indexes := path.NextItems(); {
	case len(names) == path.Len():
		d.Select(names, mode)
	case indexes != nil:
		d.selection.SelectItems(names, indexes...)
	case next == nil:
		d.Select(names, jsonrows.Deep)
	default:
		for _, name := range next {
			d.Select(append(names, name), jsonrows.Search)
		}
	}
}

// onlyNames reports whether each step of a path is a member name.
func onlyNames(path jsonpath.Path) bool { return len(path.Prefix()) == path.Len() }

func parseJSONPath(arg []byte) (jsonpath.Path, resp.Error) {
	path, err := jsonpath.Parse(string(arg))
	return path, documentError(err)
}

// optionalJSONPath reads the last argument of a command. The default is the root, as a legacy path.
func optionalJSONPath(args [][]byte) (jsonpath.Path, resp.Error) {
	switch len(args) {
	case 0:
		return jsonpath.Path{Text: ".", Legacy: true}, ""
	case 1:
		return parseJSONPath(args[0])
	}
	return jsonpath.Path{}, resp.ErrSyntax
}
