package differential

import (
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
)

// The names of the keys that are lists mostly begin so.
const listTag = "{t}l"

func (g *generator) listKey() string { return g.typedKey(listTag, 3, "l") }

func (g *generator) listKeys(n int) []string { return severalOf(g.listKey, n) }

func severalOf(key func() string, n int) []string {
	keys := make([]string, n)
	for i := range keys {
		keys[i] = key()
	}
	return keys
}

func listAnd(more ...func(*generator) string) func(*generator) []string {
	return keyed((*generator).listKey, more...)
}

func pushed(g *generator) []string {
	if g.chance(2) {
		return append([]string{g.listKey()}, g.many()...)
	}
	return append([]string{g.listKey()}, g.elements(5)...)
}

// place is an index in a list, mostly a short one.
func (g *generator) place() string {
	if g.chance(90) {
		return strconv.Itoa(g.rnd.IntN(14) - 7)
	}
	return pick(g, []string{"abc", "", "1.5", "600", "-600", "9223372036854775807", "-9223372036854775808", "9223372036854775808"})
}

func (g *generator) side() string {
	return pick(g, []string{"LEFT", "RIGHT", "left", "Right", "LEFT", "RIGHT", "LEFT", "RIGHT", "UP"})
}

func popped(g *generator) []string {
	return append([]string{g.listKey()}, pick(g, [][]string{nil, nil, nil, {"1"}, {"3"}, {"0"}, {"-1"}, {"abc"}, {"9223372036854775807"}})...)
}

func listCommands() []command {
	element, place := (*generator).element, (*generator).place
	return []command{
		{"LPUSH", 14, pushed},
		{"RPUSH", 14, pushed},
		{"LPUSHX", 4, pushed},
		{"RPUSHX", 4, pushed},
		{"LPOP", 8, popped},
		{"RPOP", 8, popped},
		{"LLEN", 6, listAnd()},
		{"LRANGE", 12, listAnd(place, place)},
		{"LINDEX", 8, listAnd(place)},
		{"LSET", 8, listAnd(place, element)},
		{"LINSERT", 12, func(g *generator) []string {
			return []string{g.listKey(), pick(g, []string{"BEFORE", "AFTER", "before", "after", "BEFORE", "AFTER", "FOO"}), g.element(), g.element()}
		}},
		{"LREM", 8, listAnd(place, element)},
		{"LTRIM", 6, listAnd(place, place)},
		{"LPOS", 8, func(g *generator) []string {
			args := []string{g.listKey(), g.element()}
			for range g.rnd.IntN(3) {
				args = append(args, pick(g, []string{"RANK", "COUNT", "MAXLEN", "rank", "count", "RANK", "COUNT", "MAXLEN", "FOO"}), g.place())
			}
			return args
		}},
		{"LMOVE", 8, func(g *generator) []string { return append(g.listKeys(2), g.side(), g.side()) }},
		{"RPOPLPUSH", 6, func(g *generator) []string { return g.listKeys(2) }},
		{"LMPOP", 8, func(g *generator) []string {
			keys := g.listKeys(g.some(3))
			args := append(append([]string{strconv.Itoa(len(keys))}, keys...), g.side())
			return append(args, pick(g, [][]string{nil, nil, {"COUNT", "1"}, {"count", "3"}, {"COUNT", "2", "COUNT", "3"}, {"COUNT"}, {"COUNT", "0"}, {"COUNT", "abc"}, {"FOO", "1"}})...)
		}},
	}
}

// soonOver is the timeout of a command that waits, which no other command ends in these scripts.
func soonOver(g *generator) string {
	return pick(g, []string{"0.001", "0.001", "0.001", "1e-3", "0.0001", "-1", "abc", "", "nan", "inf", "1e18"})
}

func waitingCommands() []command {
	some := func(g *generator) []string { return append(g.listKeys(g.some(3)), soonOver(g)) }
	someRanked := func(g *generator) []string { return append(g.rankedKeys(g.some(3)), soonOver(g)) }
	return []command{
		{"BLPOP", 3, some},
		{"BRPOP", 3, some},
		{"BLMOVE", 3, func(g *generator) []string { return append(g.listKeys(2), g.side(), g.side(), soonOver(g)) }},
		{"BRPOPLPUSH", 3, func(g *generator) []string { return append(g.listKeys(2), soonOver(g)) }},
		{"BLMPOP", 3, func(g *generator) []string {
			keys := g.listKeys(g.some(3))
			args := append(append([]string{soonOver(g), strconv.Itoa(len(keys))}, keys...), g.side())
			return append(args, pick(g, [][]string{nil, nil, {"COUNT", "2"}, {"COUNT", "0"}, {"FOO", "1"}})...)
		}},
		{"BZPOPMIN", 3, someRanked},
		{"BZPOPMAX", 3, someRanked},
		{"BZMPOP", 3, func(g *generator) []string {
			keys := g.rankedKeys(g.some(3))
			args := append(append([]string{soonOver(g), strconv.Itoa(len(keys))}, keys...), pick(g, []string{"MIN", "MAX", "min", "Max", "LEFT"}))
			return append(args, pick(g, [][]string{nil, nil, {"COUNT", "2"}, {"COUNT", "0"}, {"FOO", "1"}})...)
		}},
	}
}

// refusedInOldScripts reports whether a command is one of the blocking pops that scripts of Redis 7.0 may not call.
func refusedInOldScripts(args []string) bool {
	return slices.Contains([]string{"BLPOP", "BRPOP", "BLMOVE", "BRPOPLPUSH", "BZPOPMIN", "BZPOPMAX"}, strings.ToUpper(args[0]))
}

// waitsLong says whether a command could wait for longer than a moment.
func waitsLong(args []string) bool {
	timeout := ""
	switch strings.ToUpper(args[0]) {
	case "BLPOP", "BRPOP", "BLMOVE", "BRPOPLPUSH", "BZPOPMIN", "BZPOPMAX":
		timeout = args[len(args)-1]
	case "BLMPOP", "BZMPOP":
		if len(args) > 1 {
			timeout = args[1]
		}
	default:
		return false
	}
	seconds, err := strconv.ParseFloat(timeout, 64)
	return err == nil && (seconds == 0 || seconds > 0.01 && seconds < 1e18)
}

// NewLongLists makes a script on two lists of some thousand elements, whose middle a node finds by counts.
func NewLongLists(port Port, seed uint64, steps int) (script []Step) {
	g := &generator{rnd: rand.New(rand.NewPCG(seed, uint64(port))), port: port}
	add := func(args ...string) { script = append(script, Step{Batch: len(script) / 10, Args: args}) }
	number := 0
	values := func(n int) (vs []string) {
		for range n {
			number++
			vs = append(vs, "v"+strconv.Itoa(number))
		}
		return vs
	}
	for i := range 12 {
		add(append([]string{pick(g, []string{"RPUSH", "LPUSH"}), rankedTag + "list" + strconv.Itoa(i%2)}, values(1000)...)...)
	}
	at := func() int { return g.rnd.IntN(13000) - 6500 }
	for range steps {
		key := rankedTag + "list" + strconv.Itoa(g.rnd.IntN(2))
		switch g.rnd.IntN(12) {
		case 0, 1:
			add(append([]string{pick(g, []string{"RPUSH", "LPUSH"}), key}, values(1+g.rnd.IntN(3))...)...)
		case 2:
			add(pick(g, []string{"RPOP", "LPOP"}), key, strconv.Itoa(1+g.rnd.IntN(4)))
		case 3, 4, 5:
			add("LINDEX", key, strconv.Itoa(at()))
		case 6, 7:
			add("LSET", key, strconv.Itoa(at()), "set"+strconv.Itoa(g.rnd.IntN(99)))
		case 8, 9, 10:
			from := at()
			add("LRANGE", key, strconv.Itoa(from), strconv.Itoa(from+g.rnd.IntN(30)-3))
		case 11:
			add(pick(g, [][]string{
				{"LLEN", key}, {"LREM", key, "1", "v" + strconv.Itoa(1+g.rnd.IntN(number))}, {"LTRIM", key, "2", "-3"}, {"LRANGE", key, "1500", "-1500"},
				{"LINSERT", key, "AFTER", "v" + strconv.Itoa(1+g.rnd.IntN(number)), "in"}, {"LMOVE", key, rankedTag + "list0", "LEFT", "RIGHT"},
			})...)
		}
	}
	return script
}
