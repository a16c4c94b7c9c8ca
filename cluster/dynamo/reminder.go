package dynamo

import "cmp"

// An owner reminds the primary once it has held an unchanged version with open entries for remindAfter. A long transaction has entries in
// all partitions, so further pauses grow up to longestRemindPause.
const remindAfter, longestRemindPause = 1000 * Millisecond, 8000 * Millisecond

// reminder says when an owner reminds the primary of the entries in its register.
type reminder struct {
	at     Time
	idleAt Time // replaces at while no entry is open, if it is later
	first  Time // when the first reminder of this version was sent; 0: not yet
}

// restart sets the time of the next reminder. The pauses after it are short again.
func (r *reminder) restart(at Time) { r.at, r.first = at, 0 }

// sent sets the time of the next reminder.
func (r *reminder) sent(now Time, pauses backoff) {
	r.first = cmp.Or(r.first, now)
	r.at = now + pauses.after(now-r.first)
}

// due returns the time of the next reminder. A leader leaves the entries of an idle register there for dropAfter.
func (r *reminder) due(idle bool) Time {
	if idle {
		return max(r.at, r.idleAt)
	}
	return r.at
}
