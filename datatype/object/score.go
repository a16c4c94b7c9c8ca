package object

import (
	"bytes"
	"encoding/binary"
	"math"
)

// A score is stored in 8 bytes whose order is that of the numbers: a positive one with its sign bit turned over, a negative one with all
// bits turned over. So the same bytes are the value of a member and, in front of its name, the place in an index by score.

// ScoreLen is the length of a stored score, in bytes.
const ScoreLen = 8

const signBit = 1 << 63

// AppendScore appends a score. -0 becomes 0, to which it is equal. REQUIRES: f is a number.
func AppendScore(dst []byte, f float64) []byte {
	bits := math.Float64bits(f + 0) // -0 + 0 is 0
	if bits&signBit != 0 {
		bits = ^bits
	} else {
		bits |= signBit
	}
	return binary.BigEndian.AppendUint64(dst, bits)
}

// Score reads a score; 0 for bytes that are none.
func Score(b []byte) float64 {
	if len(b) != ScoreLen {
		return 0
	}
	bits := binary.BigEndian.Uint64(b)
	if bits&signBit != 0 {
		bits ^= signBit
	} else {
		bits = ^bits
	}
	return math.Float64frombits(bits)
}

// Ranked returns the sub of a sorted set's member.
func Ranked(name []byte) []byte { return sub(SubZSetMember, name) }

// A score that counts is that of a key row (keyed.go), whose value is the score in the same 8 bytes. Increments are integers in totals beside it.

// Of a long sorted set each replica keeps an index by score: a row for each living member whose sub is the type byte, the score and the name,
// so that the rows lie in the order of ranks. It is local. A replica makes it of the members' rows when it stores them; it is never sent,
// hashed, counted or compared. An index row is the member's without its score. So it has the member's stamp, and a clear hides both.

// IndexSub returns the sub of the index row of a member with this value.
func IndexSub(value, member []byte) []byte {
	s := append(make([]byte, 0, ScoreLen+len(member)), SubZSetScore)
	s = append(s, value[:min(len(value), ScoreLen)]...)
	for len(s) < 1+ScoreLen { // only a peer could make a value that is no score
		s = append(s, 0)
	}
	return append(s, member[1:]...)
}

// IndexRow returns the index row of a member. That of one that counts is the same as its own.
func IndexRow(member *ElementRow) ElementRow {
	e := *member
	if e.Key != nil {
		return e
	}
	if e.Value = nil; len(member.Value) != ScoreLen {
		e.Value = append(bytes.Clone(member.Value), 0)
	}
	return e
}

// Indexed returns the member that an index row stands for, in memory of its own.
func Indexed(sub []byte, e *ElementRow) ElementState {
	if len(sub) < 1+ScoreLen {
		return ElementState{Sub: Ranked(nil), Row: *e} // no row of an index
	}
	if e.Key != nil {
		return ElementState{Sub: Ranked(sub[1+ScoreLen:]), Row: e.Clone()}
	}
	b := append(make([]byte, 0, len(sub)), sub[1:1+ScoreLen]...)
	b = append(append(b, SubZSetMember), sub[1+ScoreLen:]...)
	m := ElementState{Sub: b[ScoreLen:], Row: *e}
	if n := len(e.Value); n > 0 {
		m.Row.Value = bytes.Clone(e.Value[:n-1])
	} else {
		m.Row.Value = b[:ScoreLen:ScoreLen]
	}
	return m
}

// StartIndex notes that all members of the sorted set are in the index from now on.
func (k *KeyState) StartIndex() { k.Row.Indexed, k.dirty = true, true }

// rankedFloor returns the floor of the sorted set's summary.
func (k *KeyState) rankedFloor() Stamp {
	for i := range k.Row.Summaries {
		if k.Row.Summaries[i].Kind == SubZSetMember {
			return k.Row.Summaries[i].Floor
		}
	}
	return Stamp{}
}

// Reindex reports whether the index has to be made anew. The parts of a score that counts go one by one, so a clear among them changes the score
// without a write of the member. The summary does not know how many members are left then, and the walk that counts them notices.
func (k *KeyState) Reindex() bool { return k.Row.Indexed && k.reindex }

// changed notes that an element is not as it was. was is its version until now.
func (k *KeyState) changed(e *ElementState, was *ElementRow) {
	if !e.dirty && kinds[e.Sub[0]].rank == rankedBySub {
		e.lived = was.Alive(k.Clear, k.now)
	}
	if !e.dirty && e.Sub[0] == SubZSetMember && !was.IsZero() && !was.Tombstone {
		e.score, e.lived = was.Value, was.Alive(k.Clear, k.now)
		if was.Key != nil {
			e.score, _ = was.Shown(SubZSetMember, k.ranked, k.now)
		}
	}
	e.dirty = true
}

// IndexedScore returns the score under which a member belongs into the index, dead or alive; false where it does not.
func (k *KeyState) IndexedScore(member *ElementRow) ([]byte, bool) {
	if member.Key == nil {
		return member.Value, !member.IsZero() && !member.Tombstone
	}
	return member.Shown(SubZSetMember, k.Clear, k.now)
}

// withScore is a member whose value is its score, also if that counts.
func (k *KeyState) withScore(e *ElementState) ElementState {
	m := *e
	if m.Row.Key != nil {
		score, _ := m.Row.Shown(SubZSetMember, k.Clear, k.now)
		m.Row = ElementRow{Stamp: m.Row.Stamp, Value: score}
	}
	return m
}

// countedScore returns the score of a member as a key: the one that it was given, and what was added since.
func (r *KeyRow) countedScore(clear Stamp) ([]byte, bool) {
	given := 0.0
	switch v := &r.Value; {
	case !r.aliveAt(clear):
		return nil, false
	case v.Kind != ValueNone && clear.Before(v.Stamp):
		given = Score(Text{IsInt: v.Kind == ValueBase, Int: v.Int, Bytes: v.Bytes}.Slice())
	}
	return AppendScore(make([]byte, 0, ScoreLen), given+float64(r.unseenSum(0, clear))), true
}

// ScoreCounts reports whether adding to a score can be an increment that counts: all numbers are integers that a score holds exactly.
func ScoreCounts(score, by float64) bool {
	whole := func(f float64) bool { return math.Abs(f) < 1<<53 && f == math.Trunc(f) }
	return whole(score) && whole(by) && whole(score+by)
}

// StoredScore returns the score that the stored version of a changed member has, nil where there is none or it is a tombstone, and whether
// that version was alive.
func (e *ElementState) StoredScore() (score []byte, lived bool) { return e.score, e.lived }

// RankedDigest returns the digest of the elements of a kind, and how the changes in the view have changed it (XOR).
func (k *KeyState) RankedDigest(kind byte) (digest, change uint64) {
	s, _ := k.Counted(kind)
	return k.digest(&s), k.rankChange[kinds[kind].slot]
}

// InIndex reports whether an engine key is that of an index row.
func InIndex(key []byte) bool {
	n := KeyRowLen(key)
	return n > 0 && key[n] == SubZSetScore
}
