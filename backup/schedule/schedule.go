package schedule

import (
	"slices"
	"time"

	"github.com/rondokv/rondo/internal/backoff"
)

// Settings are the operator's wishes. The zero Settings ask for nothing.
type Settings struct {
	Continuous bool
	// A backup is due Offset after each multiple of Every since the Unix epoch. Every is 0 without a schedule.
	Every, Offset time.Duration
	Keep          time.Duration // 0: for ever
}

// Backup is a backup in the repository.
type Backup struct {
	Ref  string
	Ring string // the id of its cluster, which a restore changes
	// Began and Taken enclose the members' checkpoints. The backup serves the times after Taken.
	Began, Taken time.Time

	Finished, Running bool
	Partial           bool // it lacks a member
	Damaged           bool
	// Settled says that the backup stays for ever, and keeps none of the archive. So it has nothing left that could expire.
	Settled bool
}

func (b Backup) usable() bool { return b.Finished && !b.Damaged }
func (b Backup) whole() bool  { return b.usable() && !b.Partial }

// View is the state of a cluster and its repository.
type View struct {
	Now     time.Time
	Ring    string
	Backups []Backup // of the cluster and of the clusters that it has replaced, oldest first
	Stalled bool     // no range takes the cluster's new writes
	AllUp   bool     // no member is down
}

// newest returns the index of the newest backup that passes a test; -1 if there is none.
func (v View) newest(test func(Backup) bool) int {
	for i, b := range slices.Backward(v.Backups) {
		if test(b) {
			return i
		}
	}
	return -1
}

// olderThan returns the backups that certainly have an age, which must be positive.
func (v View) olderThan(age time.Duration) []Backup {
	made := make([]time.Time, len(v.Backups))
	for i, b := range v.Backups {
		made[i] = b.Taken
	}
	young := slices.IndexFunc(append(Ages(made, v.Now), 0), func(certain time.Duration) bool { return certain < age })
	return v.Backups[:young]
}

// Reason says why a backup is due.
type Reason string

// The reasons.
const (
	NotDue    Reason = ""
	First     Reason = "the cluster has no backup"
	Stalled   Reason = "no restorable range is growing"
	Partial   Reason = "the last backup lacks a member"
	Scheduled Reason = "the schedule"
)

// clockSlack is how far a backup may be in the future before its time counts as wrong.
const clockSlack = time.Minute

// Due returns why the cluster needs a backup now.
func (s Settings) Due(v View) Reason {
	if !s.Continuous && s.Every == 0 {
		return NotDue
	}
	i := v.newest(func(b Backup) bool { return b.Ring == v.Ring && b.usable() })
	if i < 0 {
		return First
	}
	switch last := v.Backups[i]; {
	case s.Continuous && v.Stalled:
		return Stalled
	case last.Partial && v.AllUp:
		return Partial
	case last.Began.Sub(v.Now) > clockSlack && (s.Every > 0 || s.Keep > 0):
		return Scheduled
	case s.Every > 0 && last.Began.Before(s.slot(v.Now)):
		return Scheduled
	case s.Every == 0 && s.Keep > 0 && v.Now.Sub(last.Taken) > s.Keep/2: // only later backups let a backup and its archive expire
		return Scheduled
	}
	return NotDue
}

// slot returns the latest scheduled time that is not after now.
func (s Settings) slot(now time.Time) time.Time {
	return now.Add(-(time.Duration(now.UnixNano()) - s.Offset) % s.Every)
}

// Expired returns the refs of the backups that no time within Keep needs, and whether a prune has anything to delete.
func (s Settings) Expired(v View) (refs []string, prune bool) {
	if s.Keep == 0 {
		return nil, false
	}
	past := View{Backups: v.olderThan(s.Keep)}
	base, spare := past.newest(Backup.usable), past.newest(Backup.whole)
	for i, b := range v.Backups {
		switch {
		case !b.Finished: // every prune deletes the leftovers of failed backups
			prune = prune || !b.Running && !b.Damaged
		case b.Settled, spare < 0:
		case i < base && i != spare:
			refs = append(refs, b.Ref)
		}
	}
	return refs, prune || len(refs) > 0
}

// Retry spaces out attempts that do not help. The zero Retry allows an attempt at once.
type Retry struct {
	pause time.Duration
	next  time.Time
}

// Tried notes an attempt that has ended now.
func (r *Retry) Tried(now time.Time) {
	r.pause = backoff.Doubling[time.Duration]{First: 10 * time.Second, Longest: 15 * time.Minute}.Next(r.pause)
	r.next = now.Add(r.pause)
}

// Wait returns the time until the next attempt; 0 if it may begin.
func (r *Retry) Wait(now time.Time) time.Duration { return max(r.next.Sub(now), 0) }
