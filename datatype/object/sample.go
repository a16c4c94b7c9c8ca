package object

// Sample is a few elements of one type, in an order that no rows have: random picks, or one page of a scan. A key with few elements is loaded
// whole instead, and KeyState.SeesAll says so.
type Sample struct {
	Kind byte // type byte of the elements
	// Pick asks for Most independent picks, each from all living elements. Otherwise the sample is a page: about Most elements, by NameHash
	// from Cursor on.
	Pick   bool
	Cursor uint64
	Most   int

	// Subs are set by a load, and their elements are in the view. They may have died since. A later load keeps the picks and only adds to them,
	// so that an operation that runs again finds the elements that replicas have compared.
	Subs [][]byte
	// End is the hash at which a page ends. The view has every living element from Cursor up to there.
	End uint64
}

// Named reports whether replicas compare the elements of the sample by name. Otherwise they compare the digest of all elements.
func (s *Sample) Named() bool { return s.Pick && len(s.Subs) > 0 }

// HashEnd is above every NameHash.
const HashEnd = 1 << HashBits

// NameHash orders the elements of a scan. It is the same on every node and in every build, so that any of them can continue from a cursor:
// FNV-1a, mixed by one step of splitmix64 so that its upper bits are as good as the lower ones. It is never 0, with which a scan begins.
func NameHash(name []byte) uint64 {
	h := uint64(0xcbf29ce484222325)
	for _, c := range name {
		h = (h ^ uint64(c)) * 0x100000001b3
	}
	return max(Draw(h, 0)>>(64-HashBits), 1)
}

// Draw makes the i-th of many random numbers out of one (splitmix64: Steele, Lea, Flood, "Fast Splittable Pseudorandom Number Generators",
// 2014).
func Draw(seed uint64, i int) uint64 {
	z := seed + uint64(i+1)*0x9e3779b97f4a7c15
	z = (z ^ z>>30) * 0xbf58476d1ce4e5b9
	z = (z ^ z>>27) * 0x94d049bb133111eb
	return z ^ z>>31
}
