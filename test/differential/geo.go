package differential

import (
	"slices"
	"strconv"
	"strings"
)

// mapKey is a sorted set whose members all have different positions, so that their order by distance is defined.
func mapKey(g *generator) string { return "{t}geo" + strconv.Itoa(g.some(3)) }

// anyMapKey is often a key with other scores, or of another type.
func anyMapKey(g *generator) string { return pick(g, []string{mapKey(g), mapKey(g), g.rankedKey()}) }

func geoMember(g *generator) string { return "p" + strconv.Itoa(g.rnd.IntN(12)) }

func geoPoint(g *generator) []string {
	degrees := func(from float64) string { return strconv.FormatFloat(from+4*g.rnd.Float64(), 'f', 6, 64) }
	return []string{degrees(-2), degrees(48)}
}

// geoLengths makes n lengths and their unit.
func geoLengths(g *generator, n int) []string {
	length := func() string { return strconv.Itoa(g.rnd.IntN(400)) }
	return append(severalOf(length, n), pick(g, []string{"km", "km", "KM", "mi", "m", "ft"}))
}

// geoOptions leaves out what no two servers need to answer alike: ANY with fewer members than match, and the last digits of STOREDIST.
func geoOptions(g *generator, more ...[]string) (args []string) {
	options := append([][]string{{"ASC"}, {"DESC"}, {"COUNT", "2"}, {"WITHDIST"}, {"WITHHASH"}, {"WITHCOORD"}}, more...)
	if g.chance(10) {
		return []string{"COUNT", "99", "ANY"}
	}
	for range g.rnd.IntN(4) {
		args = append(args, pick(g, options)...)
	}
	return args
}

func geoCommands() []command {
	members := func(g *generator) []string {
		return append([]string{anyMapKey(g)}, geoMember(g), g.element())[:g.some(3)]
	}
	radius := func(center func(*generator) []string) func(*generator) []string {
		return func(g *generator) []string {
			return slices.Concat([]string{mapKey(g)}, center(g), geoLengths(g, 1), geoOptions(g, []string{"STORE", mapKey(g)}))
		}
	}
	member := func(g *generator) []string { return []string{geoMember(g)} }
	search := func(g *generator) []string {
		center := pick(g, [][]string{{"FROMMEMBER", geoMember(g)}, append([]string{"FROMLONLAT"}, geoPoint(g)...)})
		shape := pick(g, [][]string{append([]string{"BYRADIUS"}, geoLengths(g, 1)...), append([]string{"BYBOX"}, geoLengths(g, 2)...)})
		return slices.Concat([]string{mapKey(g)}, center, shape, geoOptions(g))
	}
	return []command{
		{"GEOADD", 10, func(g *generator) []string {
			args := append([]string{anyMapKey(g)}, pick(g, [][]string{nil, nil, nil, {"NX"}, {"XX", "CH"}, {"ch"}})...)
			for range g.some(8) {
				args = append(append(args, geoPoint(g)...), geoMember(g))
			}
			return args
		}},
		{"GEOPOS", 2, members},
		{"GEOHASH", 2, members},
		{"GEODIST", 2, func(g *generator) []string {
			return append([]string{anyMapKey(g), geoMember(g), geoMember(g)}, pick(g, [][]string{nil, geoLengths(g, 0)})...)
		}},
		{"GEOSEARCH", 4, search},
		{"GEOSEARCHSTORE", 2, func(g *generator) []string { return append([]string{mapKey(g)}, search(g)...) }},
		{"GEORADIUS", 2, radius(geoPoint)},
		{"GEORADIUS_RO", 2, radius(geoPoint)},
		{"GEORADIUSBYMEMBER", 2, radius(member)},
		{"GEORADIUSBYMEMBER_RO", 2, radius(member)},
	}
}

// sameMatches says whether a search that asks for no order has found the same members.
func sameMatches(e Exchange) bool {
	has := func(word string) bool {
		return slices.ContainsFunc(e.Args, func(a string) bool { return strings.EqualFold(a, word) })
	}
	ordered := has("ASC") || has("DESC") || has("COUNT") && !has("ANY")
	return e.is("GEOSEARCH", "GEORADIUS", "GEORADIUS_RO", "GEORADIUSBYMEMBER", "GEORADIUSBYMEMBER_RO") && !ordered && sameSet(e.Redis, e.Rondo)
}
