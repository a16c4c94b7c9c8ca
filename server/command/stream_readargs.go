package command

import (
	"slices"

	"github.com/rondokv/rondo/resp"
)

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

	head [][]byte // the arguments before the keys
}

const (
	errUnbalanced   resp.Error = "ERR Unbalanced XREAD list of streams: for each stream key an ID or '$' must be specified."
	errGroupOption  resp.Error = "ERR The GROUP option is only supported by XREADGROUP. You called XREAD instead."
	errNoAckOption  resp.Error = "ERR The NOACK option is only supported by XREADGROUP. You called XREAD instead."
	errMissingGroup resp.Error = "ERR Missing GROUP option for XREADGROUP"
)

// ParseStreamRead reads the arguments of XREAD or XREADGROUP, from the command's name on.
func ParseStreamRead(args [][]byte) (r StreamRead, bad resp.Error) {
	r.Grouped = isWord(args[0], "xreadgroup")
	named := false
	for i := 1; i < len(args); i++ {
		var ok bool
		switch word, rest := args[i], args[i+1:]; {
		case isWord(word, "block") && len(rest) > 0:
			if r.Timeout, ok = resp.ParseInt(rest[0]); !ok {
				return r, resp.ErrTimeoutNotInt
			}
			if r.Timeout < 0 {
				return r, resp.ErrTimeoutNeg
			}
			r.Blocks, i = true, i+1
		case isWord(word, "count") && len(rest) > 0:
			if r.Count, ok = resp.ParseInt(rest[0]); !ok {
				return r, resp.ErrNotInteger
			}
			r.Count, i = max(r.Count, 0), i+1
		case isWord(word, "group") && len(rest) > 1:
			if !r.Grouped {
				return r, errGroupOption
			}
			r.Group, r.Consumer, named, i = rest[0], rest[1], true, i+2
		case isWord(word, "noack"):
			if !r.Grouped {
				return r, errNoAckOption
			}
			r.NoAck = true
		case !isWord(word, "streams") || len(rest) == 0:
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
