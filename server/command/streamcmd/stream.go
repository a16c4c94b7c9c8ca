package streamcmd

import (
	"bytes"
	"math"
	"strconv"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/datatype/stream"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
)

const (
	errStreamID      resp.Error = "ERR Invalid stream ID specified as stream command argument"
	errIntervalStart resp.Error = "ERR invalid start ID for the interval"
	errIntervalEnd   resp.Error = "ERR invalid end ID for the interval"
)

// maxIDText is the length of the longest argument that Redis 7.0 takes for an id.
const maxIDText = 127

// parseStreamID reads "ms-sequence", or "ms" with the given sequence.
func parseStreamID(arg []byte, sequence uint64) (id stream.ID, ok bool) {
	if len(arg) > maxIDText {
		return id, false
	}
	ms, seq, both := bytes.Cut(beforeNUL(arg), []byte("-"))
	if id.Ms, ok = parseIDPart(ms); ok && both {
		sequence, ok = parseIDPart(seq)
	}
	id.Seq = sequence
	return id, ok
}

// parseIDPart reads a number as Redis does in an id: spaces, a sign and zeros may come first.
func parseIDPart(b []byte) (uint64, bool) {
	b = bytes.TrimLeft(b, " \t\n\v\f\r")
	negative := len(b) > 0 && b[0] == '-'
	if negative || len(b) > 0 && b[0] == '+' {
		b = b[1:]
	}
	n, err := strconv.ParseUint(string(b), 10, 64)
	return n, err == nil && (!negative || n == 0)
}

func beforeNUL(arg []byte) []byte {
	text, _, _ := bytes.Cut(arg, []byte{0})
	return text
}

// isSign reports whether an argument is one character, such as $.
func isSign(arg []byte, sign byte) bool {
	return len(arg) > 0 && arg[0] == sign && (len(arg) == 1 || arg[1] == 0)
}

// parseIDOrEnd is parseStreamID that also reads - and +.
func parseIDOrEnd(arg []byte, sequence uint64) (stream.ID, bool) {
	switch {
	case isSign(arg, '-'):
		return stream.ID{}, true
	case isSign(arg, '+'):
		return stream.MaxID(), true
	}
	return parseStreamID(arg, sequence)
}

// parseIDBound reads a bound of a range, which a ( before it excludes.
func parseIDBound(arg []byte, sequence uint64) (id stream.ID, excluded, ok bool) {
	if excluded = len(arg) > 1 && arg[0] == '('; excluded {
		id, ok = parseStreamID(arg[1:], sequence)
	} else {
		id, ok = parseIDOrEnd(arg, sequence)
	}
	return id, excluded, ok
}

// parseRangeStart returns the first id of a range.
func parseRangeStart(arg []byte) (stream.ID, resp.Error) {
	id, excluded, ok := parseIDBound(arg, 0)
	if !ok {
		return id, errStreamID
	}
	if excluded {
		if id, ok = id.Next(); !ok {
			return id, errIntervalStart
		}
	}
	return id, ""
}

// parseRangeEnd returns the last id of a range.
func parseRangeEnd(arg []byte) (stream.ID, resp.Error) {
	id, excluded, ok := parseIDBound(arg, math.MaxUint64)
	if !ok {
		return id, errStreamID
	}
	if excluded {
		if id, ok = id.Prev(); !ok {
			return id, errIntervalEnd
		}
	}
	return id, ""
}

// mostEntries returns a COUNT as the Most of a stream.Range.
func mostEntries(count int64) int { return int(min(max(count, 0), 1<<30)) }

func idReply(id stream.ID) resp.Value {
	var text [41]byte
	return resp.BulkString(string(id.AppendText(text[:0])))
}

// entryReply is an entry as clients see it: its id, and an array of its fields.
func entryReply(e *stream.Entry) resp.Value {
	fields := e.Fields()
	if e.Size() > command.MaxCopied {
		values := make([]resp.Value, len(fields))
		for i, f := range fields {
			values[i] = resp.Bulk(f)
		}
		return resp.Array(idReply(e.ID), resp.Array(values...))
	}
	values := resp.NewBulks(len(fields), e.Size())
	for _, f := range fields {
		values.Add(f)
	}
	return resp.Array(idReply(e.ID), values.Value())
}

// entriesReply is an array of entries.
func entriesReply(entries []stream.Entry) resp.Value {
	elems := make([]resp.Value, len(entries))
	for i := range entries {
		elems[i] = entryReply(&entries[i])
	}
	return resp.Array(elems...)
}

// onStream is an operation on the entries of one stream.
type onStream struct {
	command.OneKey
	command.Tally
	reader stream.Reader
	also   []object.ElementRef // what it reads beside the reader
	eval   evalStream
	// trimmed says that the last evaluation has trimmed entries.
	trimmed bool
}

// evalStream evaluates an operation on a stream or a missing key. It returns false if the reader has lacked something.
type evalStream func(o *onStream, k *object.KeyState, s *stream.Stream, m *object.Mutation) (resp.Value, bool)

func newOnStream(name []byte, db uint8, eval evalStream) *onStream {
	return &onStream{OneKey: command.OnKey(name, db), eval: eval}
}

// Traits has SharesRows, because each command reads the writer rows.
func (*onStream) Traits() command.Traits { return command.Traits{SharesRows: true} }

// Reads implements Op.
func (o *onStream) Reads() object.ReadSet {
	return object.ReadSet{Keys: o.Keys[:], Elements: append(o.reader.Reads(make([]object.ElementRef, 0, 3), 0), o.also...)}
}

// Eval implements Op.
func (o *onStream) Eval(in *object.Input, v *object.View, m *object.Mutation) resp.Value {
	k := &v.Keys[0]
	o.LookUp(k)
	if err := command.Mismatch(k, object.TypeStream); err != "" {
		return err.Value()
	}
	o.trimmed = false
	before := len(m.Changes)
	reply, ok := o.eval(o, k, stream.Open(in, v, 0), m)
	if !ok {
		m.ReadMore()
		return resp.Value{}
	}
	if len(m.Changes) > before {
		command.DropOthers(m, 0, k)
	}
	return reply
}
