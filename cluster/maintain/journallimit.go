package maintain

import (
	"context"
	"time"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/internal/stdx"
)

// A journal is measured only when no round has shortened it for journalRounds repair intervals, and for journalPatience at least. Between
// two rounds, the journal of a few hot keys may well be larger than their rows.
const (
	journalRounds   = 3
	journalPatience = 30 * time.Minute
)

// journalProgress changes whenever a journal gets shorter, or the audit that it waits for goes on.
type journalProgress struct {
	purged object.HLC
	ranges uint64
}

// limitJournals drops the journals that have outgrown their partitions, until ctx ends. An audit is cheaper than comparing these journals.
func limitJournals(ctx context.Context, o *AuditOptions) {
	r := o.Repairer
	before := make([]journalProgress, r.o.Node.Ring().Partitions())
	for first := true; ctx.Err() == nil; first = false {
		dropped := 0
		for i := range before {
			stalled := false
			r.o.Node.Lock(i, func(p Partition) { stalled = before[i].update(p.Core()) })
			if first || !stalled || !o.JournalOutgrown(ctx, i) {
				continue
			}
			r.o.Node.Lock(i, func(p Partition) {
				if before[i].update(p.Core()) {
					p.Step(func(timing.Time) { p.Core().Audit.DropJournal() })
					dropped++
				}
			})
		}
		if dropped > 0 {
			r.o.Logger.Warn("journals have outgrown their partitions, and were dropped", "partitions", dropped,
				"next", "start or remove the members that are down; an audit then repairs the replicas")
		}
		_ = stdx.Sleep(ctx, max(journalRounds*time.Duration(r.interval.Load()), journalPatience))
	}
}

// update reports whether the journal has made no progress since the last call, and may be dropped.
func (j *journalProgress) update(core *dynamo.Partition) (stalled bool) {
	s, before := core.Audit.Status(), *j
	*j = journalProgress{purged: core.Purged(), ranges: s.UnauditedRanges}
	return *j == before && !s.Moving
}
