package timing

import "math"

// Time is an instant of a monotonic clock, in nanoseconds since an origin of the node's own. Deadlines are kept in it:
// unlike the hybrid clock it is never pushed ahead by a peer.
type Time int64

// Millisecond is one in Time.
const Millisecond Time = 1e6

// Backoff is the range of the pauses between the repeats of a message.
//
// At a fixed rate, the repeats of a thousand partitions can exceed what an overloaded peer handles, and the peer then never catches up.
type Backoff struct{ Shortest, Longest Time }

// LongestRepeatPause limits how long a lost question delays its partition.
const LongestRepeatPause = 1000 * Millisecond

// After returns the pause before the next repeat of a message that was first sent so long ago. So the pauses double.
func (b Backoff) After(age Time) Time { return max(b.Shortest, min(age, b.Longest)) }

// RepeatPause returns how long the answer to a question of that age is awaited.
func RepeatPause(shortest, age Time) Time {
	return Backoff{Shortest: shortest, Longest: LongestRepeatPause}.After(age)
}

// VoteAgainAfter is how long a vote is awaited before the question is first repeated.
const VoteAgainAfter = 50 * Millisecond

// MostPatience is how often the time for an answer is doubled, at most.
const MostPatience = 6

// SickRest is the pause before work is repeated that an impaired node has failed at: a batch of hints, or the drop of its entries.
const SickRest = 10_000 * Millisecond

// SpreadTimeout is how long the rows of a committed entry may take to reach a majority. After that the leader takes a new ballot, which
// sends them again.
const SpreadTimeout = 800 * Millisecond

// DeadlineGroup is the length of the periods in which operations end together. Thousands that linger for a silent replica must not take a tick each.
const DeadlineGroup = 8 * Millisecond

// GroupStart returns the beginning of a deadline's group. It is never 0.
func GroupStart(deadline Time) Time { return max(deadline-deadline%DeadlineGroup, 1) }

// Budget returns wire.Header.Budget for the time that an operation has left.
func Budget(left Time) uint32 { return uint32(min(math.MaxUint32, max(1, left/Millisecond))) }
