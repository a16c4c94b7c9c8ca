package command

import (
	"math"
	"math/bits"

	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/resp"
)

func firstOrNil(all []element) resp.Value {
	if len(all) == 0 {
		return resp.Nil()
	}
	return resp.Bulk(all[0].name)
}

// drawing is SRANDMEMBER, HRANDFIELD and ZRANDMEMBER: https://redis.io/commands/hrandfield. A count gives different elements; a negative one
// asks for that many draws, each from all elements.
type drawing struct {
	shows  object.Type
	count  int64 // above the least integer
	values bool
	one    bool // without a count: the reply is no list
}

func parseRandomZSet(args [][]byte, db uint8) (Op, resp.Value) {
	return parseDrawing(object.TypeSortedSet, args, db)
}

func parseRandomMember(args [][]byte, db uint8) (Op, resp.Value) {
	if len(args) > 3 {
		return nil, resp.ErrSyntax.Value()
	}
	return parseDrawing(object.TypeSet, args, db)
}

func parseRandomField(args [][]byte, db uint8) (Op, resp.Value) {
	return parseDrawing(object.TypeHash, args, db)
}

func parseDrawing(t object.Type, args [][]byte, db uint8) (Op, resp.Value) {
	if len(args) == 2 {
		o := drawing{shows: t, count: 1, one: true}
		return o.on(args[1], db), resp.Value{}
	}
	word := "withvalues"
	if t == object.TypeSortedSet {
		word = "withscores"
	}
	n, ok := resp.ParseInt(args[2])
	switch {
	case !ok:
		return nil, resp.ErrNotInteger.Value()
	case n == math.MinInt64:
		return nil, resp.NotInRange(-math.MaxInt64, math.MaxInt64).Value()
	case len(args) > 4 || len(args) == 4 && !isWord(args[3], word):
		return nil, resp.ErrSyntax.Value()
	case len(args) == 4 && (n < -math.MaxInt64/2 || n > math.MaxInt64/2):
		return nil, resp.ErrOutOfRange.Value()
	}
	o := drawing{shows: t, count: n, values: len(args) == 4}
	if n < -drawMax || n > drawMax {
		return onWholeKey(t, args[1], db, o.eval), resp.Value{}
	}
	return o.on(args[1], db), resp.Value{}
}

// on returns the operation for a count of up to drawMax.
func (o *drawing) on(key []byte, db uint8) Op {
	op := onLongKey(o.shows, key, db, o.eval, o.evalLong)
	op.elements[0].Sample = uint16(max(o.count, 0)) // draws that may repeat an element need all
	return op
}

func (o *drawing) eval(in *object.Input, k *object.KeyState, m *object.Mutation) resp.Value {
	all := liveElements(k, o.shows)
	if o.count >= 0 {
		all = choose(in.Rand, all, o.count)
	} else if len(all) > 0 {
		if -o.count <= drawnMax/drawnCost && !m.Fits(int(-o.count)*drawnCost) {
			return resp.Value{}
		}
		var ok bool
		if all, ok = drawEach(in.Rand, all, -o.count); !ok {
			return resp.ErrOutOfRange.Value()
		}
	}
	return o.reply(all)
}

func (o *drawing) reply(all []element) resp.Value {
	switch {
	case o.one:
		return firstOrNil(all)
	case !o.values:
		return resp.Array(nameReplies(all)...)
	}
	pairs := make([]resp.Value, 0, 2*len(all))
	for _, e := range all {
		value := resp.Bulk(e.value)
		if o.shows == object.TypeSortedSet {
			value = resp.Double(object.Score(e.value))
		}
		pairs = append(pairs, resp.Bulk(e.name), value)
	}
	return resp.Pairs(pairs...)
}

func nameReplies(all []element) []resp.Value {
	elems := make([]resp.Value, len(all))
	for i := range all {
		elems[i] = resp.Bulk(all[i].name)
	}
	return elems
}

// choose returns count of the elements, or all when there are not so many. It puts them first in all (Fisher and Yates).
func choose(seed uint64, all []element, count int64) []element {
	if count >= int64(len(all)) {
		return all
	}
	for i := range int(count) {
		j := i + below(len(all)-i, draw(seed, i))
		all[i], all[j] = all[j], all[i]
	}
	return all[:count]
}

// below makes a number from 0 to n-1 out of 64 random bits (Lemire, "Fast Random Integer Generation in an Interval", 2019,
// without the step that removes a bias of n in 2^64).
func below(n int, random uint64) int {
	high, _ := bits.Mul64(random, uint64(n))
	return int(high)
}

// drawnMax bounds the reply to a negative count, in bytes: a few bytes of a request could ask for any number of copies of a large
// element.
const drawnMax = 256 << 20

// drawnCost is about what an element of a reply takes beside its bytes.
const drawnCost = 64

// drawEach returns count elements, each drawn from all; false when the reply would be too long.
func drawEach(seed uint64, all []element, count int64) ([]element, bool) {
	if count > drawnMax/drawnCost {
		return nil, false
	}
	drawn := make([]element, count)
	size := 0
	for i := range drawn {
		drawn[i] = all[below(len(all), draw(seed, i))]
		if size += drawnCost + len(drawn[i].name) + len(drawn[i].value); size > drawnMax {
			return nil, false
		}
	}
	return drawn, true
}
