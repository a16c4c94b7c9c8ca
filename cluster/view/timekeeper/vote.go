package timekeeper

import (
	"cmp"
	"encoding/binary"
	"math"
	"slices"
	"time"

	"github.com/rondokv/rondo/cluster/clock/hlc"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/datatype/object"
)

// Vote is a member's opinion of the time, in ms since the Unix epoch.
type Vote struct {
	Wall, Present int64
	Era           object.EraID
	Confirmed     bool  // a majority has confirmed Present
	Lead          int64 // see hlc.Times

	disputed bool // only in the own vote: see Agreement.disputed
}

func voteAt(t hlc.Times) Vote {
	return Vote{Wall: t.Wall, Present: t.Present, Era: t.EraID, Confirmed: t.Confirmed, Lead: t.Lead}
}

// A vote is Wall, Present, the object.Era, Confirmed, the EraID and Lead. The object.Era is not read.
const voteLen = 8 + 8 + 1 + 1 + 2 + 2

func (v Vote) encode() []byte {
	b := binary.BigEndian.AppendUint64(make([]byte, 0, voteLen), uint64(v.Wall))
	b = append(binary.BigEndian.AppendUint64(b, uint64(v.Present)), byte(v.Era.At(0).Era()), 0)
	if v.Confirmed {
		b[17] = 1
	}
	b = binary.BigEndian.AppendUint16(b, uint16(v.Era))
	return binary.BigEndian.AppendUint16(b, uint16(v.Lead))
}

func decodeVote(body []byte) (v Vote, ok bool) {
	if len(body) < voteLen {
		return v, false
	}
	v = Vote{
		Wall: int64(binary.BigEndian.Uint64(body)), Present: int64(binary.BigEndian.Uint64(body[8:])),
		Confirmed: body[17] != 0, Era: object.EraID(binary.BigEndian.Uint16(body[18:])).At(0).EraID(),
		Lead: int64(binary.BigEndian.Uint16(body[20:])),
	}
	return v, true
}

// Answer is a vote that was cast between two readings of the asking node's monotonic clock.
type Answer struct {
	Vote
	Asked, Received time.Duration
}

// at advances the vote to now. Its exact age is unknown, so it takes the age that moves the own present least. Only a wall clock that
// cannot be at that present may be at the own wall clock.
func (a Answer) at(now time.Duration, own Vote) Vote {
	youngest, oldest := (now - a.Received).Milliseconds(), (now - a.Asked).Milliseconds()
	nearest := func(to, cast int64) int64 { return clamp(to, cast+youngest, cast+oldest) }
	wall := nearest(own.Present, a.Wall)
	if wall != own.Present && nearest(own.Wall, a.Wall) == own.Wall {
		wall = own.Wall
	}
	a.Wall, a.Present = wall, nearest(own.Present, a.Present)
	return a.Vote
}

// verdict returns the time that the votes show in a cluster of so many members. Unless it is Confirmed, it is a guess.
// The first vote is the own vote. Clocks that differ by at most near ms confirm each other.
func verdict(votes []Vote, members int, near int64) (t hlc.Target) {
	earliest, latest := slices.MinFunc(votes, byPresent).Present, slices.MaxFunc(votes, byPresent).Present
	for _, v := range votes {
		t.Era = max(t.Era, v.Era)
	}
	if t.Time, t.Confirmed = confirmedPresent(votes); t.Confirmed {
		latest = t.Time
	}
	walls := wallsOf(votes, t.Era, latest)
	voters := max(members, len(votes)) - (len(votes) - len(walls))
	majority := quorum.Majority(voters)
	hasMajority := len(walls) >= majority
	if !hasMajority {
		majority = quorum.Majority(len(walls))
	}
	middle := walls[len(walls)-majority : majority] // a majority has reached the first, and a majority has not passed the last
	first, last := middle[0], middle[len(middle)-1]

	if t.Confirmed {
		// One clock may have jumped, or the other may have stood still. Only the wall clocks of a majority can tell.
		own := votes[0]
		outvoted := hasMajority && clamp(own.Wall, first, last) != own.Wall
		if own.Confirmed && !outvoted && min(distance(t.Time, own.Present), distance(t.Time, own.Wall)) > near {
			t.Time = own.Present
		}
		if hasMajority {
			t.Time = clamp(t.Time, first, last)
		}
		t.Confirmed, t.Lead = !isDisputed(votes, t.Time-near, quorum.Majority(voters)), sharedLead(votes, t.Time)
		return t
	}
	i, _ := slices.BinarySearch(middle, earliest-near) // a clock that is behind the time at which the nodes stopped is probably wrong
	t.Time = middle[min(i, len(middle)-1)]
	t.Confirmed = hasMajority && (last-first <= near && slices.ContainsFunc(votes, Vote.isSet) || len(walls) == voters)
	return t
}

// confirmedPresent returns the median of the confirmed presents that have seen the latest correction; false if there is none.
func confirmedPresent(votes []Vote) (int64, bool) {
	var confirmed []Vote
	var era object.EraID
	for _, v := range votes {
		if v.Confirmed && v.Era > era {
			confirmed, era = nil, v.Era
		}
		if v.Confirmed && v.Era == era {
			confirmed = append(confirmed, v)
		}
	}
	if confirmed == nil {
		return 0, false
	}
	slices.SortFunc(confirmed, byPresent)
	earlier, later := confirmed[(len(confirmed)-1)/2], confirmed[len(confirmed)/2]
	// The earlier of two times expires no key early. But a present stands still while its machine sleeps, which its wall clock shows.
	return clamp(earlier.Wall, earlier.Present, later.Present), true
}

// isDisputed reports whether a confirmed member has not reached a time, now or at an earlier poll, and no majority has reached it either.
func isDisputed(votes []Vote, ms int64, majority int) bool {
	reached, disputed := 0, votes[0].disputed
	for _, v := range votes {
		switch {
		case v.isSet() && v.Wall >= ms, v.Confirmed && v.Present >= ms:
			reached++
		case v.Confirmed:
			disputed = true
		}
	}
	return disputed && reached < majority
}

// sharedLead returns by how many ms the readings of all confirmed members are ahead of a time. REQUIRES: a vote is confirmed.
func sharedLead(votes []Vote, ms int64) int64 {
	least := int64(math.MaxInt64)
	for _, v := range votes {
		if v.Confirmed {
			least = min(least, v.Present+v.Lead)
		}
	}
	return max(least-ms, 0)
}

func distance(a, b int64) int64 { return max(a-b, b-a) }

func byPresent(a, b Vote) int { return cmp.Compare(a.Present, b.Present) }

func (v Vote) isSet() bool { return object.FirstEraTime <= v.Wall && v.Wall <= object.LastEraTime }

// wallsOf returns the sorted wall clocks that vote. A clock that was never set abstains. Where the time cannot go back, because no clock is
// set or no era is left, a clock counts at least as the present.
func wallsOf(votes []Vote, era object.EraID, present int64) (walls []int64) {
	someSet := slices.ContainsFunc(votes, Vote.isSet)
	for _, v := range votes {
		switch {
		case someSet && !v.isSet():
		case someSet && era.Left() > 0:
			walls = append(walls, v.Wall)
		default:
			walls = append(walls, max(v.Wall, present))
		}
	}
	slices.Sort(walls)
	return walls
}

func clamp(x, least, most int64) int64 { return min(max(x, least), most) }
