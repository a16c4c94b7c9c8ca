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
	TypeJSON
	TypeBloom
)

// Type bytes that an element's sub begins with. The kinds of one type must be neighbours.
const (
	SubHashField   = 1
	SubSetMember   = 2
	SubZSetMember  = 3
	SubZSetScore   = 4
	SubListElement = 5
	SubStreamEntry = 6
	SubStreamState = 7 // the writers, groups, consumers and pending entries of a stream
	SubStringPage  = 8 // see page.go
	SubJSONMember  = 9
	SubBloomLayer  = 10
	SubBloomBlock  = 11
)

// StreamWriterRows follows SubStreamState in the subs of a stream's base row and writer rows.
const StreamWriterRows = 'w'

// typeFacts is what code that serves every type knows of one type.
type typeFacts struct {
	name   string
	kind   byte // see Type.Kind
	popped bool // see Type.Popped
	runs   int  // see Type.RunsPerCommand
	// watched is the prefix of the subs of Type.WatchedRows. The prefix itself is not among them.
	watched string
}

var types = [...]typeFacts{
	TypeNone:   {name: "none"},
	TypeString: {name: "string"},
	TypeHash:   {name: "hash", kind: SubHashField},
	TypeSet:    {name: "set", kind: SubSetMember},
	// Commands alternate between the two ends. Each new run there would pass the popped rows that the store has not compacted.
	TypeSortedSet: {name: "zset", kind: SubZSetMember, popped: true, runs: 2},
	TypeList:      {name: "list", kind: SubListElement, popped: true, runs: 2},
	// One command reads the writer rows, a group, pending entries and both ends of the entries.
	// Each change of the entries rewrites a writer row. As in Redis, WATCH ignores the groups and XSETID.
	TypeStream: {name: "stream", kind: SubStreamEntry, runs: 8, watched: string(rune(SubStreamState)) + string(rune(StreamWriterRows))},
	TypeJSON:   {name: "ReJSON-RL", kind: SubJSONMember, runs: 4},
	TypeBloom:  {name: "MBbloom--", kind: SubBloomBlock},
}

// kindFacts is what such code knows of the elements with one type byte.
type kindFacts struct {
	of     Type
	byName bool // see FoundByName
	union  bool // the value is a set of bits that merges by union: see union.go
	rank   ranking
	// slot is the index in KeyState.rankChange of the kind. Two kinds of one type need different slots if they have ranks.
	slot uint8
	// packScale multiplies the limit of a Pack, for a kind whose keys are usually written and read whole. 0 counts as 1.
	packScale uint8
}

// ranking is the order in which commands count the elements of a kind: to find the element at a place, or the number in a range.
type ranking uint8

const (
	unranked ranking = iota
	rankedByScore
	rankedBySub
)

// rankSlots is the most kinds with ranks that a type can have.
const rankSlots = 2

var kinds = [256]kindFacts{
	SubHashField:   {of: TypeHash, byName: true},
	SubSetMember:   {of: TypeSet, byName: true},
	SubZSetMember:  {of: TypeSortedSet, byName: true, rank: rankedByScore},
	SubListElement: {of: TypeList, rank: rankedBySub},
	SubStreamEntry: {of: TypeStream, rank: rankedBySub},
	SubStreamState: {of: TypeStream, byName: true, rank: rankedBySub, slot: 1},
	SubStringPage:  {of: TypeString, byName: true},
	SubJSONMember:  {of: TypeJSON, byName: true, packScale: 8},
	SubBloomLayer:  {of: TypeBloom, byName: true},
	SubBloomBlock:  {of: TypeBloom, byName: true, union: true},
}

// TypeCount is the number of types, with TypeNone.
const TypeCount = Type(len(types))

func (t Type) facts() *typeFacts {
	if t >= TypeCount {
		t = TypeNone
	}
	return &types[t]
}

// String returns the word that the TYPE command answers.
func (t Type) String() string { return t.facts().name }

// Kind returns the type byte of the elements that clients see of a collection; 0 for a string or a missing key.
func (t Type) Kind() byte { return t.facts().kind }

// WatchedRows returns the few rows of a key that stand for its elements under WATCH: see KeyState.WatchedVersion. It is nil if all
// elements count.
func (t Type) WatchedRows() *Run {
	prefix := t.facts().watched
	if prefix == "" {
		return nil
	}
	to := []byte(prefix)
	to[len(to)-1]++
	return &Run{From: []byte(prefix + "\x00"), To: to}
}

// Popped reports whether clients that wait for a key of the type take its elements away from each other, as BLPOP does.
func (t Type) Popped() bool { return t.facts().popped }

// RunsPerCommand returns how many separate runs of a key its commands usually read. A node caches that many.
func (t Type) RunsPerCommand() int { return max(t.facts().runs, 1) }

// TypeOfKind returns the type of a key whose elements' subs begin with kind.
func TypeOfKind(kind byte) Type { return kinds[kind].of }

// FoundByName reports whether commands look up single elements of a kind. Elements of the other kinds are read by scans.
func FoundByName(kind byte) bool { return kinds[kind].byName }
