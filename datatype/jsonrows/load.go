package jsonrows

import (
	"fmt"
	"slices"

	"github.com/rondokv/rondo/datatype/jsonvalue"
	"github.com/rondokv/rondo/datatype/object"
)

// loader builds the selected values. It goes on where rows are lacking, so that one more round can read the rows of all paths.
type loader struct {
	*document
	key    *object.KeyState
	memory *object.Mutation
}

func (l loader) value(p place, m member, w *want) jsonvalue.Value {
	switch {
	case !p.holdsObject(m.body) && !m.is(bodyArray):
		return l.parse(m.body, w)
	case w.mode&whole != 0:
		if !l.reads.needSubtree(p.sub) || !l.fits(m.textSize()) {
			return jsonvalue.Value{}
		}
		return l.parse(l.appendText(make([]byte, 0, m.textSize()), p, m), w)
	case w.mode&Replace != 0 && p.names > 0:
		l.reads.needSubtree(p.sub) // for Store, which would otherwise encode the new value once more
	}
	if m.is(bodyArray) {
		return l.items(l.array(p, m), w)
	}
	o := l.object(p, m)
	if w.mode&(Count|Names) != 0 {
		return l.outline(&o, w)
	}
	v := jsonvalue.Value{Kind: jsonvalue.Object}
	for _, m := range o.selected(w) {
		name := string(m.name)
		v.Members = append(v.Members, jsonvalue.Member{Name: name, Value: l.value(p.child(m.name), m, w.member(name))})
	}
	return v
}

// selected returns the members that w names, in order.
func (o *storedObject) selected(w *want) []member {
	members := make([]member, 0, len(w.members))
	for _, wanted := range w.members {
		if m, ok := o.find(wanted.name); ok {
			members = append(members, m)
		}
	}
	slices.SortFunc(members, compareMembers)
	return members
}

func (l loader) items(a *storedArray, w *want) jsonvalue.Value {
	from, to := w.window(a.len())
	v := l.parse(a.appendText(nil, a.start+from, a.start+to), w)
	v.Before, v.After = int32(from), int32(a.len()-to)
	return v
}

// outline returns an object without the values of its members.
func (l loader) outline(o *storedObject, w *want) jsonvalue.Value {
	v := jsonvalue.Value{Kind: jsonvalue.Object}
	notesRead := o.needNotes()
	switch {
	case !l.reads.needMembers(l.key, o.at.sub) || !notesRead:
	case w.mode&Names == 0:
		v.After = int32(o.len())
	default:
		for m := range o.members() {
			if l.fits(len(m.name) + jsonvalue.ParsedSize(nil)) {
				v.Members = append(v.Members, jsonvalue.Member{Name: string(m.name)})
			}
		}
	}
	return v
}

func (l loader) parse(text []byte, w *want) (v jsonvalue.Value) {
	switch {
	case w.mode == Text && l.fits(len(text)):
		return jsonvalue.Value{Kind: jsonvalue.Raw, Text: string(text)}
	case l.fits(jsonvalue.ParsedSize(text)):
		var err error
		if v, err = jsonvalue.Parse(text); err != nil {
			l.fail(fmt.Errorf("%w: %w", ErrMalformed, err))
		}
	}
	return v
}

// fits reports whether a value of that size is still of use, and may take its memory.
func (l loader) fits(size int) bool {
	if l.reads.lacking || l.err != nil {
		return false
	}
	if !l.memory.Fits(size) {
		l.fail(ErrIncomplete)
	}
	return l.err == nil
}
