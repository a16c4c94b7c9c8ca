package differential

import "strings"

// sortOptions are those that leave nothing to chance: no order is promised without sorting, nor among texts that the locale takes for equal.
func (g *generator) sortOptions() (args []string) {
	for range g.rnd.IntN(3) {
		args = append(args, pick(g, [][]string{{"DESC"}, {"asc"}, {"LIMIT", "0", "2"}, {"LIMIT", "1", "-1"}, {"limit", "-1", "100"}, {"GET", "#"}, {"LIMIT", "a", "1"}, {"FOO"}, {"STORE"}})...)
	}
	return args
}

func sortArguments(g *generator) []string {
	if !g.port.inOneSlot() && g.chance(30) { // the patterns name keys that exist if an element is empty
		// Redis reads a pattern up to a zero byte. Without its '*' it would not sort, and return a set in any order.
		by := strings.ReplaceAll(g.key(), "\x00", "") + "*"
		return []string{g.anyKey(), "BY", by, "GET", "#", "GET", g.key() + "*", "GET", g.hashKey() + "*->f1"}
	}
	if g.chance(40) {
		return append(anyOneKey(g), g.sortOptions()...)
	}
	keys := g.anyKeys(2)
	args := append([]string{keys[0], pick(g, []string{"ALPHA", "ALPHA", "BY"})}, "nosort")
	if args[1] == "ALPHA" {
		args = args[:2]
	}
	return append(append(args, g.sortOptions()...), "STORE", keys[1])
}
