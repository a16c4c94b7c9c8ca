package differential

import (
	"strconv"
	"strings"
)

// sketchKey is a key that other commands leave alone, since they would see the count that only Redis caches.
func sketchKey(g *generator) string { return "{t}pf" + strconv.Itoa(g.some(3)) }

func hyperLogLogCommands() []command {
	sources := func(g *generator) []string {
		keys := severalOf(func() string { return sketchKey(g) }, g.some(3))
		if g.chance(15) {
			keys = append(keys, g.keys(1)...)
		}
		return keys
	}
	return []command{
		{"PFADD", 6, func(g *generator) []string {
			element := func() string { return "v" + strconv.Itoa(g.rnd.IntN(5000)) }
			return append([]string{sketchKey(g)}, severalOf(element, pick(g, []int{0, 1, 1, 1, 2, 5, 5, 600}))...)
		}},
		{"PFCOUNT", 4, sources},
		{"PFMERGE", 2, sources},
	}
}

// sameSketch says whether two replies are HyperLogLogs that differ only in their cached count.
func sameSketch(a, b Reply) bool {
	const countAt, headerLen = 8, 16
	return strings.HasPrefix(a.Text, "HYLL") && len(a.Text) > headerLen && len(b.Text) > headerLen &&
		a.Text[:countAt] == b.Text[:countAt] && a.Text[headerLen:] == b.Text[headerLen:]
}
