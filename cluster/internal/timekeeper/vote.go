package timekeeper

import (
	"encoding/binary"
	"slices"
	"time"

	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/engine/object"
)

// Vote is a member's opinion of the time, in ms since the Unix epoch.
type Vote struct {
	Wall, Present int64
	Era           object.Era
	Confirmed     bool // a poll has confirmed Present
}

const voteLen = 8 + 8 + 1 + 1

func (v Vote) encode() []byte {
	b := binary.BigEndian.AppendUint64(make([]byte, 0, voteLen), uint64(v.Wall))
	b = append(binary.BigEndian.AppendUint64(b, uint64(v.Present)), byte(v.Era), 0)
	if v.Confirmed {
		b[voteLen-1] = 1
	}
	return b
}

// decodeVote returns the vote in the body of a message. A member of release 0.5 sends no vote, so the message's reading stands for it.
func decodeVote(body []byte, reading object.HLC) Vote {
	if len(body) < voteLen {
		return Vote{Wall: reading.Millis(), Present: reading.Millis()}
	}
	return Vote{
		Wall: int64(binary.BigEndian.Uint64(body)), Present: int64(binary.BigEndian.Uint64(body[8:])),
		Era: min(object.Era(body[16]), object.LastEra), Confirmed: body[17] != 0,
	}
}

// Answer is a vote that was cast between two readings of the asking node's monotonic clock.
type Answer struct {
	Vote
	Asked, Received time.Duration
}

// at advances the vote to now. Its exact age is unknown, so it takes the age that agrees best with the own vote.
func (a Answer) at(now time.Duration, own Vote) Vote {
	youngest, oldest := (now - a.Received).Milliseconds(), (now - a.Asked).Milliseconds()
	a.Wall = clamp(own.Wall, a.Wall+youngest, a.Wall+oldest)
	a.Present = clamp(own.Present, a.Present+youngest, a.Present+oldest)
	return a.Vote
}

// verdict returns the time of a cluster; false if the votes do not decide it. The first vote is the own vote.
func verdict(votes []Vote, members int) (ms int64, decided bool) {
	confirmed := slices.ContainsFunc(votes, func(v Vote) bool { return v.Confirmed })
	var walls, presents []int64
	for _, v := range votes {
		walls = append(walls, v.Wall)
		if v.Confirmed == confirmed {
			presents = append(presents, v.Present)
		}
	}
	slices.Sort(walls)
	slices.Sort(presents)
	present := presents[(len(presents)-1)/2] // the earlier of two times expires no key early
	if !confirmed {
		present = presents[0] // most of those who answer may still be a minority with fast clocks
	}
	majority := quorum.Majority(max(members, len(votes)))
	if len(votes) < majority {
		return present, confirmed && !votes[0].Confirmed
	}
	return clamp(present, walls[len(walls)-majority], walls[majority-1]), true
}

func clamp(x, least, most int64) int64 { return min(max(x, least), most) }
