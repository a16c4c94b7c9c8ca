package streamcmd

import (
	"slices"
	"strconv"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/datatype/stream"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
)

// parseXLen parses XLEN: https://redis.io/commands/xlen
func parseXLen(args [][]byte, db uint8) (command.Op, resp.Value) {
	o := newOnStream(args[1], db, func(o *onStream, _ *object.KeyState, s *stream.Stream, _ *object.Mutation) (resp.Value, bool) {
		n, ok := o.reader.Length(s)
		return resp.Int(int64(n)), ok
	})
	o.reader.ExpectLength(1, true)
	return o, resp.Value{}
}

// rangeOfEntries parses XRANGE, or XREVRANGE: https://redis.io/commands/xrange
func rangeOfEntries(back bool) command.Parser {
	return func(args [][]byte, db uint8) (command.Op, resp.Value) {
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
		if len(options) < 2 || !command.IsWord(options[0], "count") {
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
	command.KeyList
	command.Tally
	readers []stream.Reader // by key
	wanted  []wantedEntries // by argument
}

// wantedEntries is what an id of XREAD asks for.
type wantedEntries struct {
	stream.Range
	none bool       // no entry can be above the id
	bad  resp.Error // the id is wrong
}

func parseXRead(args [][]byte, db uint8) (command.Op, resp.Value) {
	r, bad := ParseStreamRead(args)
	if bad != "" {
		return nil, bad.Value()
	}
	o := &readStreams{wanted: make([]wantedEntries, len(r.IDs))}
	o.Fill(r.Keys, 1, db)
	o.readers = make([]stream.Reader, len(o.Keys))
	for i, id := range r.IDs {
		w := &o.wanted[i]
		switch after, ok := parseStreamID(id, 0); {
		case isSign(id, '$'):
			w.none = true
		case isSign(id, '+'): // the last entry, whatever COUNT says
			w.Range = stream.Range{To: stream.MaxID(), Most: 1, Back: true}
			o.readers[o.At(i)].Expect(w.Range)
		case isSign(id, '>'):
			w.bad = errNewEntriesID
		case !ok:
			w.bad = errStreamID
		case after == stream.MaxID():
			w.none = true
		default:
			w.From, _ = after.Next()
			w.To, w.Most = stream.MaxID(), mostEntries(r.Count)
			o.readers[o.At(i)].Expect(w.Range)
		}
	}
	return o, resp.Value{}
}

// Reads implements Op.
func (o *readStreams) Reads() object.ReadSet {
	r := object.ReadSet{Keys: o.Keys, Elements: make([]object.ElementRef, 0, 2*len(o.Keys))}
	for i := range o.readers {
		r.Elements = o.readers[i].Reads(r.Elements, i)
	}
	return r
}

// Eval implements Op.
func (o *readStreams) Eval(in *object.Input, v *object.View, m *object.Mutation) resp.Value {
	o.BeginLookups()
	for i := range o.wanted {
		k := &v.Keys[o.At(i)]
		o.AddLookup(k)
		if err := command.Mismatch(k, object.TypeStream); err != "" {
			return err.Value()
		}
		if err := o.wanted[i].bad; err != "" {
			return err.Value()
		}
	}
	var found []resp.Value
	size := 0
	for i := range o.wanted {
		key, w := o.At(i), &o.wanted[i]
		if w.none {
			continue
		}
		entries, ok := o.readers[key].Range(stream.Open(in, v, key), w.Range)
		if !ok {
			m.ReadMore()
		}
		// A key may be named many times, so the reply can be far larger than the view.
		if size += sizeOfEntries(entries); len(entries) > 0 && m.Fits(size) {
			found = append(found, resp.Bulk(o.Keys[key].Name), entriesReply(entries))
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

// StreamRead is the arguments of XREAD or XREADGROUP. The server waits and splits by them. So a row needs only Split: SplitOwn and
// Timeout: streamTimeout, and an operation that replies with streamsReply.
type StreamRead struct {
	// Keys and IDs are in step. The ids are not checked: Redis looks at each key before its id.
	Keys, IDs [][]byte
	// Count is the most entries of each stream; 0: no limit.
	Count int64
	// Blocks says that the command waits, for up to Timeout ms; 0 is for ever.
	Blocks  bool
	Timeout int64
	// Grouped says that the command is XREADGROUP. Only that has the fields below.
	Grouped         bool
	Group, Consumer []byte
	NoAck           bool
	// Claims says that the command first takes the pending entries that have been idle for MinIdle ms.
	Claims  bool
	MinIdle int64

	head [][]byte // the arguments before the keys
}

const (
	errUnbalanced   resp.Error = "ERR Unbalanced XREAD list of streams: for each stream key an ID or '$' must be specified."
	errGroupOption  resp.Error = "ERR The GROUP option is only supported by XREADGROUP. You called XREAD instead."
	errNoAckOption  resp.Error = "ERR The NOACK option is only supported by XREADGROUP. You called XREAD instead."
	errClaimOption  resp.Error = "ERR The CLAIM option is only supported by XREADGROUP. You called XREAD instead."
	errMinIdle      resp.Error = "ERR min-idle-time is not an integer or out of range"
	errNegativeIdle resp.Error = "ERR min-idle-time must be a positive integer"
	errMissingGroup resp.Error = "ERR Missing GROUP option for XREADGROUP"
)

// ParseStreamRead reads the arguments of XREAD or XREADGROUP, from the command's name on.
func ParseStreamRead(args [][]byte) (r StreamRead, bad resp.Error) {
	r.Grouped = command.IsWord(args[0], "xreadgroup")
	named := false
	for i := 1; i < len(args); i++ {
		var ok bool
		switch word, rest := args[i], args[i+1:]; {
		case command.IsWord(word, "block") && len(rest) > 0:
			if r.Timeout, ok = resp.ParseInt(rest[0]); !ok {
				return r, resp.ErrTimeoutNotInt
			}
			if r.Timeout < 0 {
				return r, resp.ErrTimeoutNeg
			}
			r.Blocks, i = true, i+1
		case command.IsWord(word, "count") && len(rest) > 0:
			if r.Count, ok = resp.ParseInt(rest[0]); !ok {
				return r, resp.ErrNotInteger
			}
			r.Count, i = max(r.Count, 0), i+1
		case command.IsWord(word, "group") && len(rest) > 1:
			if !r.Grouped {
				return r, errGroupOption
			}
			r.Group, r.Consumer, named, i = rest[0], rest[1], true, i+2
		case command.IsWord(word, "claim") && len(rest) > 0:
			bad = r.parseClaim(rest[0])
			if bad != "" {
				return r, bad
			}
			i++
		case command.IsWord(word, "noack"):
			if !r.Grouped {
				return r, errNoAckOption
			}
			r.NoAck = true
		case !command.IsWord(word, "streams") || len(rest) == 0:
			return r, resp.ErrSyntax
		case len(rest)%2 != 0:
			return r, errUnbalanced
		case r.Grouped && !named:
			return r, errMissingGroup
		default:
			r.head, r.Keys, r.IDs = args[:i+1], rest[:len(rest)/2], rest[len(rest)/2:]
			return r, ""
		}
	}
	return r, resp.ErrSyntax
}

func (r *StreamRead) parseClaim(arg []byte) resp.Error {
	minIdle, ok := resp.ParseInt(arg)
	switch {
	case !r.Grouped:
		return errClaimOption
	case !ok:
		return errMinIdle
	case minIdle < 0:
		return errNegativeIdle
	}
	r.Claims, r.MinIdle = true, minIdle
	return ""
}

// Queue names the readers of a group that wait in one queue. Only the first of them is woken, so they must all take the same entries.
func (r *StreamRead) Queue() string {
	if !r.Claims {
		return string(r.Group)
	}
	return string(r.Group) + "\x00claim " + strconv.FormatInt(r.MinIdle, 10)
}

// Args returns the arguments of the same command for some of its streams, given by their indexes.
func (r *StreamRead) Args(streams []int) [][]byte {
	args := slices.Grow(slices.Clip(r.head), 2*len(streams))
	for _, i := range streams {
		args = append(args, r.Keys[i])
	}
	for _, i := range streams {
		args = append(args, r.IDs[i])
	}
	return args
}

// streamTimeout is the Timeout of XREAD and XREADGROUP.
func streamTimeout(args [][]byte) (int64, resp.Error) {
	r, bad := ParseStreamRead(args)
	return r.Timeout, bad
}

// streamsReply is the reply of XREAD and XREADGROUP. found has a key and then an array of its entries, for each stream to show.
func streamsReply(found []resp.Value) resp.Value {
	if len(found) == 0 {
		return resp.NilArray()
	}
	return resp.Keyed(found...)
}
