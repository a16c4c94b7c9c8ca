package corecmd

import (
	"bytes"
	"math"
	"strconv"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
)

// addZSet is ZADD and ZINCRBY: https://redis.io/commands/zadd. Like SADD it also writes a member that has its score already, unless the
// command changes nothing and object.Input.SkipsRedundant allows that. What NX, XX, GT and LT hold back is not written.
type addZSet struct {
	namedElements
	scores  []float64 // of the arguments, in their order
	options zaddOptions
}

type zaddOptions struct{ nx, xx, gt, lt, changed, increment bool }

// parseWord takes one option; false when the argument is none.
func (o *zaddOptions) parseWord(arg []byte) bool {
	switch {
	case command.IsWord(arg, "nx"):
		o.nx = true
	case command.IsWord(arg, "xx"):
		o.xx = true
	case command.IsWord(arg, "gt"):
		o.gt = true
	case command.IsWord(arg, "lt"):
		o.lt = true
	case command.IsWord(arg, "ch"):
		o.changed = true
	case command.IsWord(arg, "incr"):
		o.increment = true
	default:
		return false
	}
	return true
}

func parseZAdd(args [][]byte, db uint8) (command.Op, resp.Value) {
	return newAddZSet(args, db, zaddOptions{})
}
func parseZIncrBy(args [][]byte, db uint8) (command.Op, resp.Value) {
	return newAddZSet(args, db, zaddOptions{increment: true})
}

func newAddZSet(args [][]byte, db uint8, options zaddOptions) (command.Op, resp.Value) {
	o := &addZSet{options: options}
	pairs := args[2:]
	for len(pairs) > 0 && o.options.parseWord(pairs[0]) {
		pairs = pairs[1:]
	}
	switch {
	case len(pairs) == 0 || len(pairs)%2 != 0:
		return nil, resp.ErrSyntax.Value()
	case o.options.nx && o.options.xx:
		return nil, resp.ErrNXAndXX.Value()
	case o.options.nx && (o.options.gt || o.options.lt), o.options.gt && o.options.lt:
		return nil, resp.ErrGTLTNX.Value()
	case o.options.increment && len(pairs) > 2:
		return nil, resp.ErrOneIncrement.Value()
	}
	o.scores = make([]float64, len(pairs)/2)
	for i := range o.scores {
		var ok bool
		if o.scores[i], ok = resp.ParseFloat(pairs[2*i]); !ok {
			return nil, resp.ErrNotFloat.Value()
		}
	}
	o.fill(object.TypeSortedSet, args[1], db, pairs[1:], 2)
	return o, resp.Value{}
}

// memberWrite is what one command makes of a member that it names, maybe several times.
type memberWrite struct {
	score float64
	found bool
	write bool
}

// Eval implements Op.
func (o *addZSet) Eval(in *object.Input, v *object.View, m *object.Mutation) resp.Value {
	k := &v.Keys[0]
	if err := command.Mismatch(k, object.TypeSortedSet); err != "" {
		return err.Value()
	}
	members := make([]memberWrite, len(o.elements))
	for i := range o.elements {
		var value []byte
		value, members[i].found = k.Element(o.elements[i].Sub)
		members[i].score = object.Score(value)
	}
	added, updated, done := int64(0), int64(0), false
	latest := 0.0
	for i, score := range o.scores {
		w := &members[o.at(i)]
		was := *w
		if o.options.increment && was.found {
			if score += was.score; math.IsNaN(score) {
				return resp.ErrScoreNaN.Value()
			}
		}
		if !o.options.allow(was, score) {
			continue
		}
		*w = memberWrite{score: score, found: true, write: true}
		latest, done = score, true
		if !was.found {
			added++
		} else if score != was.score {
			updated++
		}
	}
	switch {
	case added+updated == 0 && in.SkipsRedundant():
	case o.options.increment && done && o.counts(in, latest):
		command.DropOthers(m, 0, k)
		m.AddToElement(0, o.elements[0].Sub, int64(o.scores[0]))
	default:
		o.write(k, members, m)
	}
	switch {
	case o.options.increment && !done:
		return resp.Nil()
	case o.options.increment:
		return resp.Double(latest)
	case o.options.changed:
		return resp.Int(added + updated)
	}
	return resp.Int(added)
}

// allow reports whether the options let a score be written where another may be.
func (o *zaddOptions) allow(was memberWrite, score float64) bool {
	if !was.found {
		return !o.xx
	}
	return !o.nx && (!o.gt || score > was.score) && (!o.lt || score < was.score)
}

// counts reports whether the increment is written as one, so that those on two sides of a split add up. Where there is no other side,
// or a number is no integer, the sum is written: of two such the later one stays.
func (o *addZSet) counts(in *object.Input, sum float64) bool {
	return !in.Alone && object.ScoreCounts(sum-o.scores[0], o.scores[0])
}

// write adds the scores to the mutation.
func (o *addZSet) write(k *object.KeyState, members []memberWrite, m *object.Mutation) {
	first := true
	values := make([]byte, 0, len(members)*object.ScoreLen)
	for i := range members {
		if !members[i].write {
			continue
		}
		if first {
			command.DropOthers(m, 0, k)
			first = false
		}
		from := len(values)
		values = object.AppendScore(values, members[i].score)
		m.SetElement(0, o.elements[i].Sub, values[from:len(values):len(values)])
	}
}

// notifyScores is the notifier of ZADD and ZINCRBY, which may write scores that stay the same.
func notifyScores(o *command.Noting, ts []command.Touch) {
	switch {
	case !ts[0].Altered:
	case o.Op.(*addZSet).options.increment:
		o.Changed("zincr", ts)
	default:
		o.Changed("zadd", ts)
	}
}

// elementScore is the reply of ZSCORE.
func elementScore(value []byte, found bool) resp.Value {
	if !found {
		return resp.Nil()
	}
	return resp.Double(object.Score(value))
}

// byStoredScore is byRank for elements as they are stored.
func byStoredScore(a, b command.Element) int {
	if c := bytes.Compare(a.Value, b.Value); c != 0 {
		return c
	}
	return byName(a, b)
}

// scannedScore is a score as ZSCAN returns it. For a large sorted set, Redis still prints 17 digits there.
func scannedScore(f float64, packed bool) []byte {
	if packed || math.IsInf(f, 0) {
		return resp.AppendDouble(nil, f)
	}
	return strconv.AppendFloat(nil, f, 'g', 17, 64)
}
