package bench

import (
	"bytes"
	"fmt"
	"math/rand/v2"

	"github.com/rondokv/rondo/bench/load"
)

// Command is what a cell of a comparison sends.
type Command string

// Commands.
const (
	Ping Command = "ping"
	Set  Command = "set"
	Get  Command = "get"
)

// requests writes the requests of one cell. They allocate nothing, so that the
// client stays cheaper than the servers it measures.
type requests struct {
	command Command
	prefix  string
	keys    int64
	subset  []int64           // the numbers to choose from; nil = all below keys
	ordered bool              // in order instead of uniformly
	at      int64             // the next ordered one
	scatter *load.Permutation // where the ordered ones lie; nil = in a row
	member  int64             // that refill adds
	keyed   bool              // a value follows from its key
	last    int64             // number of the latest key
	fixed   []byte            // send this and nothing else
	values  *load.Values
	rng     *rand.Rand
	key     []byte // header of the key's bulk string
	want    []byte // see Command.reply
}

func newRequests(c Command, o CompareOptions, pool []byte) *requests {
	rng := rand.New(rand.NewPCG(o.seed(), 0))
	space := o.keySpace(c)
	r := &requests{
		command: c,
		prefix:  space.prefix,
		keys:    space.keys,
		values:  load.NewValues(load.Options{ValueMin: space.valueSize, ValueMax: space.valueSize}, pool, rng),
		rng:     rng,
		key:     fmt.Appendf(nil, "$%d\r\n%s", len(space.prefix)+load.KeyDigits, space.prefix),
		want:    c.reply(space.valueSize),
	}
	if c.pops() || c.creates() { // no key twice
		scatter := load.NewPermutation(r.keys, o.seed())
		r.ordered, r.scatter = true, &scatter
	}
	return r
}

// append appends one request.
func (r *requests) append(dst []byte) []byte {
	if r.fixed != nil {
		return append(dst, r.fixed...)
	}
	if r.command == Ping {
		return append(dst, "*1\r\n$4\r\nPING\r\n"...)
	}
	return append(r.appendOnStrings(dst), "\r\n"...)
}

func (r *requests) appendKey(dst []byte) []byte {
	count := r.keys
	if r.subset != nil {
		count = int64(len(r.subset))
	}
	n := r.at
	if r.ordered {
		r.at = (r.at + 1) % count
		if r.scatter != nil {
			n = r.scatter.Apply(n)
		}
	} else {
		n = r.rng.Int64N(count)
	}
	if r.subset != nil {
		n = r.subset[n]
	}
	r.last = n
	return load.AppendPadded(append(dst, r.key...), n)
}

// replyKind is what a scanned reply was.
type replyKind int

const (
	replyPartial replyKind = iota // more bytes are needed
	replyValue
	replyNil
	replyError
	replyBroken // not the protocol, or a kind that no command here gets
)

// scanReply finds the first reply in b and its length in bytes.
func scanReply(b []byte) (n int, kind replyKind) {
	if len(b) == 0 {
		return 0, replyPartial
	}
	end := bytes.IndexByte(b, '\n')
	switch b[0] {
	case '+', ':', '-', '_', '$', '*':
	default:
		return 0, replyBroken
	}
	if end < 0 {
		return 0, replyPartial
	}
	if end < 2 || b[end-1] != '\r' {
		return 0, replyBroken
	}
	switch b[0] {
	case '-':
		return end + 1, replyError
	case '_':
		return end + 1, replyNil
	case '$':
		return scanBulk(b, end)
	case '*':
		return scanArray(b, end)
	}
	return end + 1, replyValue
}

// scanBulk ends the scan of a bulk string whose first line ends at end.
func scanBulk(b []byte, end int) (int, replyKind) {
	if b[1] == '-' {
		return end + 1, replyNil
	}
	size, ok := scanSize(b[1 : end-1])
	if !ok {
		return 0, replyBroken
	}
	n := end + 1 + size + 2
	if len(b) < n {
		return 0, replyPartial
	}
	return n, replyValue
}

// scanArray ends the scan of an array whose first line ends at end. An empty one is what a missing hash has, so it is nil.
func scanArray(b []byte, end int) (int, replyKind) {
	count, ok := scanSize(b[1 : end-1])
	if !ok {
		return 0, replyBroken
	}
	at := end + 1
	for range count {
		if at < len(b) && b[at] == '*' { // no command here gets one within another
			return 0, replyBroken
		}
		n, kind := scanReply(b[at:])
		if kind == replyPartial || kind == replyBroken {
			return 0, kind
		}
		at += n
	}
	if count == 0 {
		return at, replyNil
	}
	return at, replyValue
}

func scanSize(digits []byte) (size int, ok bool) {
	for _, c := range digits {
		if c < '0' || c > '9' || size > load.MaxValueSize {
			return 0, false
		}
		size = size*10 + int(c-'0')
	}
	return size, true
}
