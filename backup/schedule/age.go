package schedule

import "time"

// Ages returns the age that each backup of one cluster certainly has, even if a clock has jumped since. made has their recorded times,
// in the order in which they were made.
//
// A jump looks like a long pause between two backups, or between the last backup and now. So the longest pause after a backup does not
// count for its age. That covers a jump of any size, and now may be of another machine's clock.
func Ages(made []time.Time, now time.Time) []time.Duration {
	// Milliseconds, because a wrong clock can be further off than a Duration reaches.
	var age, longestPause int64
	ages, next := make([]time.Duration, len(made)), now.UnixMilli()
	for i := len(made) - 1; i >= 0; i-- {
		at := made[i].UnixMilli()
		longestPause = max(longestPause, next-at)
		age = max(age, now.UnixMilli()-at-longestPause) // no backup is younger than a later backup
		ages[i] = time.UnixMilli(age).Sub(time.UnixMilli(0))
		next = at
	}
	return ages
}
