package differential

import (
	"slices"
	"strconv"
	"strings"
)

// The names of the keys that are hashes or sets mostly begin so. They are in the slot of watchTag.
const (
	hashTag = "{t}h"
	setTag  = "{t}s"
)

// hashKey and setKey make a key that commands of other types seldom meet.
func (g *generator) hashKey() string { return g.typedKey(hashTag, 2, "h") }
func (g *generator) setKey() string  { return g.typedKey(setTag, 3, "s") }

func (g *generator) typedKey(tag string, n int, other string) string {
	switch {
	case g.chance(10):
		return g.keys(1)[0]
	case !g.port.inOneSlot() && g.chance(20):
		return other
	}
	return tag + strconv.Itoa(g.some(n))
}

func (g *generator) setKeys(n int) []string {
	keys := make([]string, n)
	for i := range keys {
		keys[i] = g.setKey()
	}
	return keys
}

func hashAnd(more ...func(*generator) string) func(*generator) []string {
	return keyed((*generator).hashKey, more...)
}

func setAnd(more ...func(*generator) string) func(*generator) []string {
	return keyed((*generator).setKey, more...)
}

// element is the name of a field or member: few, so that commands meet.
func (g *generator) element() string {
	switch n := g.rnd.IntN(100); {
	case n < 50:
		return "f" + strconv.Itoa(g.rnd.IntN(6))
	case n < 75:
		return strconv.Itoa(g.rnd.IntN(12) - 3)
	case n < 78:
		return strconv.Itoa(g.rnd.IntN(1000)) // more than Redis keeps packed
	}
	return pick(g, []string{"", "\x00", "\xff\xfe\r\n", "with space", "01", "+1", "-0", "9223372036854775807", "9223372036854775808", strings.Repeat("n", 64), strings.Repeat("n", 65)})
}

func (g *generator) elements(max int) []string {
	args := make([]string, g.some(max))
	for i := range args {
		args[i] = g.element()
	}
	return args
}

// many makes names enough that neither server keeps a collection packed.
func (g *generator) many() []string {
	names := make([]string, 100+g.rnd.IntN(600))
	prefix := pick(g, []string{"", "", "n", strings.Repeat("n", 70)})
	for i := range names {
		names[i] = prefix + strconv.Itoa(i)
	}
	return names
}

// anyKey makes a key of any type, for the commands that take it.
func (g *generator) anyKey() string {
	if g.chance(60) {
		return g.key()
	}
	return g.elementKey()
}

// anyKeys makes n of them, for a cluster client in one slot.
func (g *generator) anyKeys(n int) []string {
	keys := g.keys(n)
	for i := range keys {
		if g.chance(40) {
			keys[i] = g.elementKey()
		}
	}
	return keys
}

func (g *generator) elementKey() string {
	return pick(g, []func(*generator) string{(*generator).hashKey, (*generator).setKey, (*generator).listKey, (*generator).rankedKey})(g)
}

// everything is a COUNT that no collection reaches: what is chosen then is not left to chance.
const everything = "100000"

func hashElements(g *generator) []string { return append([]string{g.hashKey()}, g.elements(5)...) }

func setElements(g *generator) []string { return append([]string{g.setKey()}, g.elements(5)...) }

func newElements(g *generator) []string {
	if g.chance(2) {
		return append([]string{g.setKey()}, g.many()...)
	}
	return setElements(g)
}

func fields(g *generator) []string {
	args := []string{g.hashKey()}
	if g.chance(2) {
		for _, name := range g.many() {
			args = append(args, name, strconv.Itoa(g.rnd.IntN(100)))
		}
		return args
	}
	for _, name := range g.elements(5) {
		args = append(args, name, g.value())
	}
	return args
}

func hashCommands() []command {
	value, element := (*generator).value, (*generator).element
	return []command{
		{"HSET", 24, fields},
		{"HMSET", 6, fields},
		{"HSETNX", 6, hashAnd(element, value)},
		{"HGET", 10, hashAnd(element)},
		{"HMGET", 8, hashElements},
		{"HDEL", 10, hashElements},
		{"HEXISTS", 4, hashAnd(element)},
		{"HSTRLEN", 4, hashAnd(element)},
		{"HLEN", 6, hashAnd()},
		{"HGETALL", 6, hashAnd()},
		{"HKEYS", 3, hashAnd()},
		{"HVALS", 3, hashAnd()},
		{"HINCRBY", 10, hashAnd(element, (*generator).integer)},
		{"HINCRBYFLOAT", 10, hashAnd(element, (*generator).float)},
		{"HRANDFIELD", 5, func(g *generator) []string {
			return append(g.drawArguments(g.hashKey()), pick(g, [][]string{nil, nil, {"WITHVALUES"}, {"withvalues"}, {"FOO"}, {"WITHVALUES", "1"}})...)
		}},
		{"HSCAN", 6, func(g *generator) []string { return g.scanElements(g.hashKey()) }},
	}
}

func setCommands() []command {
	element := (*generator).element
	combined := func(g *generator) []string { return g.setKeys(g.some(4)) }
	return []command{
		{"SADD", 24, newElements},
		{"SREM", 10, setElements},
		{"SISMEMBER", 6, setAnd(element)},
		{"SMISMEMBER", 6, setElements},
		{"SCARD", 6, setAnd()},
		{"SMEMBERS", 8, setAnd()},
		{"SMOVE", 8, func(g *generator) []string { return append(g.setKeys(2), g.element()) }},
		{"SPOP", 4, func(g *generator) []string {
			return []string{g.setKey(), pick(g, []string{everything, everything, "0", "-1", "abc", "9223372036854775807", "9223372036854775808"})}
		}},
		{"SRANDMEMBER", 5, func(g *generator) []string { return g.drawArguments(g.setKey()) }},
		{"SSCAN", 6, func(g *generator) []string { return g.scanElements(g.setKey()) }},
		{"SINTER", 8, combined},
		{"SUNION", 8, combined},
		{"SDIFF", 8, combined},
		{"SINTERSTORE", 5, combined},
		{"SUNIONSTORE", 5, combined},
		{"SDIFFSTORE", 5, combined},
		{"SINTERCARD", 6, func(g *generator) []string {
			keys := g.setKeys(g.some(3))
			args := append([]string{strconv.Itoa(len(keys))}, keys...)
			return append(args, pick(g, [][]string{nil, nil, {"LIMIT", "1"}, {"limit", "0"}, {"LIMIT", "2", "LIMIT", "3"}, {"LIMIT"}, {"LIMIT", "-1"}, {"LIMIT", "abc"}, {"FOO", "1"}})...)
		}},
	}
}

// drawArguments makes the arguments of SRANDMEMBER and HRANDFIELD up to the count.
func (g *generator) drawArguments(key string) []string {
	if g.chance(15) {
		return []string{key}
	}
	return []string{key, pick(g, []string{everything, everything, "0", "1", "-3", "abc", "9223372036854775807", "-9223372036854775808", "9223372036854775808"})}
}

// scanCollection makes a scan of several pages.
func (g *generator) scanCollection() Step {
	s := Step{Scan: true, Of: []string{"HSCAN", g.hashKey()}, Args: pick(g, [][]string{nil, nil, {"COUNT", "1"}, {"COUNT", "7"}, {"MATCH", "*1*"}, {"MATCH", "f*", "COUNT", "3"}, {"FOO"}})}
	if g.chance(50) {
		s.Of = pick(g, [][]string{{"SSCAN", g.setKey()}, {"ZSCAN", g.rankedKey()}})
	}
	return s
}

// scanElements makes a scan that its first answer ends.
func (g *generator) scanElements(key string) []string {
	args := []string{key, pick(g, []string{"0", "0", "0", "0", "00", "abc", "", " 0", "18446744073709551616"})}
	args = append(args, pick(g, [][]string{
		nil, nil, {"MATCH", "*"}, {"MATCH", "f*"}, {"match", "f[1-3]"}, {"MATCH", "nothing", "MATCH", "*"}, {"MATCH", ""}, {"COUNT", "0"}, {"COUNT", "abc"}, {"TYPE", "hash"}, {"FOO", "1"}, {"MATCH"},
	})...)
	return append(args, "COUNT", everything)
}

// leftToChance says whether a command would remove members that each server chooses for itself, draw without end, or show one page of a
// scan of several.
func leftToChance(args []string) bool {
	switch strings.ToUpper(args[0]) {
	case "SPOP":
		if len(args) == 3 {
			n, err := strconv.ParseInt(args[2], 10, 64)
			return err == nil && n > 0 && n < 100_000
		}
		return len(args) == 2
	case "SRANDMEMBER", "HRANDFIELD", "ZRANDMEMBER":
		if len(args) > 2 {
			n, err := strconv.ParseInt(args[2], 10, 64)
			return err == nil && n < -1000 && n > -1<<63
		}
	case "HSCAN", "SSCAN", "ZSCAN":
		count := 0
		for i := 3; i+1 < len(args); i += 2 {
			if strings.EqualFold(args[i], "COUNT") {
				count, _ = strconv.Atoi(args[i+1]) // what is no number is an error
			}
		}
		return len(args)%2 == 1 && count < 100_000
	}
	return false
}

// grouped is how many neighbours belong together in a reply of elements in no order; 0 for other commands.
func (e Exchange) grouped() int {
	switch {
	case e.is("SMEMBERS", "SINTER", "SUNION", "SDIFF", "SPOP", "SRANDMEMBER", "HKEYS", "HVALS"):
		return 1
	case e.is("HGETALL"):
		return 2
	case e.is("HRANDFIELD", "ZRANDMEMBER") && len(e.Args) == 4 && (len(e.Redis.Elems) == 0 || e.Redis.Elems[0].Mark == '$'):
		return 2 // in RESP3 each pair is an element
	case e.is("HRANDFIELD", "ZRANDMEMBER"):
		return 1
	}
	return 0
}

// sameElements says whether two lists have the same elements, each with its value where size is 2.
func sameElements(a, b Reply, size int) bool {
	if a.Mark != b.Mark || len(a.Elems) != len(b.Elems) || a.Null || b.Null || len(a.Elems)%size != 0 {
		return false
	}
	sorted := func(r Reply) (all []string) {
		for group := range slices.Chunk(r.Elems, size) {
			all = append(all, Reply{Mark: '*', Elems: group}.key())
		}
		slices.Sort(all)
		return all
	}
	return slices.Equal(sorted(a), sorted(b))
}

// sameDraw says whether two random draws have one form: as many elements, or one each.
func sameDraw(e Exchange) bool {
	return e.is("SRANDMEMBER", "HRANDFIELD", "ZRANDMEMBER") && e.sameKind() && e.Redis.Null == e.Rondo.Null && len(e.Redis.Elems) == len(e.Rondo.Elems)
}
