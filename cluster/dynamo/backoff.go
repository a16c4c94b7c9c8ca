package dynamo

// backoff is the range of the pauses between the repeats of a message.
//
// At a fixed rate, the repeats of a thousand partitions can exceed what an overloaded peer handles, and the peer then never catches up.
type backoff struct{ shortest, longest Time }

// longestRepeatPause limits how long a lost question delays its partition.
const longestRepeatPause = 1000 * Millisecond

// after returns the pause before the next repeat of a message that was first sent so long ago. So the pauses double.
func (b backoff) after(age Time) Time { return max(b.shortest, min(age, b.longest)) }

// repeatPause returns how long the answer to a question of that age is awaited.
func repeatPause(shortest, age Time) Time {
	return backoff{shortest: shortest, longest: longestRepeatPause}.after(age)
}

// voteAgainAfter is how long a vote is awaited before the question is first repeated.
const voteAgainAfter = 50 * Millisecond

// mostPatience is how often the time for an answer is doubled, at most.
const mostPatience = 6

// sickRest is the pause before work is repeated that an impaired node has failed at: a batch of hints, or the drop of its entries.
const sickRest = 10_000 * Millisecond
