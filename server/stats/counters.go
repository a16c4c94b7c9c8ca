package stats

import "sync/atomic"

// Counters and Levels hold the counts that a server's commands add to. Package info reports them.
//
// The zero value of each type is ready, and any goroutine may use it. All cores share these counts, so hot paths add to
// them once for many commands.

// Counters are the counts that belong to no single command.
type Counters struct {
	Commands   atomic.Int64
	Hits       atomic.Int64 // keys that reads have found
	Misses     atomic.Int64
	Errors     atomic.Int64 // error replies
	Panics     atomic.Int64
	Scattered  atomic.Int64 // commands that ran slot by slot
	SplitMulti atomic.Int64 // transactions that ran slot by slot
	Spanned    Sizes        // the number of partitions of each spanning transaction
	Moved      atomic.Int64 // MOVED replies, including Nudges
	Nudges     atomic.Int64 // MOVED replies that only make a client refresh its map of slots
	GivenUp    atomic.Int64 // clients that have closed their connection while their commands waited for admission
	DeniedAuth atomic.Int64 // logins with a wrong user or password

	// Commands that the ACL has denied, by the missing right.
	DeniedCommand, DeniedKey, DeniedChannel, DeniedDatabase atomic.Int64

	ErrorsByCode Errors
	Users        Users
}

// CountError counts an error reply.
func (t *Counters) CountError(text string) {
	t.Errors.Add(1)
	t.ErrorsByCode.Add(text)
}

// Reset sets all counts to zero, except Panics.
func (t *Counters) Reset() {
	for _, c := range []*atomic.Int64{
		&t.Commands, &t.Hits, &t.Misses, &t.Errors, &t.Scattered, &t.SplitMulti, &t.Moved, &t.Nudges, &t.GivenUp,
		&t.DeniedAuth, &t.DeniedCommand, &t.DeniedKey, &t.DeniedChannel, &t.DeniedDatabase,
	} {
		c.Store(0)
	}
	t.Spanned.Reset()
	t.ErrorsByCode.Reset()
	t.Users.Reset()
}
