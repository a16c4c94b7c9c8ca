package quorum

import "strconv"

// MaxReplicas is the longest preference list, and so the greatest numeric level.
const MaxReplicas = 16

// Level is how many replicas an operation needs. The values 1 to MaxReplicas are as many replicas; 0 is no level,
// which whoever looks for one through several sources can use as "not said here".
type Level uint8

// The named levels.
const (
	One   Level = 1
	Two   Level = 2
	Three Level = 3
	// Named levels start above any number.
	Any Level = iota + 0x80
	Quorum
	All
	LocalOne
	LocalQuorum
	EachQuorum
	// Linear counts like Quorum. Package dynamo runs such an operation through the partition's register.
	Linear
)

// Majority is the least number of n whose sets all meet: 1 of 1, 2 of 2 and 3, 3 of 4 and 5.
func Majority(n int) int { return n/2 + 1 }

var levelNames = [...]string{ //lint:global constant
	One: "ONE", Two: "TWO", Three: "THREE",
	Any: "ANY", Quorum: "QUORUM", All: "ALL",
	LocalOne: "LOCAL_ONE", LocalQuorum: "LOCAL_QUORUM", EachQuorum: "EACH_QUORUM", Linear: "LINEAR",
}

// String is the level as Parse reads it.
func (l Level) String() string {
	switch {
	case !l.Valid():
		return "no level"
	case levelNames[l] != "":
		return levelNames[l]
	}
	return strconv.Itoa(int(l))
}

func (l Level) isNumber() bool { return l >= 1 && l <= MaxReplicas }

// Valid says whether l is a level at all.
func (l Level) Valid() bool { return l.isNumber() || (l >= Any && l <= Linear) }

// Majority says whether whatever satisfies l, strictly, is a majority of n replicas: QUORUM or above.
func (l Level) Majority(n int) bool {
	switch l {
	case Quorum, All, EachQuorum, Linear: // majorities of all parts are one of the whole
		return true
	}
	return l.isNumber() && int(l) >= Majority(n)
}

// Local says whether l counts only the replicas in the client's datacenter.
func (l Level) Local() bool { return l == LocalOne || l == LocalQuorum }

// Layout says where the nodes of a cluster are.
type Layout interface {
	// OneDatacenter reports whether all nodes are in the same datacenter.
	OneDatacenter() bool
}

// ReadsMajority says whether every read at l asks a majority of n replicas. Beside the levels of Majority, that is any level with one
// replica, and LOCAL_QUORUM in one datacenter.
func (l Level) ReadsMajority(n int, cluster Layout) bool {
	return l.Majority(n) || n == 1 || l == LocalQuorum && cluster.OneDatacenter()
}

// need is how many of n l asks for, n being the replicas of a list or, for the levels by datacenter, those of one.
func (l Level) need(n int) int {
	switch l {
	case Any, LocalOne:
		return 1
	case Quorum, LocalQuorum, EachQuorum, Linear:
		return Majority(n)
	case All:
		return n
	}
	return int(l)
}

// Choice is a level and whether fallbacks count toward it.
type Choice struct {
	Level  Level
	Sloppy bool
}

const sloppySuffix = "/SLOPPY"

// String is the choice as Parse reads it.
func (c Choice) String() string {
	if c.Sloppy {
		return c.Level.String() + sloppySuffix
	}
	return c.Level.String()
}

// Parse reads a level as clients write it, in any case: "ONE", "quorum", "3", "ONE/SLOPPY". The error is ErrSloppyLinear or a
// *ParseError.
func Parse[T string | []byte](text T) (Choice, error) {
	// As long as the longest.
	var upper [len("LOCAL_QUORUM" + sloppySuffix)]byte
	if len(text) > len(upper) {
		return Choice{}, &ParseError{Text: string(text[:min(len(text), maxEcho)])}
	}
	for i := range len(text) {
		c := text[i]
		if 'a' <= c && c <= 'z' {
			c -= 'a' - 'A'
		}
		upper[i] = c
	}
	word, sloppy := upper[:len(text)], false
	if n := len(word) - len(sloppySuffix); n >= 0 && string(word[n:]) == sloppySuffix {
		word, sloppy = word[:n], true
	}
	level := parseLevel(word)
	switch {
	case level == 0:
		return Choice{}, &ParseError{Text: string(text)}
	case level == Linear && sloppy:
		return Choice{}, ErrSloppyLinear
	}
	return Choice{Level: level, Sloppy: sloppy}, nil
}

// parseLevel reads a name, or a number without a sign or leading zeros. It returns 0 for any other word.
func parseLevel(word []byte) Level {
	for l := range Linear + 1 {
		if l.Valid() && string(word) == l.String() || l.isNumber() && string(word) == strconv.Itoa(int(l)) {
			return l
		}
	}
	return 0
}
