package merge

import (
	"context"

	"github.com/rondokv/rondo/backup/archive"
	"github.com/rondokv/rondo/backup/repository"
	"github.com/rondokv/rondo/cluster/outbox"
	"github.com/rondokv/rondo/cluster/wire"
)

// Replay is the archived writes that take a backup to a later time. The zero value has none.
type Replay struct {
	Period   archive.Period
	Segments []archive.Segment
	// PartitionSlots is the size of the partitions that the writes have flushed.
	PartitionSlots int
	// Read calls use with the verified content of each segment, until use fails.
	Read func(ctx context.Context, segments []archive.Segment, use func(archive.Segment, []byte) error) error
}

// RemoteReplay returns the writes that take a backup in a repository to a point. It fails if a segment is missing.
func RemoteReplay(ctx context.Context, repo *repository.Repository, b repository.Backup, p repository.Point) (Replay, error) {
	segments, err := repo.Segments(ctx, b, p)
	return Replay{p.Replayed, segments, b.PartitionSlots, func(ctx context.Context, some []archive.Segment, use func(archive.Segment, []byte) error) error {
		return repo.ReadSegments(ctx, b, some, use)
	}}, err
}

// replay merges the selected records. It reads the last segments twice, to find the transactions that lack a record.
func (m *merger) replay(ctx context.Context) error {
	if len(m.Replay.Segments) == 0 {
		return nil
	}
	selection := archive.Selection{Period: m.Replay.Period}
	err := m.Replay.Read(ctx, selection.Late(m.Replay.Segments), func(_ archive.Segment, content []byte) error {
		return archive.Each(content, func(id outbox.ID, rows outbox.Rows) error { selection.Count(id, rows); return nil })
	})
	if err != nil {
		return err
	}
	return m.Replay.Read(ctx, m.Replay.Segments, func(s archive.Segment, content []byte) error {
		m.done += s.Bytes
		defer m.report(m.done)
		return archive.Each(content, func(id outbox.ID, rows outbox.Rows) error {
			if err := ctx.Err(); err != nil || !selection.Takes(id, rows) {
				return err
			}
			return m.mergeRecord(rows.Bytes)
		})
	})
}

func (m *merger) mergeRecord(rows []byte) error {
	for len(rows) > 0 {
		row, rest, err := wire.CutSlotRow(rows)
		if rows = rest; err == nil && m.wants(row.Slot) {
			err = m.writer.addSent(&row)
		}
		if err != nil {
			return err
		}
	}
	return m.writer.flush()
}
