package jsoncmd

import (
	"github.com/rondokv/rondo/datatype/jsonrows"
	"github.com/rondokv/rondo/datatype/jsonvalue"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
)

type jsonType struct{}

func (jsonType) Encoding(*object.KeyState, []command.Element) string     { return "raw" }
func (jsonType) Arrange([]command.Element)                               {}
func (jsonType) Scanned(dst []resp.Value, _ []byte, _ bool) []resp.Value { return dst }

// jsonDocument is a command's access to the document under one key. The parser selects paths. Each evaluation loads the document without
// the other members, edits that value, and stores it at most once.
type jsonDocument struct {
	selection    jsonrows.Selection
	deletesEmpty bool // store deletes the key if the root has become empty
}

// Select adds the value at a path of member names.
func (d *jsonDocument) Select(names []string, mode jsonrows.Mode) { d.selection.Select(names, mode) }

// reads returns the elements for a read set in which the key has this index. An evaluation can add to them.
func (d *jsonDocument) reads(key int) []object.ElementRef { return d.selection.Reads(key) }

// load returns the root, or nil for a missing key. After an error the evaluation must end with that error.
func (d *jsonDocument) load(k *object.KeyState, m *object.Mutation) (*jsonvalue.Value, resp.Error) {
	if bad := command.Mismatch(k, object.TypeJSON); bad != "" {
		return nil, bad
	}
	root, err := d.selection.Load(k, m)
	return root, documentError(err)
}

// store writes the difference between root and the result of load. An error also discards the command's changes of other keys.
func (d *jsonDocument) store(in *object.Input, m *object.Mutation, key int, k *object.KeyState, root *jsonvalue.Value) resp.Error {
	store := d.selection.Store
	if d.deletesEmpty {
		store = d.selection.StoreOrDelete
	}
	command.DropOthers(m, key, k)
	err := store(m, jsonrows.Target{Key: key, State: k, Now: in.Stamp.HLC, Layout: jsonrows.LayoutOf(in), Alone: in.Alone}, root)
	if err != nil {
		clear(m.Changes)
		m.Changes = m.Changes[:0]
	}
	return documentError(err)
}

// compactJSON returns a text that is stored whole as a raw value. It reports false if the text has to be parsed.
func compactJSON(text []byte, m *object.Mutation) (jsonvalue.Value, bool) {
	const copies = 3 // that packing makes of the text
	if !m.Fits(len(text)) || !m.Budget.Take(jsonvalue.CompactSize(text)+copies*len(text)) {
		return jsonvalue.Value{}, false
	}
	return jsonvalue.Compact(text)
}

// appendJSON appends the compact text of a document without parsing it. m may be nil. REQUIRES: all live elements are in the view.
func appendJSON(dst []byte, k *object.KeyState, m *object.Mutation) ([]byte, resp.Error) {
	if m != nil && !m.Fits(command.WholeSize(k)) {
		return dst, documentError(jsonrows.ErrIncomplete)
	}
	dst, err := jsonrows.AppendText(dst, jsonrows.Rows(k))
	return dst, documentError(err)
}

func documentError(err error) resp.Error {
	if err == nil {
		return ""
	}
	return resp.Error("ERR " + err.Error())
}
