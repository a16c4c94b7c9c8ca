package bench

import (
	"context"
	"errors"
	"strconv"

	"github.com/rondokv/rondo/bench/load"
)

// Commands on hashes and sets. Each has keys of its own, a tenth of those of strings, with elementsEach elements each, which are loaded when
// the first cell needs them.
const (
	HSet      Command = "hset"      // a field that is there gets another value
	HGet      Command = "hget"      // one field
	HGetAll   Command = "hgetall"   // all fields
	SAdd      Command = "sadd"      // a member that is new, but for one in a hundred thousand
	SIsMember Command = "sismember" // a member that is there
	SPop      Command = "spop"      // one of elementsEach members; see side.refill
)

const (
	elementsEach = 10
	newMembers   = 1_000_000 // of each set, for SADD to choose from
)

// Commands that prepare a cell and are not measured.
const (
	loadHash Command = "load hash"
	loadSet  Command = "load set"
	refill   Command = "refill" // a new member
)

// collection is what the keys of a command begin with that is on hashes or sets; empty for other commands.
func (c Command) collection() string {
	switch c {
	case HSet, HGet, HGetAll, loadHash:
		return "hash:"
	case SAdd, SIsMember, loadSet:
		return "set:"
	case SPop:
		return "pop:"
	}
	return c.queueCollection()
}

// collections is how many keys the commands on hashes and sets have.
func (o CompareOptions) collections() int64 { return max(o.Keys/elementsEach, 1) }

// fieldSize is the length of a field's value: shorter than a string's, as what a program keeps in one field is.
func (o CompareOptions) fieldSize() int { return max(o.ValueSize/5, 1) }

// appendOnElements appends a request on a hash or a set, but for its last line end.
func (r *requests) appendOnElements(dst []byte) []byte {
	switch r.command {
	case HSet:
		dst = r.appendKey(append(dst, "*4\r\n$4\r\nHSET\r\n"...))
		return r.appendValue(appendElement(dst, r.rng.Int64N(elementsEach)))
	case HGet:
		dst = r.appendKey(append(dst, "*3\r\n$4\r\nHGET\r\n"...))
		return appendElement(dst, r.rng.Int64N(elementsEach))
	case HGetAll:
		return r.appendKey(append(dst, "*2\r\n$7\r\nHGETALL\r\n"...))
	case SAdd:
		dst = r.appendKey(append(dst, "*3\r\n$4\r\nSADD\r\n"...))
		return appendElement(dst, elementsEach+r.rng.Int64N(newMembers))
	case SIsMember:
		dst = r.appendKey(append(dst, "*3\r\n$9\r\nSISMEMBER\r\n"...))
		return appendElement(dst, r.rng.Int64N(elementsEach))
	case SPop:
		return r.appendKey(append(dst, "*2\r\n$4\r\nSPOP\r\n"...))
	case refill:
		return r.appendRefill(dst)
	case loadHash:
		dst = append(strconv.AppendInt(append(dst, '*'), 2+2*elementsEach, 10), "\r\n$4\r\nHSET\r\n"...)
		dst = r.appendKey(dst)
		for i := range int64(elementsEach) {
			dst = r.appendValue(appendElement(dst, i))
		}
	case loadSet:
		dst = append(strconv.AppendInt(append(dst, '*'), 2+elementsEach, 10), "\r\n$4\r\nSADD\r\n"...)
		dst = r.appendKey(dst)
		for i := range int64(elementsEach) {
			dst = appendElement(dst, i)
		}
	default:
		return r.appendOnQueues(dst)
	}
	return dst
}

// appendElement appends the name of a field or a member after what stands before it.
func appendElement(dst []byte, n int64) []byte {
	return load.AppendPadded(append(dst, "\r\n$20\r\nelement:"...), n)
}

func (r *requests) appendValue(dst []byte) []byte {
	v := r.values.Next()
	if r.keyed {
		v = r.values.Of(r.last)
	}
	dst = strconv.AppendInt(append(dst, "\r\n$"...), int64(len(v)), 10)
	return append(append(dst, "\r\n"...), v...)
}

// prepare loads the collections or large values that a command needs, unless they are there, and lets the server do what it put off.
func (s *side) prepare(ctx context.Context, c Command) error {
	family := c.collection()
	if c.large() {
		family = largeFamily
	}
	if family == "" || s.loaded[family] {
		return nil
	}
	r := newRequests(loads(family), *s.o, s.pool)
	r.key, r.keys, r.ordered = s.reqs.key, s.reqs.keys, true // pops have keys of their own
	if err := s.fillWith(ctx, r, r.keys); err != nil {
		return err
	}
	s.loaded[family] = true
	return nil
}

// refill gives each key that a pop took an element from a new one. So each has elementsEach when its turn comes, and what adding them costs is in
// no figure: the server is quiet before and after. Keys that DEL took are set again in the same way.
func (s *side) refill(ctx context.Context) error {
	if s.popped == 0 {
		return nil
	}
	later, err := s.settle(ctx)
	if err != nil {
		return err
	}
	s.putOff += later
	command := refill
	if s.reqs.command == Del {
		command = Set
	}
	r := newRequests(command, *s.o, s.pool)
	r.prefix, r.key, r.keys = s.reqs.prefix, s.reqs.key, s.reqs.keys
	r.ordered, r.scatter, r.member = true, s.reqs.scatter, elementsEach+s.refills
	r.at = (s.reqs.at + r.keys - s.popped) % r.keys
	s.refills++
	return s.fillWith(ctx, r, s.popped)
}

func (s *side) fillWith(ctx context.Context, r *requests, count int64) error {
	res, err := s.client.run(ctx, rawLoad{requests: []*requests{r}, pipeline: fillDepth, count: count})
	if err = errors.Join(err, res.check()); err != nil {
		return err
	}
	_, err = s.settle(ctx)
	return err
}
