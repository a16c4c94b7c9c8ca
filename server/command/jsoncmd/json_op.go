package jsoncmd

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/rondokv/rondo/datatype/jsonpath"
	"github.com/rondokv/rondo/datatype/jsonrows"
	"github.com/rondokv/rondo/datatype/jsonvalue"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
)

// jsonOp is a command on one path of one document.
type jsonOp struct {
	command.OneKey
	command.Tally
	document jsonDocument
	path     jsonpath.Path
	eval     evalJSON
}

// Traits has Searches, because a subtree is read once it is known to exist.
func (*jsonOp) Traits() command.Traits { return command.Traits{Searches: true} }

// evalJSON returns the reply, which counts only if the run has not failed. It sets r.changed after it has edited r.root.
type evalJSON func(r *jsonRun, path jsonpath.Path) resp.Value

// newJSONOp returns the operation for a key and an optional path. mode says what eval needs of each match.
func newJSONOp(keyAndPath [][]byte, db uint8, mode jsonrows.Mode, eval evalJSON) (command.Op, resp.Value) {
	path, bad := optionalJSONPath(keyAndPath[1:])
	if bad != "" {
		return nil, bad.Value()
	}
	o := &jsonOp{OneKey: command.OnKey(keyAndPath[0], db), path: path, eval: eval}
	o.document.selectPath(path, mode)
	return o, resp.Value{}
}

// newJSONItemsOp is newJSONOp for a command that needs the items between two indexes of each matched array.
func newJSONItemsOp(keyAndPath [][]byte, db uint8, first, last int, eval evalJSON) (command.Op, resp.Value) {
	op, refusal := newJSONOp(keyAndPath, db, jsonrows.Shallow, eval)
	if o, ok := op.(*jsonOp); ok && onlyNames(o.path) {
		o.document.selection.SelectItems(o.path.Prefix(), first, last)
	}
	return op, refusal
}

// onJSONPath parses a command whose arguments are a key and an optional path.
func onJSONPath(mode jsonrows.Mode, eval evalJSON) command.Parser {
	return func(args [][]byte, db uint8) (command.Op, resp.Value) { return newJSONOp(args[1:], db, mode, eval) }
}

// Reads implements Op.
func (o *jsonOp) Reads() object.ReadSet {
	return object.ReadSet{Keys: o.Keys[:], Elements: o.document.reads(0)}
}

// Eval implements Op.
func (o *jsonOp) Eval(in *object.Input, v *object.View, m *object.Mutation) resp.Value {
	k, r := &v.Keys[0], jsonRun{in: in, m: m}
	o.LookUp(k)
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
	command.KeyList
	documents []jsonDocument // in step with keys
}

func (l *jsonKeys) fill(args [][]byte, step int, db uint8) {
	l.KeyList.Fill(args, step, db)
	l.documents = make([]jsonDocument, len(l.Keys))
}

// Reads implements Op.
func (l *jsonKeys) Reads() object.ReadSet {
	reads := object.ReadSet{Keys: l.Keys}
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

const (
	errJSONNoKey  resp.Error = "ERR could not perform this operation on a key that doesn't exist"
	errJSONOutput resp.Error = "ERR the reply and the copied values exceed the limit of 512 MiB"
)

// maxJSONOutput limits the memory that a command takes for its reply, and for copies of its arguments.
const maxJSONOutput = 512 << 20

// jsonRun is one evaluation of a JSON command. It edits a private copy of the document, and enforces the limits of the command.
// It keeps its first error; later calls return harmless results, and nothing is stored.
type jsonRun struct {
	in          *object.Input // nil for JSON.GET and JSON.MGET
	m           *object.Mutation
	root        *jsonvalue.Value // nil for a missing key
	changed     bool
	paths       jsonpath.Evaluator
	outputBytes int
	err         resp.Error
}

// fail ignores an empty error. It returns a reply for the caller's convenience.
func (r *jsonRun) fail(bad resp.Error) resp.Value {
	r.err = cmp.Or(r.err, bad)
	return r.err.Value()
}

func (r *jsonRun) result(reply resp.Value) resp.Value {
	if r.err != "" {
		return r.err.Value()
	}
	return reply
}

func (r *jsonRun) load(d *jsonDocument, k *object.KeyState) {
	var bad resp.Error
	r.root, bad = d.load(k, r.m)
	r.fail(bad)
}

// fits asks the node for memory, and reports whether the run may continue.
func (r *jsonRun) fits(bytes int) bool {
	if r.err == "" && !r.m.Fits(bytes) {
		r.fail(resp.ErrOOM)
	}
	return r.err == ""
}

// output is fits for memory that grows with the number of matches.
func (r *jsonRun) output(bytes int) bool {
	r.outputBytes += bytes
	if r.outputBytes > maxJSONOutput {
		r.fail(errJSONOutput)
	}
	return r.fits(bytes)
}

// jsonArgument is a value that a client has sent.
type jsonArgument struct {
	jsonvalue.Value
	bytes int // of memory
	used  bool
}

// parse reads an argument. That is part of the evaluation, because a value can take 40 times the memory of its text.
func (r *jsonRun) parse(text []byte) jsonArgument {
	a := jsonArgument{bytes: jsonvalue.ParsedSize(text)}
	if r.fits(a.bytes) {
		var err error
		a.Value, err = jsonvalue.Parse(text)
		r.fail(documentError(err))
	}
	return a
}

// instance returns an argument's value for one place, at that depth of the document. No two instances share items or members.
func (r *jsonRun) instance(a *jsonArgument, depth int) jsonvalue.Value {
	switch {
	case r.err != "":
	case depth+a.Depth() > jsonvalue.MaxDepth:
		r.fail(documentError(jsonvalue.ErrDepth))
	case !a.used:
		a.used = true
		return a.Value
	case r.output(a.bytes):
		return a.Clone()
	}
	return jsonvalue.Value{}
}

// text returns a string reply with the text of v. It asks for more memory, and starts again, until the text fits.
func (r *jsonRun) text(v *jsonvalue.Value, f jsonvalue.Format) resp.Value {
	for limit := 1 << 20; r.err == ""; {
		text, complete := f.Append(nil, v, limit)
		if complete || limit == maxJSONOutput {
			r.output(len(text))
			return resp.Bulk(text)
		}
		limit = min(4*limit, maxJSONOutput)
		r.fits(limit)
	}
	return r.err.Value()
}

// matches fails the run if the key is missing.
func (r *jsonRun) matches(path jsonpath.Path) []jsonpath.Match {
	if r.root == nil || r.err != "" {
		r.fail(errJSONNoKey)
		return nil
	}
	const matchBytes = 128 // with its place in the reply
	matches, err := r.paths.Select(path, r.root)
	r.fail(documentError(err))
	if !r.output(len(matches) * matchBytes) {
		return nil
	}
	return matches
}

// jsonKind is the kind of value that a command applies to, as errors name it.
type jsonKind string

const (
	jsonAny     jsonKind = ""
	jsonBoolean jsonKind = "boolean"
	jsonNumber  jsonKind = "number"
	jsonString  jsonKind = "string"
	jsonArray   jsonKind = "array"
	jsonObject  jsonKind = "object"
)

func (k jsonKind) has(v *jsonvalue.Value) bool {
	return k == jsonAny || string(k) == v.Kind.String() || k == jsonNumber && v.IsNumber()
}

// noJSONMatch is the error of a legacy path that has no match of the wanted kind.
func noJSONMatch(path jsonpath.Path, want jsonKind, matches []jsonpath.Match) resp.Error {
	if len(matches) == 0 {
		return resp.Error(fmt.Sprintf("ERR Path '%.128s' does not exist", path.Text))
	}
	return resp.Error(fmt.Sprintf("WRONGTYPE wrong type of path value - expected %s but found %s", want, matches[0].Value.Kind))
}

// read returns an array with a reply for each match, which is nil for a value of another kind. A legacy path gets the reply for its
// first match.
func (r *jsonRun) read(path jsonpath.Path, kind jsonKind, reply func(*jsonvalue.Value) resp.Value) resp.Value {
	matches := r.matches(path)
	if path.Legacy {
		if len(matches) == 0 || !kind.has(matches[0].Value) {
			return r.fail(noJSONMatch(path, kind, matches))
		}
		return reply(matches[0].Value)
	}
	replies := make([]resp.Value, len(matches))
	for i, m := range matches {
		replies[i] = resp.Nil()
		if r.err == "" && kind.has(m.Value) {
			replies[i] = reply(m.Value)
		}
	}
	return resp.Array(replies...)
}

// editJSON changes one value. It returns nil if it has changed nothing.
type editJSON func(jsonpath.Match) resp.Value

// edit is read for a command that writes. A legacy path edits all its matches too, and gets the reply for the last edit.
func (r *jsonRun) edit(path jsonpath.Path, kind jsonKind, edit editJSON) resp.Value {
	matches := r.matches(path)
	last := len(matches) - 1
	for last >= 0 && !kind.has(matches[last].Value) {
		last--
	}
	replies := r.editEach(matches, kind, edit)
	switch {
	case !path.Legacy:
		return resp.Array(replies...)
	case last < 0:
		return r.fail(noJSONMatch(path, kind, matches))
	}
	return replies[last]
}

// editEach edits each matched value once, and returns a reply for each match. The deepest values come first, because the edit of an array
// moves the values in it.
func (r *jsonRun) editEach(matches []jsonpath.Match, kind jsonKind, edit editJSON) []resp.Value {
	order, replies := make([]int, 0, len(matches)), make([]resp.Value, len(matches))
	for i, m := range matches {
		replies[i] = resp.Nil()
		if kind.has(m.Value) {
			order = append(order, i)
		}
	}
	slices.SortFunc(order, func(i, j int) int { return matches[j].Depth - matches[i].Depth })
	edited := map[*jsonvalue.Value]int{}
	for _, i := range order {
		if first, repeated := edited[matches[i].Value]; repeated {
			replies[i] = replies[first]
			r.output(len(replies[i].Str))
		} else if r.err == "" {
			edited[matches[i].Value], replies[i] = i, edit(matches[i])
			r.changed = r.changed || !replies[i].IsNil()
		}
	}
	return replies
}
