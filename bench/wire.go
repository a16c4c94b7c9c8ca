package bench

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"strings"

	"github.com/rondokv/rondo/bench/load"
	"github.com/rondokv/rondo/bench/raw"
)

// requests writes the requests of one cell. They allocate nothing, so that the
// client stays cheaper than the servers it measures.
type requests struct {
	commandRow
	pieces  []piece
	subset  []int64           // the numbers to choose from; nil = all of the key space
	chooser load.Chooser      // of keys that are not ordered; nil = uniform
	ordered bool              // in order instead of uniformly
	at      int64             // the next ordered one
	scatter *load.Permutation // where the ordered ones lie; nil = in a row
	spare   int64             // the member that a refill adds
	keyed   bool              // a value follows from its key
	last    int64             // number of the latest key
	values  *load.Values
	rng     *rand.Rand
	want    []byte // what each reply begins with; nil = any value
}

// piece is a part of a request: bytes that never change, then bytes that do.
type piece struct {
	fixed []byte
	vary  func(dst []byte) []byte // nil in the last piece
}

func newRequests(c Command, o Options, pool []byte) *requests {
	r := &requests{commandRow: o.row(c), rng: rand.New(rand.NewPCG(seed, 0))}
	r.values = load.NewValues(load.Options{ValueMin: r.space.valueSize, ValueMax: r.space.valueSize}, pool, r.rng)
	if c.pops() || c.creates() { // no key twice
		scatter := load.NewPermutation(r.space.keys, seed)
		r.ordered, r.scatter = true, &scatter
	}
	return r.compile(r.request)
}

// compile makes r send the request that words describe, and returns r. Words in angle brackets vary: <key>, <value>, <score>, and the
// name of an element, which is <old> (any that was loaded), <new>, <spare> (r.spare) or <next> (0, 1, 2... within the request).
// <near> is an account in the slot of a <key>, so the connection's node serves it. <far> is an account in any slot.
func (r *requests) compile(words string) *requests {
	args := strings.Fields(words)
	fixed, next := fmt.Appendf(nil, "*%d\r\n", len(args)), int64(0)
	bulk := func(prefix string, size int, vary func([]byte) []byte) {
		r.pieces = append(r.pieces, piece{fmt.Appendf(fixed, "$%d\r\n%s", len(prefix)+size, prefix), vary})
		fixed = []byte("\r\n")
	}
	number := func(prefix string, n func() int64) {
		bulk(prefix, load.KeyDigits, func(dst []byte) []byte { return load.AppendPadded(dst, n()) })
	}
	r.pieces, r.want = nil, r.reply(words)
	for _, word := range args {
		switch word {
		case "<key>":
			number(r.space.prefix, r.nextKey)
		case "<near>":
			bulk("account:{"+r.space.prefix, load.KeyDigits+1, func(dst []byte) []byte { return append(load.AppendPadded(dst, r.nextKey()), '}') })
		case "<far>":
			number("account:", func() int64 { return r.rng.Int64N(r.space.keys) })
		case "<value>":
			bulk("", r.space.valueSize, r.appendValue)
		case "<score>":
			number("", func() int64 { return r.rng.Int64N(maxScore) })
		case "<old>":
			number("element:", func() int64 { return r.rng.Int64N(elementsEach) })
		case "<new>":
			number("element:", func() int64 { return elementsEach + r.rng.Int64N(newMembers) })
		case "<spare>":
			number("element:", func() int64 { return r.spare })
		case "<next>":
			n := next
			number("element:", func() int64 { return n })
			next++
		default:
			fixed = fmt.Appendf(fixed, "$%d\r\n%s\r\n", len(word), word)
		}
	}
	r.pieces = append(r.pieces, piece{fixed: fixed})
	return r
}

// reply is what each reply to a request begins with when the request did what its cell is named for; nil = any value.
func (r *requests) reply(words string) []byte {
	switch verb, _, _ := strings.Cut(words, " "); {
	case r.command == GetMiss:
		return []byte("$-1\r\n")
	case r.command == IncrHot, r.command == Transfer:
		return []byte(":")
	case verb == "SET":
		return []byte("+OK\r\n")
	case verb == "GET":
		return fmt.Appendf(nil, "$%d\r\n", r.space.valueSize)
	case verb == "INCR", verb == "EXPIRE", verb == "DEL":
		return []byte(":1\r\n")
	}
	return nil
}

// Append implements raw.Requests.
func (r *requests) Append(dst []byte) ([]byte, int64) { return r.append(dst), 0 }

// Expects implements raw.Requests.
func (r *requests) Expects(_ int64, reply []byte) bool {
	if r.want == nil {
		return !raw.IsNil(reply)
	}
	return bytes.HasPrefix(reply, r.want)
}

// append appends one request.
func (r *requests) append(dst []byte) []byte {
	for _, p := range r.pieces {
		dst = append(dst, p.fixed...)
		if p.vary != nil {
			dst = p.vary(dst)
		}
	}
	return dst
}

// nextKey chooses the number of a key.
func (r *requests) nextKey() int64 {
	count := r.space.keys
	if r.subset != nil {
		count = int64(len(r.subset))
	}
	n := r.at
	if r.ordered {
		r.at = (r.at + 1) % count
		if r.scatter != nil {
			n = r.scatter.Apply(n)
		}
	} else if r.chooser != nil {
		n = r.chooser.Next()
	} else {
		n = r.rng.Int64N(count)
	}
	if r.subset != nil {
		n = r.subset[n]
	}
	r.last = n
	return n
}

func (r *requests) appendValue(dst []byte) []byte {
	if r.keyed {
		return append(dst, r.values.Of(r.last)...)
	}
	return append(dst, r.values.Next()...)
}
