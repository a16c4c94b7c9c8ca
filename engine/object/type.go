package object

// Type is the type that a key shows, in Redis's words.
type Type uint8

// The types.
const (
	TypeNone Type = iota
	TypeString
	TypeHash
	TypeSet
	TypeSortedSet
	TypeList
	TypeStream
)

// String returns the word that the TYPE command answers.
func (t Type) String() string {
	switch t {
	case TypeString:
		return "string"
	case TypeHash:
		return "hash"
	case TypeSet:
		return "set"
	case TypeSortedSet:
		return "zset"
	case TypeList:
		return "list"
	case TypeStream:
		return "stream"
	}
	return "none"
}

// Type bytes that an element's sub begins with.
const (
	SubHashField   = 1
	SubSetMember   = 2
	SubZSetMember  = 3
	SubZSetScore   = 4
	SubListElement = 5
	SubStreamEntry = 6
	SubStreamState = 7 // the writers, groups, consumers and pending entries of a stream
	SubStringPage  = 8 // see page.go
)

// FoundByName reports whether commands look up single elements of a kind. Elements of the other kinds are read by scans.
func FoundByName(kind byte) bool {
	return kind == SubHashField || kind == SubSetMember || kind == SubZSetMember || kind == SubStreamState || kind == SubStringPage
}

// foundByPlace reports whether commands look up elements of a kind by how many come before them in the order of their subs.
func foundByPlace(kind byte) bool { return kind == SubListElement || kind == SubStreamEntry }

// TypeOfKind returns the type of a key whose elements' subs begin with kind.
func TypeOfKind(kind byte) Type {
	switch kind {
	case SubHashField:
		return TypeHash
	case SubSetMember:
		return TypeSet
	case SubZSetMember:
		return TypeSortedSet
	case SubListElement:
		return TypeList
	case SubStreamEntry, SubStreamState:
		return TypeStream
	case SubStringPage:
		return TypeString
	}
	return TypeNone
}
