package object

// A store may keep a head of a key row with a long string: a side row with a copy of the key row, in which the string is detached.
// See "Heads" in docs/design/storage.md.
//
//	key      'e' 40 01 | the key row's engine key
//	value    00 if the key has a string row | the copy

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

// stringRowMark begins the head of a key with a string row. No row begins with it, so an older release ignores such a head.
const stringRowMark = 0

// AppendHead appends the head of a key row whose string is unloaded.
func (r *KeyRow) AppendHead(dst []byte, hasStringRow bool) []byte {
	if hasStringRow {
		dst = append(dst, stringRowMark)
	}
	return r.AppendRow(dst)
}

// CutHead returns the encoded key row in a head, and whether the key has a string row.
func CutHead(head []byte) (row []byte, hasStringRow bool) {
	if len(head) > 0 && head[0] == stringRowMark {
		return head[1:], true
	}
	return head, false
}

// NeedsNoStrings reports whether a read set promises that its operation looks at no string.
func (r *ReadSet) NeedsNoStrings() bool { return (r.Heads || r.KeepsStrings) && !r.Strings }

// HeadsSuffice reports whether the key rows of a read set may be loaded from their heads.
func (r *ReadSet) HeadsSuffice() bool { return r.Heads && !r.Strings }
