package streamcmd

import (
	"bytes"
	"slices"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/datatype/stream"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
)

const (
	errZeroID       resp.Error = "ERR The ID specified in XADD must be greater than 0-0"
	errSmallID      resp.Error = "ERR The ID specified in XADD is equal or smaller than the target stream top item"
	errExhausted    resp.Error = "ERR The stream has exhausted the last possible ID, unable to add more items"
	errSetBelowTop  resp.Error = "ERR The ID specified in XSETID is smaller than the target stream top item"
	errSetBelowDel  resp.Error = "ERR The ID specified in XSETID is smaller than the provided max_deleted_entry_id"
	errAddedBelow   resp.Error = "ERR The entries_added specified in XSETID is smaller than the target stream length"
	errAddedNegated resp.Error = "ERR entries_added must be positive"
)

// idForm is how much of its id XADD is given.
type idForm uint8

const (
	idGenerated idForm = iota // *
	idAtTime                  // ms-*
	idGiven
)

// addEntry is the arguments of XADD: https://redis.io/commands/xadd
type addEntry struct {
	trim   trimming
	there  bool // NOMKSTREAM
	form   idForm
	id     stream.ID
	fields [][]byte
}

func parseXAdd(args [][]byte, db uint8) (command.Op, resp.Value) {
	a := new(addEntry)
	if bad := a.parse(args[2:]); bad != "" {
		return nil, bad.Value()
	}
	if a.trim.readsGroups() {
		return newGroupTrim(args[1], db, a.trim, func(t *groupTrim) resp.Value { return t.xadd(a) }), resp.Value{}
	}
	o := newOnStream(args[1], db, a.eval)
	a.trim.expect(&o.reader)
	if a.form == idGiven {
		o.also = []object.ElementRef{{Sub: stream.EntrySub(a.id)}}
	}
	return o, resp.Value{}
}

func (a *addEntry) parse(args [][]byte) resp.Error {
	for len(args) > 0 {
		n, bad := a.trim.take(args)
		if bad != "" {
			return bad
		}
		if n == 0 && command.IsWord(args[0], "nomkstream") {
			a.there, n = true, 1
		}
		if n == 0 {
			if !a.parseID(args[0]) {
				return whyNoID(args[0])
			}
			a.fields = args[1:]
			break
		}
		args = args[n:]
	}
	switch bad := a.trim.check(false); {
	case bad != "":
		return bad
	case len(a.fields) == 0 || len(a.fields)%2 != 0:
		return resp.WrongArity("xadd")
	case a.form == idGiven && a.id.IsZero():
		return errZeroID
	}
	return ""
}

// whyNoID returns the error for an argument of XADD that is neither a known option nor an id.
func whyNoID(arg []byte) resp.Error {
	if command.IsWord(arg, "idmp") || command.IsWord(arg, "idmpauto") {
		return resp.NotSupported("xadd|"+string(beforeNUL(arg)), "give the entry an explicit id, so that a repeated XADD fails")
	}
	return errStreamID
}

func (a *addEntry) parseID(arg []byte) (ok bool) {
	if isSign(arg, '*') {
		return true
	}
	a.form = idGiven
	if ms, open := bytes.CutSuffix(beforeNUL(arg), []byte("-*")); open && bytes.IndexByte(ms, '-') < 0 {
		a.form, arg = idAtTime, ms
	}
	a.id, ok = parseStreamID(arg, 0)
	return ok
}

// recheckEvery is after how many entries XADD reads the first row of a stream that was ever trimmed. If that row is trimmed, the node resumes a
// purge that a restart or another primary has left unfinished.
const recheckEvery = 1024

func (a *addEntry) eval(o *onStream, k *object.KeyState, s *stream.Stream, m *object.Mutation) (resp.Value, bool) {
	if a.there && !k.Exists() {
		return resp.Nil(), true
	}
	id, bad := a.nextID(s)
	if bad != "" {
		return bad.Value(), true
	}
	ok := a.ready(&o.reader, s, id)
	c, planned := a.trim.plan(&o.reader, k, s, id)
	if !ok || !planned {
		return resp.Value{}, false
	}
	s.Add(m, id, a.fields)
	c.apply(s, m)
	o.trimmed = c.entries > 0
	return idReply(id), true
}

// ready returns false if the reader lacks something for adding an id.
func (a *addEntry) ready(r *stream.Reader, s *stream.Stream, id stream.ID) bool {
	ok := a.form == idGiven || r.MayAdd(s, id)
	if s.Added%recheckEvery == 0 && !s.Floor.IsZero() {
		_, loaded := r.Stored(s, stream.Range{To: s.Floor, Most: 1})
		ok = ok && loaded
	}
	return ok
}

func (a *addEntry) nextID(s *stream.Stream) (id stream.ID, bad resp.Error) {
	if s.Last == stream.MaxID() {
		return id, errExhausted
	}
	id, ok := a.id, s.Last.Before(a.id)
	switch a.form {
	case idGenerated:
		id, ok = s.NextID()
	case idAtTime:
		id, ok = s.NextIDAt(a.id.Ms)
	}
	if !ok {
		return id, errSmallID
	}
	return id, ""
}

// parseXDel parses XDEL: https://redis.io/commands/xdel. As in Redis a wrong id matters only where there is a stream.
func parseXDel(args [][]byte, db uint8) (command.Op, resp.Value) {
	ids, valid := make([]stream.ID, len(args)-2), true
	for i, arg := range args[2:] {
		var ok bool
		ids[i], ok = parseStreamID(arg, 0)
		valid = valid && ok
	}
	slices.SortFunc(ids, stream.ID.Compare)
	ids = slices.Compact(ids)
	o := newOnStream(args[1], db, func(_ *onStream, k *object.KeyState, s *stream.Stream, m *object.Mutation) (resp.Value, bool) {
		if !valid && k.Exists() {
			return errStreamID.Value(), true
		}
		gone := int64(0)
		for _, id := range ids {
			if _, found := s.Entry(id); found {
				s.Delete(m, id)
				gone++
			}
		}
		return resp.Int(gone), true
	})
	for _, id := range ids {
		o.also = append(o.also, object.ElementRef{Sub: stream.EntrySub(id)})
	}
	return o, resp.Value{}
}

// setLastID is the arguments of XSETID: https://redis.io/commands/xsetid
type setLastID struct {
	last    stream.ID
	deleted stream.ID // zero leaves it
	added   int64     // negative leaves it
}

func parseXSetID(args [][]byte, db uint8) (command.Op, resp.Value) {
	a := &setLastID{added: -1}
	if bad := a.parse(args[2], args[3:]); bad != "" {
		return nil, bad.Value()
	}
	o := newOnStream(args[1], db, a.eval)
	o.reader.ExpectLength(1, true)
	o.reader.Expect(lastEntry())
	return o, resp.Value{}
}

func firstEntry() stream.Range { return stream.Range{To: stream.MaxID(), Most: 1} }

func lastEntry() stream.Range { return stream.Range{To: stream.MaxID(), Most: 1, Back: true} }

func (a *setLastID) parse(id []byte, options [][]byte) resp.Error {
	var ok bool
	if a.last, ok = parseStreamID(id, 0); !ok {
		return errStreamID
	}
	for ; len(options) > 0; options = options[2:] {
		switch {
		case len(options) > 1 && command.IsWord(options[0], "entriesadded"):
			if a.added, ok = resp.ParseInt(options[1]); !ok {
				return resp.ErrNotInteger
			}
			if a.added < 0 {
				return errAddedNegated
			}
		case len(options) > 1 && command.IsWord(options[0], "maxdeletedid"):
			if a.deleted, ok = parseStreamID(options[1], 0); !ok {
				return errStreamID
			}
			if a.last.Before(a.deleted) {
				return errSetBelowDel
			}
		default:
			return resp.ErrSyntax
		}
	}
	return ""
}

func (a *setLastID) eval(o *onStream, k *object.KeyState, s *stream.Stream, m *object.Mutation) (resp.Value, bool) {
	if !k.Exists() {
		return resp.ErrNoSuchKey.Value(), true
	}
	length, counted := o.reader.Length(s)
	top, loaded := o.reader.Range(s, lastEntry())
	switch {
	case !counted || !loaded:
		return resp.Value{}, false
	case len(top) > 0 && a.last.Before(top[0].ID):
		return errSetBelowTop.Value(), true
	case a.added >= 0 && a.added < int64(length):
		return errAddedBelow.Value(), true
	}
	if a.last.Before(s.Floor) { // the floor falls, and trimmed rows above it would show again
		above, _ := a.last.Next()
		rows, ok := o.reader.Stored(s, stream.Range{From: above, To: s.Floor})
		if !ok || !m.Fits(len(rows)*command.ChangeCost) {
			return resp.OK(), ok
		}
		for i := range rows {
			s.Drop(m, rows[i].ID)
		}
	}
	to := s.State
	if to.Last = a.last; a.added >= 0 {
		to.Added = uint64(a.added)
	}
	if !a.deleted.IsZero() {
		to.Deleted = a.deleted
	}
	s.Set(m, to)
	return resp.OK(), true
}
