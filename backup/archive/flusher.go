package archive

import "slices"

// Flusher is a user's flush, as the client's node has seen it. The period is the time in which the command ran.
//
// The rows of a flush name no user, and other nodes may upload them. So a Timeline matches flushers and flushes by their times.
type Flusher struct {
	Flush
	User string `json:"user"`
}

// NoteFlusher adds a flusher, or extends the last flusher if it is of the same series. A report keeps the latest maxFlushes of them.
func (r *Report) NoteFlusher(f Flusher) {
	if n := len(r.Flushers); n > 0 && r.Flushers[n-1].User == f.User && r.Flushers[n-1].isNear(f.Flush) {
		last := &r.Flushers[n-1]
		last.Period = Period{min(last.From, f.From), max(last.To, f.To)}
		last.Databases = last.Databases.Union(f.Databases)
		return
	}
	r.Flushers = append(r.Flushers[max(len(r.Flushers)+1-maxFlushes, 0):], f)
}

// isNear reports whether two flushes are too close in time to be told apart.
func (f Flush) isNear(other Flush) bool {
	return f.From.Sub(other.To) <= flushMillis && other.From.Sub(f.To) <= flushMillis
}

// UsersOf returns the sorted users who have flushed a database of a flush at its time. It misses a user whose node ran release 0.8, or has
// crashed before its next report.
func (t *Timeline) UsersOf(f Flush) (users []string) {
	for _, node := range sortedKeys(t.reports) {
		for _, by := range t.reports[node].Flushers {
			if by.isNear(f) && !by.Databases.Intersect(f.Databases).Empty() {
				users = append(users, by.User)
			}
		}
	}
	slices.Sort(users)
	return slices.Compact(users)
}
