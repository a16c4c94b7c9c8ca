package corecmd

import (
	"bytes"
	"slices"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
)

// twoKeys is the read set of an operation from key 0 to key 1, which are one when both are the same.
type twoKeys struct {
	command.Defaults
	keys [2]object.KeyRef
	same bool
}

func fromTo(from, to object.KeyRef) twoKeys {
	return twoKeys{keys: [2]object.KeyRef{from, to}, same: from.DB == to.DB && bytes.Equal(from.Name, to.Name)}
}

// Reads implements Op.
func (o *twoKeys) Reads() object.ReadSet {
	if o.same {
		return object.ReadSet{Keys: o.keys[:1]}
	}
	return object.ReadSet{Keys: o.keys[:]}
}

// transfer is RENAME, RENAMENX, COPY and MOVE: https://redis.io/commands/rename. Key 1 becomes what key 0 shows, expiry and all, as a write of
// now: a counter arrives as its sum. It sees all elements of key 0. Those of key 1 it clears unseen. Renaming a key to itself writes nothing.
type transfer struct {
	twoKeys
	command.Tally
	whole   [1]object.ElementRef // of key 0
	replace bool                 // a target that exists is overwritten
	copies  bool                 // the source stays
	renames bool                 // a missing source is an error
}

func wholeSource() [1]object.ElementRef {
	return [1]object.ElementRef{{Long: true, InView: true, Bulk: true}}
}

// Reads implements Op.
func (o *transfer) Reads() object.ReadSet {
	r := o.twoKeys.Reads()
	if !o.same {
		r.Elements = o.whole[:]
	}
	return r
}

// Eval implements Op.
func (o *transfer) Eval(in *object.Input, v *object.View, m *object.Mutation) resp.Value {
	from := &v.Keys[0]
	o.LookUp(from)
	switch {
	case !from.Exists() && o.renames:
		return resp.ErrNoSuchKey.Value()
	case !from.Exists(), !o.replace && (o.same || v.Keys[1].Exists()):
		return resp.Int(0)
	case !o.same:
		replaceValue(in, m, 1, &v.Keys[1], from)
		if !o.copies {
			m.Delete(0)
		}
	}
	if o.renames && o.replace {
		return resp.OK()
	}
	return resp.Int(1)
}

// notifyTransfer is the notifier of a transfer, whose events are verb_from and verb_to.
func notifyTransfer(verb string) command.Notifier {
	from, to := verb+"_from", verb+"_to"
	return func(o *command.Noting, ts []command.Touch) {
		ts[1].Before = false // Redis removes the old target before it adds the new one
		o.Appear(&ts[1])
		if ts[0].Changed {
			o.Add(command.EventGeneric, from, &ts[0])
		}
		o.Add(command.EventGeneric, to, &ts[1])
	}
}

// renaming parses RENAME, which replaces the target, and RENAMENX.
func renaming(replace bool) command.Parser {
	return func(args [][]byte, db uint8) (command.Op, resp.Value) {
		keys := fromTo(object.KeyRef{DB: db, Name: args[1]}, object.KeyRef{DB: db, Name: args[2]})
		return &transfer{twoKeys: keys, whole: wholeSource(), replace: replace, renames: true}, resp.Value{}
	}
}

// copyValue makes key to what from shows. REQUIRES: from exists.
func copyValue(in *object.Input, m *object.Mutation, to int, from *object.KeyState) {
	switch encoded := object.Encoded(from); {
	case isSparse(from) && !in.NoPages:
		copyPages(m, to, from, object.GenerationOf(in.Stamp))
	case from.Type() == object.TypeString:
		t, _ := from.Text()
		m.Set(to, t.Slice(), from.ExpireAt())
		return
	case encoded == nil:
		copyElements(m, to, from)
	case len(from.Elements) == 0 || m.Budget.Take(encoded.Size().Bytes):
		m.Fill(to, object.Contents(from))
	}
	// The expiry comes last: when it has passed before the mutation is stamped, it takes the elements along.
	if at := from.ExpireAt(); at != 0 {
		m.Expire(to, at)
	}
}

// isSparse reports whether a key is a paged string that stores less than half of its pages. Writing a page costs over twice as much as
// writing its bytes in a plain value, so only such a string is copied as pages.
func isSparse(k *object.KeyState) bool {
	if !object.Paged(k) {
		return false
	}
	_, length, _ := object.AllPages(k) // 0 until the pages are loaded
	return 2*k.Alive()*pageSize < length
}

// copyPages replaces key to with the stored pages of from, as a conversion that begins a generation. Absent pages stay absent.
// REQUIRES: from is sparse.
func copyPages(m *object.Mutation, to int, from *object.KeyState, into object.Generation) {
	g, length := object.PagedLen(from)
	if !m.Fits(from.Alive() * command.ChangeCost) {
		return
	}
	first := len(m.Changes)
	m.Changes = slices.Grow(m.Changes, from.Alive()+3) // as in copyElements
	m.ClearOld(to, 0)
	for index, page := range g.Pages(from, 0, (length+pageSize-1)/pageSize) {
		m.SetElement(to, into.Sub(index), page)
	}
	m.Fold(first)
}

// copyElements replaces key to with the elements in the view of from.
func copyElements(m *object.Mutation, to int, from *object.KeyState) {
	shown, first := from.Type(), len(m.Changes)
	if !m.Fits(from.Alive() * command.ChangeCost) {
		return
	}
	m.Changes = slices.Grow(m.Changes, from.Alive()+3) // with the clear, the expiry and the removal of the source
	m.ClearOld(to, 0)
	for i := range from.Elements {
		e := &from.Elements[i]
		if object.TypeOfKind(e.Sub[0]) != shown {
			continue
		}
		if v, at, ok := from.Shown(e); ok {
			m.SetElementUntil(to, e.Sub, v, at)
		}
	}
	m.Fold(first)
}

// parseCopy parses COPY: https://redis.io/commands/copy
func (l settings) parseCopy(args [][]byte, db uint8) (command.Op, resp.Value) {
	o := &transfer{whole: wholeSource(), copies: true}
	into := db
	for i := 3; i < len(args); i++ {
		switch {
		case command.IsWord(args[i], "replace"):
			o.replace = true
		case command.IsWord(args[i], "db") && i+1 < len(args):
			i++
			var err resp.Error
			if into, err = command.ParseDB(args[i], l.Databases); err != "" {
				return nil, err.Value()
			}
		default:
			return nil, resp.ErrSyntax.Value()
		}
	}
	if into == db && bytes.Equal(args[1], args[2]) {
		return nil, resp.ErrSameObject.Value()
	}
	o.twoKeys = fromTo(object.KeyRef{DB: db, Name: args[1]}, object.KeyRef{DB: into, Name: args[2]})
	return o, resp.Value{}
}

// parseMove parses MOVE, which takes a key to another database: https://redis.io/commands/move
func (l settings) parseMove(args [][]byte, db uint8) (command.Op, resp.Value) {
	into, err := command.ParseDB(args[2], l.Databases)
	switch {
	case err != "":
		return nil, err.Value()
	case into == db:
		return nil, resp.ErrSameObject.Value()
	}
	o := &transfer{whole: wholeSource()}
	o.twoKeys = fromTo(object.KeyRef{DB: db, Name: args[1]}, object.KeyRef{DB: into, Name: args[1]})
	return o, resp.Value{}
}
