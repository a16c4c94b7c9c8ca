package pattern

// byteSet has one bit for each byte value.
type byteSet [4]uint64

func (s *byteSet) has(c byte) bool { return s[c>>6]&(1<<(c&63)) != 0 }

// addRange adds lo to hi inclusive, which is nothing when lo > hi.
func (s *byteSet) addRange(lo, hi byte) {
	const ones = ^uint64(0)
	for w := lo >> 6; w <= hi>>6; w++ {
		mask := ones
		if w == lo>>6 {
			mask &= ones << (lo & 63)
		}
		if w == hi>>6 {
			mask &= ones >> (63 - hi&63)
		}
		s[w] |= mask
	}
}

func (s *byteSet) addSet(t *byteSet) {
	for w := range s {
		s[w] |= t[w]
	}
}

func (s *byteSet) invert() {
	for w := range s {
		s[w] = ^s[w]
	}
}

// The sets that all patterns share. They are never modified.
var (
	anyByte = setOfRanges("\x00\xff")
	literal = literalSets() // literal[c] is the set of the item c
	escaped = escapedSets() // escaped[c] is the set of the item %c
)

func setOfBytes(members string) *byteSet {
	s := new(byteSet)
	for _, c := range []byte(members) {
		s.addRange(c, c)
	}
	return s
}

// setOfRanges takes the first and last byte of each range.
func setOfRanges(bounds string) *byteSet {
	s := new(byteSet)
	for i := 0; i < len(bounds); i += 2 {
		s.addRange(bounds[i], bounds[i+1])
	}
	return s
}

func literalSets() *[256]byteSet {
	sets := new([256]byteSet)
	for c := range sets {
		sets[c].addRange(byte(c), byte(c))
	}
	return sets
}

func escapedSets() *[256]byteSet {
	sets := literalSets()
	for _, class := range []struct {
		letter byte
		bounds string
	}{
		{'a', "AZaz"},
		{'c', "\x00\x1f\x7f\x7f"},
		{'d', "09"},
		{'l', "az"},
		{'p', "!/:@[`{~"},
		{'s', "\t\r  "},
		{'u', "AZ"},
		{'w', "09AZaz"},
		{'x', "09AFaf"},
		{'z', "\x00\x00"},
	} {
		s := setOfRanges(class.bounds)
		sets[class.letter] = *s
		s.invert()
		sets[class.letter-'a'+'A'] = *s
	}
	return sets
}
