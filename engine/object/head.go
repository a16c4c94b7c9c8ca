package object

// A store may keep a head of a key row with a long string: a side row with a copy of the key row, in which the string is detached.
// See "Heads" in docs/design/storage.md.
//
//	'e' 40 01 | the key row's engine key

// MinHeadString is the length from which a string gives its key row a head. A shorter row is hardly larger than its head.
const MinHeadString = 512

// HeadPrefix begins the engine key of such a head.
const HeadPrefix = "e\x40\x01"

// CutHeadKey returns the engine key of the key row whose head is under key. It returns any other key as it is, and false.
func CutHeadKey(key []byte) (row []byte, isHead bool) {
	if len(key) < len(HeadPrefix) || string(key[:len(HeadPrefix)]) != HeadPrefix {
		return key, false
	}
	return key[len(HeadPrefix):], true
}

// HeadsSuffice reports whether the key rows of a read set may be loaded from their heads.
func (r *ReadSet) HeadsSuffice() bool { return r.Heads && !r.Strings }
