package command

import (
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/engine/stream"
	"github.com/rondokv/rondo/resp"
)

// parseXLen parses XLEN: https://redis.io/commands/xlen
func parseXLen(args [][]byte, db uint8) (Op, resp.Value) {
	o := newOnStream(args[1], db, func(o *onStream, _ *object.KeyState, s *stream.Stream, _ *object.Mutation) (resp.Value, bool) {
		n, ok := o.reader.Length(s)
		return resp.Int(int64(n)), ok
	})
	o.reader.ExpectLength(1, true)
	return o, resp.Value{}
}

// rangeOfEntries parses XRANGE, or XREVRANGE: https://redis.io/commands/xrange
func rangeOfEntries(back bool) Parser {
	return func(args [][]byte, db uint8) (Op, resp.Value) {
		g, none, bad := parseEntryRange(args[2:], back)
		if bad != "" {
			return nil, bad.Value()
		}
		o := newOnStream(args[1], db, func(o *onStream, k *object.KeyState, s *stream.Stream, _ *object.Mutation) (resp.Value, bool) {
			switch {
			case !k.Exists():
				return resp.Array(), true
			case none:
				return resp.NilArray(), true
			}
			entries, ok := o.reader.Range(s, g)
			return entriesReply(entries), ok
		})
		if !none {
			o.reader.Expect(g)
		}
		return o, resp.Value{}
	}
}

// parseEntryRange reads two bounds and COUNT. none says that the count is not positive.
func parseEntryRange(args [][]byte, back bool) (g stream.Range, none bool, bad resp.Error) {
	start, end := args[0], args[1]
	if g.Back = back; back {
		start, end = end, start
	}
	if g.From, bad = parseRangeStart(start); bad != "" {
		return g, false, bad
	}
	if g.To, bad = parseRangeEnd(end); bad != "" {
		return g, false, bad
	}
	for options := args[2:]; len(options) > 0; options = options[2:] {
		if len(options) < 2 || !isWord(options[0], "count") {
			return g, false, resp.ErrSyntax
		}
		count, ok := resp.ParseInt(options[1])
		if !ok {
			return g, false, resp.ErrNotInteger
		}
		g.Most, none = mostEntries(count), count <= 0
	}
	return g, none, ""
}

const errNewEntriesID resp.Error = "ERR The > ID can be specified only when calling XREADGROUP using the GROUP <group> <consumer> option."

// readStreams is XREAD without its wait: https://redis.io/commands/xread
type readStreams struct {
	keyList
	tally
	readers []stream.Reader // by key
	wanted  []wantedEntries // by argument
}

// wantedEntries is what an id of XREAD asks for.
type wantedEntries struct {
	stream.Range
	none bool       // no entry can be above the id
	bad  resp.Error // the id is wrong
}

func parseXRead(args [][]byte, db uint8) (Op, resp.Value) {
	r, bad := ParseStreamRead(args)
	if bad != "" {
		return nil, bad.Value()
	}
	o := &readStreams{wanted: make([]wantedEntries, len(r.IDs))}
	o.fill(r.Keys, 1, db)
	o.readers = make([]stream.Reader, len(o.keys))
	for i, id := range r.IDs {
		w := &o.wanted[i]
		switch after, ok := parseStreamID(id, 0); {
		case isSign(id, '$'):
			w.none = true
		case isSign(id, '+'): // the last entry, whatever COUNT says
			w.Range = stream.Range{To: stream.MaxID(), Most: 1, Back: true}
			o.readers[o.at(i)].Expect(w.Range)
		case isSign(id, '>'):
			w.bad = errNewEntriesID
		case !ok:
			w.bad = errStreamID
		case after == stream.MaxID():
			w.none = true
		default:
			w.From, _ = after.Next()
			w.To, w.Most = stream.MaxID(), mostEntries(r.Count)
			o.readers[o.at(i)].Expect(w.Range)
		}
	}
	return o, resp.Value{}
}

// Reads implements Op.
func (o *readStreams) Reads() object.ReadSet {
	r := object.ReadSet{Keys: o.keys, Elements: make([]object.ElementRef, 0, 2*len(o.keys))}
	for i := range o.readers {
		r.Elements = o.readers[i].Reads(r.Elements, i)
	}
	return r
}

// Eval implements Op.
func (o *readStreams) Eval(in *object.Input, v *object.View, m *object.Mutation) resp.Value {
	o.beginLookups()
	for i := range o.wanted {
		k := &v.Keys[o.at(i)]
		o.addLookup(k)
		if err := mismatch(k, object.TypeStream); err != "" {
			return err.Value()
		}
		if err := o.wanted[i].bad; err != "" {
			return err.Value()
		}
	}
	var found []resp.Value
	size := 0
	for i := range o.wanted {
		key, w := o.at(i), &o.wanted[i]
		if w.none {
			continue
		}
		entries, ok := o.readers[key].Range(stream.Open(in, v, key), w.Range)
		if !ok {
			m.ReadMore()
		}
		// A key may be named many times, so the reply can be far larger than the view.
		if size += sizeOfEntries(entries); len(entries) > 0 && m.Fits(size) {
			found = append(found, resp.Bulk(o.keys[key].Name), entriesReply(entries))
		}
	}
	return streamsReply(found)
}

func sizeOfEntries(entries []stream.Entry) (size int) {
	for i := range entries {
		size += stream.IDLen + entries[i].Size()
	}
	return size
}
