package command

import (
	"bytes"
	"math"
	"slices"

	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/resp"
)

// aggregate makes one score out of two.
type aggregate func(a, b float64) float64

// addScores gives 0 for two infinities that cancel out, as Redis does.
func addScores(a, b float64) float64 {
	if sum := a + b; !math.IsNaN(sum) {
		return sum
	}
	return 0
}

// The lesser and the greater score; the first one where the other is no number.
func lesserScore(a, b float64) float64 {
	if b < a {
		return b
	}
	return a
}

func greaterScore(a, b float64) float64 {
	if b > a {
		return b
	}
	return a
}

// weighted is a source of a combination: members sorted by name, and what their scores are multiplied by.
type weighted struct {
	members []zsetMember
	weight  float64
}

// score gives 0 for the product of 0 and an infinity, as Redis does.
func (w *weighted) score(i int) float64 {
	if s := w.members[i].score * w.weight; !math.IsNaN(s) {
		return s
	}
	return 0
}

// zsetCombination combines sorted sets, and sets as if all their members had the score 1. Its result is sorted by name.
type zsetCombination func(sets []weighted, a aggregate) []zsetMember

// bySize sorts the sources as Redis does before it adds their scores up: the order of sums shows in the last digits.
func bySize(sets []weighted) {
	slices.SortStableFunc(sets, func(a, b weighted) int { return len(a.members) - len(b.members) })
}

// uniteZSet is ZUNION: https://redis.io/commands/zunion
func uniteZSet(sets []weighted, a aggregate) []zsetMember {
	bySize(sets)
	var all []zsetMember
	for i := range sets {
		for j, m := range sets[i].members {
			all = append(all, zsetMember{m.name, sets[i].score(j)})
		}
	}
	slices.SortStableFunc(all, func(a, b zsetMember) int { return bytes.Compare(a.name, b.name) })
	kept := all[:0]
	for _, m := range all {
		if last := len(kept) - 1; last >= 0 && bytes.Equal(kept[last].name, m.name) {
			kept[last].score = a(kept[last].score, m.score)
			continue
		}
		kept = append(kept, m)
	}
	return kept
}

// intersectZSet is ZINTER: https://redis.io/commands/zinter
func intersectZSet(sets []weighted, a aggregate) []zsetMember {
	bySize(sets)
	all := make([]zsetMember, len(sets[0].members))
	for i, m := range sets[0].members {
		all[i] = zsetMember{m.name, sets[0].score(i)}
	}
	for i := range sets[1:] {
		other := &sets[1+i]
		all = matching(all, other.members, true, func(m *zsetMember, score float64) { m.score = a(m.score, score*other.weight) })
	}
	return all
}

// subtractZSet is ZDIFF: https://redis.io/commands/zdiff
func subtractZSet(sets []weighted, _ aggregate) []zsetMember {
	all := sets[0].members
	for _, other := range sets[1:] {
		all = matching(all, other.members, false, nil)
	}
	return all
}

// matching returns what of a is in b, or what is not. found is called for each member that is, with its score in b.
func matching(a, b []zsetMember, inBoth bool, found func(m *zsetMember, score float64)) []zsetMember {
	kept := make([]zsetMember, 0, len(a))
	for _, m := range a {
		for len(b) > 0 && bytes.Compare(b[0].name, m.name) < 0 {
			b = b[1:]
		}
		same := len(b) > 0 && bytes.Equal(b[0].name, m.name)
		if same != inBoth {
			continue
		}
		if same {
			found(&m, b[0].score)
		}
		kept = append(kept, m)
	}
	return kept
}

// combineZSet is ZUNION, ZINTER, ZDIFF and ZINTERCARD, and what stores the first three.
type combineZSet struct {
	sources
	zsetForm
	weights   []float64 // nil for 1 each
	aggregate aggregate
	scores    bool
	limit     int64
	bad       resp.Error // what is wrong with the options: Redis looks at the keys first
}

// zsetForm is what the name of such a command says.
type zsetForm struct {
	name    string
	combine zsetCombination
	store   bool // the first key is the target
	count   bool // the reply is a number
	plain   bool // no weights, no aggregate
}

func (f zsetForm) parse(args [][]byte, db uint8) (Op, resp.Value) {
	first := 1 // which key is the first source
	if !f.store {
		first = 0
	}
	at := 1 + first
	n, ok := resp.ParseInt(args[at])
	switch {
	case !ok:
		return nil, resp.ErrNotInteger.Value()
	case n < 1:
		return nil, resp.NeedsInputKey(f.name).Value()
	case n > int64(len(args)-at-1):
		return nil, resp.ErrSyntax.Value()
	}
	o := &combineZSet{zsetForm: f, aggregate: addScores, limit: math.MaxInt64}
	names := args[at+1 : at+1+int(n)]
	o.bad = o.parseOptions(args[at+1+int(n):], int(n))
	if f.store {
		names = slices.Concat(args[1:2], names)
	}
	o.fill(names, first, db)
	return o, resp.Value{}
}

func (o *combineZSet) parseOptions(options [][]byte, keys int) resp.Error {
	for len(options) > 0 {
		switch {
		case !o.plain && len(options) > keys && isWord(options[0], "weights"):
			o.weights = make([]float64, keys)
			for i := range o.weights {
				var ok bool
				if o.weights[i], ok = resp.ParseFloat(options[1+i]); !ok {
					return resp.ErrWeightNotFloat
				}
			}
			options = options[1+keys:]
		case !o.plain && len(options) > 1 && isWord(options[0], "aggregate"):
			switch {
			case isWord(options[1], "sum"):
				o.aggregate = addScores
			case isWord(options[1], "min"):
				o.aggregate = lesserScore
			case isWord(options[1], "max"):
				o.aggregate = greaterScore
			default:
				return resp.ErrSyntax
			}
			options = options[2:]
		case !o.store && !o.count && isWord(options[0], "withscores"):
			o.scores, options = true, options[1:]
		case o.count && len(options) > 1 && isWord(options[0], "limit"):
			n, ok := resp.ParseInt(options[1])
			if !ok || n < 0 {
				return resp.ErrNegativeLimit
			}
			if o.limit = n; n == 0 { // none
				o.limit = math.MaxInt64
			}
			options = options[2:]
		default:
			return resp.ErrSyntax
		}
	}
	return ""
}

// Eval implements Op.
func (o *combineZSet) Eval(_ *object.Input, v *object.View, m *object.Mutation) resp.Value {
	o.beginLookups()
	sets := make([]weighted, o.named()-o.first)
	for i := range sets {
		k := &v.Keys[o.at(o.first+i)]
		o.addLookup(k)
		if t := k.Type(); t != object.TypeNone && t != object.TypeSet && t != object.TypeSortedSet {
			return resp.ErrWrongType.Value()
		}
	}
	if o.bad != "" {
		return o.bad.Value()
	}
	for i := range sets {
		sets[i] = weighted{members: membersByName(&v.Keys[o.at(o.first+i)]), weight: 1}
		if o.weights != nil {
			sets[i].weight = o.weights[i]
		}
	}
	all := o.zsetForm.combine(sets, o.aggregate)
	if o.count {
		return resp.Int(min(int64(len(all)), o.limit))
	}
	if o.store {
		return storeZSet(m, 0, &v.Keys[0], all)
	}
	slices.SortFunc(all, byRank)
	return zsetReply(all, o.scores)
}
