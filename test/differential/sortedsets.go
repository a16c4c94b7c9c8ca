package differential

import (
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
)

// rankedTag begins the names of the keys that are mostly sorted sets.
const rankedTag = "{t}z"

func (g *generator) rankedKey() string { return g.typedKey(rankedTag, 3, "z") }

func (g *generator) rankedKeys(n int) []string { return severalOf(g.rankedKey, n) }

func rankedAnd(more ...func(*generator) string) func(*generator) []string {
	return keyed((*generator).rankedKey, more...)
}

func rankedElements(g *generator) []string { return append([]string{g.rankedKey()}, g.elements(5)...) }

// rankedSources makes the numbered keys of ZUNION and its like, sets among them.
func (g *generator) rankedSources() []string {
	keys := make([]string, g.some(4))
	for i := range keys {
		if keys[i] = g.rankedKey(); g.chance(20) {
			keys[i] = g.setKey()
		}
	}
	count := strconv.Itoa(len(keys))
	if g.chance(4) {
		count = pick(g, []string{"0", "-1", "abc", "9", "1"})
	}
	return append([]string{count}, keys...)
}

func (g *generator) score() string {
	switch n := g.rnd.IntN(100); {
	case n < 60:
		return strconv.Itoa(g.rnd.IntN(10) - 3)
	case n < 80:
		return strconv.FormatFloat(float64(g.rnd.IntN(100))/8, 'g', -1, 64)
	case n < 84:
		return pick(g, []string{"-0", "-0.0", "inf", "-inf", "1e17", "4611686018427387904", "0.1", "3.14", "1e-5", "123456789012"})
	}
	return g.float()
}

func (g *generator) scoreBound() string {
	return pick(g, []string{"", "", "", "("}) + pick(g, []string{"-inf", "+inf", g.score(), g.score(), g.score(), g.score()})
}

func (g *generator) nameBound() string {
	if g.chance(5) {
		return pick(g, []string{"", "f1", "+x", "-\x00", "5"})
	}
	return pick(g, []string{"-", "+", "[" + g.element(), "(" + g.element(), "[" + g.element(), "[f2", "(f1", "["})
}

// rankedPairs makes the arguments of ZADD.
func rankedPairs(g *generator) []string {
	args := []string{g.rankedKey()}
	if g.chance(1) {
		for i, name := range g.many() {
			args = append(args, strconv.Itoa(i%50), name)
		}
		return args
	}
	if g.chance(40) {
		for range g.some(3) {
			args = append(args, pick(g, []string{"NX", "XX", "GT", "LT", "CH", "CH", "INCR", "nx", "ch"}))
		}
	}
	same := g.score()
	for range g.some(4) {
		if g.chance(60) {
			same = g.score()
		}
		args = append(args, same, g.element())
	}
	return args
}

func (g *generator) limit() []string {
	number := func() string { return pick(g, []string{"0", "0", "1", "2", "5", "-1", "-1", "100", "abc"}) }
	return pick(g, [][]string{nil, nil, nil, {"LIMIT", number(), number()}, {"limit", "0", number()}, {"LIMIT", "1"}})
}

func (g *generator) withScores() []string {
	return pick(g, [][]string{nil, nil, {"WITHSCORES"}, {"WITHSCORES"}, {"withscores"}, {"FOO"}, {"REV"}})
}

// rangeOf makes the ends of a range, as ZRANGE takes them, and its options.
func (g *generator) rangeOf() []string {
	switch g.rnd.IntN(3) {
	case 0:
		args := []string{g.scoreBound(), g.scoreBound(), "BYSCORE"}
		return slices.Concat(args, pick(g, [][]string{nil, {"REV"}}), g.limit())
	case 1:
		args := []string{g.nameBound(), g.nameBound(), "BYLEX"}
		return slices.Concat(args, pick(g, [][]string{nil, {"REV"}}), g.limit())
	}
	return slices.Concat([]string{g.rank(), g.rank()}, pick(g, [][]string{nil, nil, {"REV"}, {"LIMIT", "0", "1"}, {"LIMIT", "3", "-1"}}))
}

func (g *generator) rank() string {
	if g.chance(10) {
		return g.integer()
	}
	return strconv.Itoa(g.rnd.IntN(14) - 6)
}

// combining makes the sources and options of ZUNION and its like.
func (g *generator) combining() []string {
	args := g.rankedSources()
	if g.chance(30) {
		args = append(args, "WEIGHTS")
		for range len(args) - 2 {
			args = append(args, pick(g, []string{"1", "2", "0", "-1", "0.5", g.score()}))
		}
	}
	if g.chance(30) {
		args = append(args, "AGGREGATE", pick(g, []string{"SUM", "MIN", "MAX", "min", "FOO"}))
	}
	return args
}

func sortedSetCommands() []command {
	element, score, rank := (*generator).element, (*generator).score, (*generator).rank
	scores, names := (*generator).scoreBound, (*generator).nameBound
	and := func(make func(*generator) []string, more ...func(*generator) []string) func(*generator) []string {
		return func(g *generator) []string {
			args := make(g)
			for _, m := range more {
				args = append(args, m(g)...)
			}
			return args
		}
	}
	count := func(g *generator) []string {
		return pick(g, [][]string{nil, nil, {"1"}, {"2"}, {"0"}, {"100"}, {"-1"}, {"abc"}, {"1", "2"}})
	}
	return []command{
		{"ZADD", 30, rankedPairs},
		{"ZINCRBY", 8, rankedAnd(score, element)},
		{"ZREM", 8, rankedElements},
		{"ZSCORE", 6, rankedAnd(element)},
		{"ZMSCORE", 4, rankedElements},
		{"ZCARD", 5, rankedAnd()},
		{"ZCOUNT", 5, rankedAnd(scores, scores)},
		{"ZLEXCOUNT", 4, rankedAnd(names, names)},
		{"ZRANK", 5, rankedAnd(element)},
		{"ZREVRANK", 4, rankedAnd(element)},
		{"ZRANGE", 14, and(rankedAnd(), (*generator).rangeOf, (*generator).withScores)},
		{"ZREVRANGE", 4, and(rankedAnd(rank, rank), (*generator).withScores)},
		{"ZRANGEBYSCORE", 6, and(rankedAnd(scores, scores), (*generator).withScores, (*generator).limit)},
		{"ZREVRANGEBYSCORE", 5, and(rankedAnd(scores, scores), (*generator).limit, (*generator).withScores)},
		{"ZRANGEBYLEX", 5, and(rankedAnd(names, names), (*generator).limit)},
		{"ZREVRANGEBYLEX", 5, and(rankedAnd(names, names), (*generator).limit)},
		{"ZRANGESTORE", 6, and(func(g *generator) []string { return []string{g.rankedKey(), g.rankedKey()} }, (*generator).rangeOf)},
		{"ZREMRANGEBYRANK", 3, rankedAnd(rank, rank)},
		{"ZREMRANGEBYSCORE", 3, rankedAnd(scores, scores)},
		{"ZREMRANGEBYLEX", 3, rankedAnd(names, names)},
		{"ZPOPMIN", 5, and(rankedAnd(), count)},
		{"ZPOPMAX", 5, and(rankedAnd(), count)},
		{"ZMPOP", 6, func(g *generator) []string {
			keys := []string{g.rankedKey(), g.rankedKey()}
			args := append([]string{pick(g, []string{"2", "2", "2", "2", "1", "0", "3", "abc"})}, keys...)
			args = append(args, pick(g, []string{"MIN", "MAX", "min", "FOO"}))
			return append(args, pick(g, [][]string{nil, nil, {"COUNT", "2"}, {"count", "10"}, {"COUNT", "0"}, {"COUNT", "abc"}, {"COUNT"}, {"COUNT", "1", "COUNT", "2"}})...)
		}},
		{"ZRANDMEMBER", 5, func(g *generator) []string {
			return append(g.drawArguments(g.rankedKey()), pick(g, [][]string{nil, nil, {"WITHSCORES"}, {"withscores"}, {"FOO"}, {"WITHSCORES", "1"}})...)
		}},
		{"ZSCAN", 6, func(g *generator) []string { return g.scanElements(g.rankedKey()) }},
		{"ZUNION", 6, and((*generator).combining, (*generator).withScores)},
		{"ZINTER", 6, and((*generator).combining, (*generator).withScores)},
		{"ZDIFF", 6, and((*generator).rankedSources, (*generator).withScores)},
		{"ZINTERCARD", 4, func(g *generator) []string {
			return append(g.rankedSources(), pick(g, [][]string{nil, nil, {"LIMIT", "1"}, {"limit", "0"}, {"LIMIT"}, {"LIMIT", "-1"}, {"FOO", "1"}})...)
		}},
		{"ZUNIONSTORE", 6, and(rankedAnd(), (*generator).combining)},
		{"ZINTERSTORE", 6, and(rankedAnd(), (*generator).combining)},
		{"ZDIFFSTORE", 4, and(rankedAnd(), (*generator).rankedSources)},
	}
}

// byName says whether a command looks at a range of names.
func byName(args []string) bool {
	switch name := strings.ToUpper(args[0]); name {
	case "ZRANGEBYLEX", "ZREVRANGEBYLEX", "ZREMRANGEBYLEX", "ZLEXCOUNT":
		return true
	case "ZRANGE", "ZRANGESTORE":
		return slices.ContainsFunc(args, func(a string) bool { return strings.EqualFold(a, "BYLEX") })
	}
	return false
}

// withoutMinusZero is key with 0 for -0, also in what a whole iteration has seen.
func withoutMinusZero(r Reply) string {
	return strings.NewReplacer(`"-0"`, `"0"`, `"-0\"`, `"0\"`).Replace(r.key())
}

// allNumbers reports whether all elements are numbers that a double can have.
func allNumbers(elems []Reply) bool {
	return len(elems) > 0 && !slices.ContainsFunc(elems, func(r Reply) bool {
		_, err := strconv.ParseFloat(r.Text, 64)
		return err != nil
	})
}

// plusZero returns a list with 0 in place of each -0.
func plusZero(r Reply) Reply {
	r.Elems = slices.Clone(r.Elems)
	for i := range r.Elems {
		if r.Elems[i].Text == "-0" {
			r.Elems[i].Text = "0"
		}
	}
	return r
}

// NewLongSets makes a script on two sorted sets of some thousand members, longer than what a node reads whole.
func NewLongSets(port Port, seed uint64, steps int) (script []Step) {
	g := &generator{rnd: rand.New(rand.NewPCG(seed, uint64(port))), port: port}
	add := func(args ...string) { script = append(script, Step{Batch: len(script) / 10, Args: args}) }
	for i := range 12 {
		args := []string{"ZADD", rankedTag + strconv.Itoa(1+i%2)}
		for range 1000 {
			args = append(args, strconv.Itoa(g.rnd.IntN(3000)), "m"+strconv.Itoa(g.rnd.IntN(9000)))
		}
		add(args...)
	}
	rank := func() string { return strconv.Itoa(g.rnd.IntN(9000) - 4500) }
	bound := func() string { return pick(g, []string{"", "", "("}) + strconv.Itoa(g.rnd.IntN(3100)-50) }
	name := func() string { return "m" + strconv.Itoa(g.rnd.IntN(9000)) }
	limit := func() []string {
		return pick(g, [][]string{nil, {"LIMIT", strconv.Itoa(g.rnd.IntN(3)), "10"}, {"LIMIT", strconv.Itoa(g.rnd.IntN(2500)), "5"}})
	}
	for range steps {
		key := rankedTag + strconv.Itoa(g.some(2))
		switch g.rnd.IntN(20) {
		case 0, 1, 2:
			add("ZADD", key, strconv.Itoa(g.rnd.IntN(3000)), name())
		case 3:
			add("ZINCRBY", key, strconv.Itoa(g.rnd.IntN(100)-50), name())
		case 4:
			add("ZREM", key, name(), name())
		case 5, 6:
			add("ZRANK", key, name())
		case 7:
			add("ZREVRANK", key, name())
		case 8:
			add("ZCOUNT", key, bound(), bound())
		case 9, 10:
			from := g.rnd.IntN(9000) - 4500
			add("ZRANGE", key, strconv.Itoa(from), strconv.Itoa(from+g.rnd.IntN(20)), "WITHSCORES")
		case 11:
			add("ZREVRANGE", key, rank(), rank())
		case 12:
			add(slices.Concat([]string{"ZRANGEBYSCORE", key, bound(), bound()}, limit())...)
		case 13:
			add(slices.Concat([]string{"ZREVRANGEBYSCORE", key, bound(), bound(), "WITHSCORES"}, limit())...)
		case 14:
			add("ZPOPMIN", key, strconv.Itoa(g.some(5)))
		case 15:
			add("ZPOPMAX", key)
		case 16:
			from := g.rnd.IntN(9000) - 4500
			add("ZREMRANGEBYRANK", key, strconv.Itoa(from), strconv.Itoa(from+g.rnd.IntN(5)))
		case 17:
			from := g.rnd.IntN(3000)
			add("ZREMRANGEBYSCORE", key, strconv.Itoa(from), "("+strconv.Itoa(from+3))
		case 18:
			add(pick(g, [][]string{
				{"ZCARD", key}, {"ZSCORE", key, name()}, {"ZREMRANGEBYRANK", key, "0", "-5001"}, {"ZRANGE", key, "10", "-2500"}, {"ZMPOP", "2", rankedTag + "0", key, "MAX"},
				{"ZRANGESTORE", rankedTag + "3", key, bound(), bound(), "BYSCORE", "LIMIT", "0", "700"}, {"ZCOUNT", rankedTag + "3", "0", bound()}, {"ZRANGE", rankedTag + "3", "-5", "-1"},
			})...)
		case 19:
			add("ZRANGESTORE", rankedTag+"3", key, "-700", "-1")
			add("ZUNIONSTORE", rankedTag+"0", "1", rankedTag+"3", "WEIGHTS", "0")
			add("ZRANGE", rankedTag+"0", "["+name(), "["+name(), "BYLEX", "LIMIT", "3", "20")
			add("ZLEXCOUNT", rankedTag+"0", "("+name(), "+")
			add("ZREVRANGEBYLEX", rankedTag+"0", "+", "["+name(), "LIMIT", "0", "7")
			add("DEL", rankedTag+"0")
		}
	}
	return script
}
