package differential

import "strconv"

func bitmapCommands() []command {
	return []command{
		{"SETBIT", 6, keyAnd(bitOffset, bitValue)},
		{"GETBIT", 3, keyAnd(bitOffset)},
		{"BITCOUNT", 3, func(g *generator) []string { return append(oneKey(g), bitRange(g)...) }},
		{"BITPOS", 3, func(g *generator) []string { return append([]string{g.key(), bitValue(g)}, bitRange(g)...) }},
		{"BITOP", 3, func(g *generator) []string {
			return append([]string{pick(g, []string{"AND", "or", "XOR", "NOT"})}, g.keys(1+g.some(2))...)
		}},
		{"BITFIELD", 5, bitFields},
		{"BITFIELD_RO", 2, func(g *generator) []string { return []string{g.key(), "GET", bitFieldType(g), bitOffset(g)} }},
	}
}

func bitOffset(g *generator) string { return strconv.Itoa(g.rnd.IntN(200) - 2) }
func bitValue(g *generator) string  { return pick(g, []string{"0", "1", "1", "1", "0", "2"}) }

func bitFieldType(g *generator) string {
	return pick(g, []string{"u1", "i4", "u8", "i16", "u63", "i64", "u64"})
}

func bitRange(g *generator) []string {
	index := func() string { return strconv.Itoa(g.rnd.IntN(40) - 20) }
	return []string{index(), index(), pick(g, []string{"BIT", "byte"})}[:g.rnd.IntN(4)]
}

func bitFields(g *generator) []string {
	args := oneKey(g)
	for range g.some(3) {
		kind, at, n := bitFieldType(g), pick(g, []string{bitOffset(g), "#2"}), strconv.Itoa(g.rnd.IntN(600)-300)
		args = append(args, pick(g, [][]string{
			{"GET", kind, at}, {"SET", kind, at, n}, {"INCRBY", kind, at, n}, {"OVERFLOW", pick(g, []string{"WRAP", "sat", "FAIL"})},
		})...)
	}
	return args
}

// farBit reports whether an argument, taken for a bit offset, makes a string of over 1 MB.
func farBit(arg string) bool {
	n, err := strconv.ParseInt(arg, 10, 64)
	return err == nil && n > 1<<23 && n < 1<<32
}
