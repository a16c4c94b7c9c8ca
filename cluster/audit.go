package cluster

import (
	"context"
	"time"

	"github.com/rondokv/rondo/cluster/internal/journal"
	"github.com/rondokv/rondo/cluster/keyspace"
	"github.com/rondokv/rondo/engine/object"
)

const (
	// minScrubRate is the least automatic rate, in bytes a second.
	minScrubRate = 8 << 20
	// scrubHeadroom is how many times the automatic rate could read the data in one interval. Stored rows are larger than their counted size.
	scrubHeadroom = 4
	// defaultScrubInterval is the basis of the automatic rate when scrubs run only on request.
	defaultScrubInterval = 7 * 24 * time.Hour
	// minJournalLimit is the size up to which a journal is never dropped.
	minJournalLimit = 256 << 10
)

// scrubRate returns the limit in bytes a second for scrubs and audits, given the Options and the size of the node's data.
func scrubRate(configured int64, interval time.Duration, dataBytes int64) int64 {
	if configured >= 0 {
		return configured
	}
	if interval <= 0 {
		interval = defaultScrubInterval
	}
	return max(minScrubRate, int64(scrubHeadroom*float64(dataBytes)/interval.Seconds()))
}

// journalSizer measures a partition's journal without the partition's mutex.
type journalSizer struct {
	store      Store
	partitions partitionTable
	counts     *keyspace.Counts
}

// outgrown is maintain.AuditOptions.JournalOutgrown. An unreadable journal is left to the scrub.
func (j journalSizer) outgrown(ctx context.Context, partition int) bool {
	first, left := j.partitions.firstSlot(partition), int64(minJournalLimit)
	for i := range object.Slot(j.partitions.slots()) {
		for db := range uint8(object.DBCount) {
			left += j.counts.In(first+i, db).Bytes
		}
	}
	changes, yield, entries := journal.Of(first).Span(journal.Changes), j.store.Background(), 0
	err := j.store.Scan(changes.Lo, changes.Hi, func(key, row []byte) bool {
		left -= int64(len(key) + len(row))
		entries++
		if entries%512 == 0 {
			yield()
		}
		return left >= 0 && ctx.Err() == nil
	})
	return err == nil && left < 0
}
