package corecmd

import (
	"math"
	"math/bits"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
)

func firstOrNil(all []command.Element) resp.Value {
	if len(all) == 0 {
		return resp.Nil()
	}
	return resp.Bulk(all[0].Name)
}

// drawing is SRANDMEMBER, HRANDFIELD and ZRANDMEMBER: https://redis.io/commands/hrandfield. A count gives different elements; a negative one
// asks for that many draws, each from all elements.
type drawing struct {
	sampling
	command.Tally
	count  int64 // above the least integer
	values bool
	one    bool // without a count: the reply is no list
}

func parseRandomZSet(args [][]byte, db uint8) (command.Op, resp.Value) {
	return parseDrawing(object.TypeSortedSet, args, db)
}

func parseRandomMember(args [][]byte, db uint8) (command.Op, resp.Value) {
	if len(args) > 3 {
		return nil, resp.ErrSyntax.Value()
	}
	return parseDrawing(object.TypeSet, args, db)
}

func parseRandomField(args [][]byte, db uint8) (command.Op, resp.Value) {
	return parseDrawing(object.TypeHash, args, db)
}

func parseDrawing(t object.Type, args [][]byte, db uint8) (command.Op, resp.Value) {
	if len(args) == 2 {
		o := &drawing{count: 1, one: true}
		o.picking(t, args[1], db, 1)
		return o, resp.Value{}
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
	case len(args) > 4 || len(args) == 4 && !command.IsWord(args[3], word):
		return nil, resp.ErrSyntax.Value()
	case len(args) == 4 && (n < -math.MaxInt64/2 || n > math.MaxInt64/2):
		return nil, resp.ErrOutOfRange.Value()
	}
	o := &drawing{count: n, values: len(args) == 4}
	o.picking(t, args[1], db, n)
	return o, resp.Value{}
}

// Eval implements Op.
func (o *drawing) Eval(in *object.Input, v *object.View, m *object.Mutation) resp.Value {
	k := &v.Keys[0]
	o.LookUp(k)
	if err := command.Mismatch(k, o.shows); err != "" {
		return err.Value()
	}
	if o.count < 0 && k.Exists() {
		if -o.count > drawnMax/drawnCost {
			return resp.ErrOutOfRange.Value()
		}
		if !m.Fits(int(-o.count) * drawnCost) {
			return resp.Value{}
		}
	}
	picked, ok := o.pick(k, o.count, in.Rand, m)
	if !ok {
		return resp.Value{}
	}
	size := 0
	for _, e := range picked {
		size += drawnCost + len(e.Name) + len(e.Value)
	}
	if o.count < 0 && size > drawnMax {
		return resp.ErrOutOfRange.Value()
	}
	return o.reply(picked)
}

func (o *drawing) reply(all []command.Element) resp.Value {
	switch {
	case o.one:
		return firstOrNil(all)
	case !o.values:
		return resp.Array(nameReplies(all)...)
	}
	pairs := make([]resp.Value, 0, 2*len(all))
	for _, e := range all {
		value := resp.Bulk(e.Value)
		if o.shows == object.TypeSortedSet {
			value = resp.Double(object.Score(e.Value))
		}
		pairs = append(pairs, resp.Bulk(e.Name), value)
	}
	return resp.Pairs(pairs...)
}

func nameReplies(all []command.Element) []resp.Value {
	elems := make([]resp.Value, len(all))
	for i := range all {
		elems[i] = resp.Bulk(all[i].Name)
	}
	return elems
}

// choose is pick for all elements of a key. It puts different elements first in all, in random order (Fisher and Yates).
func choose(seed uint64, all []command.Element, count int64) []command.Element {
	if len(all) == 0 {
		return all
	}
	if count < 0 {
		drawn := make([]command.Element, -count)
		for i := range drawn {
			drawn[i] = all[below(len(all), object.Draw(seed, i))]
		}
		return drawn
	}
	count = min(count, int64(len(all)))
	for i := range int(count) {
		j := i + below(len(all)-i, object.Draw(seed, i))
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

// sampling is the read set of an operation on a sample of one key.
type sampling struct {
	command.OneKey
	shows    object.Type
	sample   object.Sample
	elements [1]object.ElementRef
}

// fill is called once, when o is where it will stay.
func (o *sampling) fill(t object.Type, key []byte, db uint8, s object.Sample) {
	s.Kind = command.ElementKind(t)
	o.OneKey, o.shows, o.sample = command.OnKey(key, db), t, s
	o.elements[0].Sample = &o.sample
}

// Reads implements Op.
func (o *sampling) Reads() object.ReadSet {
	return object.ReadSet{Keys: o.Keys[:], Elements: o.elements[:]}
}

// drawMax is the largest count for which only the picked elements are read. They come from one window of names, which has several times as many.
const drawMax = 10_000

// picking is fill for the count of a random pick.
func (o *sampling) picking(t object.Type, key []byte, db uint8, count int64) {
	o.fill(t, key, db, object.Sample{Pick: true, Most: int(max(-count, count+count/2))}) // some may be equal
	switch {
	case count == 0:
		o.elements[0] = object.ElementRef{Count: true}
	case count < -drawMax || count > drawMax:
		o.elements[0] = command.LiveRef(0)
	}
}

// pick returns count different elements, or all if there are not so many. A negative count asks for independent picks. It returns false if
// too few of the sample are alive or different: then the sample grows, and m says so.
func (o *sampling) pick(k *object.KeyState, count int64, random uint64, m *object.Mutation) (picked []command.Element, ok bool) {
	if k.SeesAll() {
		return choose(random, command.LiveElements(k, o.shows), count), true
	}
	if !k.Exists() {
		return nil, true
	}
	n, seen := max(count, -count), make(map[string]bool)
	for _, sub := range o.sample.Subs {
		if value, lives := k.Element(sub); lives && !seen[string(sub)] && int64(len(picked)) < n {
			picked, seen[string(sub)] = append(picked, command.Element{Name: sub[1:], Value: value}), count > 0
		}
	}
	if int64(len(picked)) == n {
		return picked, true
	}
	if o.sample.Subs, o.sample.Most = nil, 2*o.sample.Most; o.sample.Most > 4*drawMax {
		o.elements[0] = command.LiveRef(0)
	}
	m.ReadMore()
	return nil, false
}
