package repository

import (
	"fmt"
	"time"

	"github.com/rondokv/rondo/backup/moment"
)

// maxMove is how far a restore moves back to the start of a flush. A longer archive.Flush may be many commands, with other writes between them.
const maxMove = time.Second

// outsideFlush moves the end of a base out of a flush, because only some partitions are flushed at such a time. If it cannot, it fails.
// The latest time is never refused, since it may be the only way to the newest writes.
func (a *Archive) outsideFlush(b Base, latest bool) (Base, error) {
	f, split := a.timeline.SplitFlush(b.end.Replayed.To)
	if !split {
		return b, nil
	}
	asked, start, after := b.end.Time(), TimeOf(f.From), moment.Format(TimeOf(f.To.Add(1)))
	moved, _ := a.baseFor(start)
	undoable := moved.end.Replayed.To == f.From.Add(0)-1 // the base exists, and in the flush's era
	within := moment.Format(asked) + " is within a flush"
	switch {
	case undoable && asked.Sub(start) <= maxMove:
		moved.end.Warnings = []string{fmt.Sprintf("%s, so the restore goes back %v to the start of that flush", within, asked.Sub(start))}
		return moved, nil
	case latest:
		b.end.Warnings = []string{within + ", so the flushed databases may have only a part of their keys"}
		return b, nil
	case undoable:
		return Base{}, fmt.Errorf("%s or a series of flushes, so a restore could have only a part of the keys. "+
			"Give --at %s for the time before it, or --at %s for the time after it", within, moment.Format(start), after)
	}
	return Base{}, fmt.Errorf("%s that began before the restorable range, so a restore could have only a part of the keys. "+
		"Give --at %s for the time after it, or use an earlier backup", within, after)
}

// recentFor is how long an operator who asks for the latest time may mean to undo a flush.
const recentFor = 24 * time.Hour

// recentFlush returns a warning if a point has a recent flush that an earlier time would undo.
func (a *Archive) recentFlush(p Point) (warnings []string) {
	for _, within := range a.Ranges() {
		for _, f := range a.Flushes(within) {
			if start := TimeOf(f.From); f.From <= p.Replayed.To && p.Time().Sub(start) < recentFor {
				warnings = []string{"the latest time is after a flush. To undo that flush, give --at " + moment.Format(start)}
			}
		}
	}
	return warnings
}
