package merge

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/rondokv/rondo/backup/archive"
	"github.com/rondokv/rondo/cluster/outbox"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

func recordOf(at object.HLC, parts uint16, slot object.Slot, sent ...wire.Row) outbox.Record {
	return outbox.Record{ID: outbox.ID{HLC: at, Node: 1}, Payload: wire.AppendSlotRows(outbox.BeginRows(at, parts), slot, sent)}
}

// sent returns the rows of a write as replicas get them, and stores nothing.
func (r replica) sent(slot object.Slot, name string, at object.HLC, m *object.Mutation) []wire.Row {
	_, k := r.load(slot, name)
	for i := range m.Changes {
		k.Apply(&m.Changes[i], object.Stamp{HLC: at, Node: r.id, Inc: 1})
	}
	ref, elements := object.KeyRef{Name: []byte(name)}, slices.DeleteFunc(k.Elements, func(e object.ElementState) bool { return !e.Dirty() || e.Row.IsZero() })
	sent := []wire.Row{{Ref: ref, Bytes: k.Row.AppendWireRow(nil)}}
	if len(k.Row.Value.Bytes) > 0 && k.Row.Value.Stamp.HLC != at {
		sent[0].Bytes = k.Row.AppendWithoutString(nil)
	}
	if k.Fill != nil {
		elements = append(elements, k.Fill.Sent()...)
	}
	for _, e := range elements {
		sent = append(sent, wire.Row{Ref: ref, Sub: e.Sub, Bytes: e.Row.AppendWireRow(nil)})
	}
	return sent
}

func replayOf(t *testing.T, p archive.Period, records []outbox.Record) Replay {
	r, pages := Replay{Period: p, PartitionSlots: partitionSlots}, slices.Collect(slices.Chunk(records, 20))
	for i := range pages {
		r.Segments = append(r.Segments, archive.Segment{Node: object.NodeID(i), Number: 1})
	}
	r.Read = func(_ context.Context, segments []archive.Segment, use func(archive.Segment, []byte) error) error {
		for _, s := range segments {
			content, _, err := archive.Encode(pages[s.Node])
			must(t, err)
			must(t, use(s, content))
		}
		return nil
	}
	return r
}

// The records overlap the backup, and come twice and in any order.
func TestReplayEqualsTheOriginal(t *testing.T) {
	t.Parallel()
	const keys, writes = 32, 160
	original, random := open(t, t.TempDir()), rand.New(rand.NewPCG(5, 6))
	slotOf := func(key int) object.Slot { return object.Slot(key * 122) }
	var members []Member
	var records []outbox.Record
	at := object.HLC(0)
	write := func(key int, m *object.Mutation) {
		at++
		records = append(records, recordOf(at, 0, slotOf(key), original.sent(slotOf(key), fmt.Sprint(key), at, m)...))
		original.write(slotOf(key), fmt.Sprint(key), at, m)
	}
	for i := range writes {
		if i == writes/2 {
			members = backUp(original)
		}
		key := random.IntN(keys)
		write(key, drawChange(random, key))
	}
	flush := (&object.DatabaseRow{Tombstone: object.Stamp{HLC: writes * 3 / 4, Node: 1, Inc: 1}}).AppendRow(nil)
	original.put(object.AppendDatabaseKey(nil, partitionSlots, 0), flush)
	records = append(records, recordOf(at, 0, partitionSlots+500, wire.Row{Database: true, Bytes: flush}))

	var bulk object.BulkBuilder
	for i := range 5 * object.PieceElements {
		bulk.Add(fmt.Appendf([]byte{object.SubHashField}, "%06d", i), []byte("v"), 0)
	}
	var fill, long, renewal, deletion object.Mutation
	fill.MayFill = func() bool { return true }
	fill.Fill(0, bulk.Bulk())
	long.Set(0, make([]byte, 1<<20), 0)
	renewal.Expire(0, 1<<41)
	deletion.Delete(0)
	write(3, &fill)
	write(3, drawChange(random, 3))
	write(0, &long)
	write(0, &renewal)

	end := object.Era(1).At(1000)
	records = append(records, recordOf(end, 2, 0, original.sent(0, "0", end, &deletion)...), recordOf(end+1, 0, 0, original.sent(0, "0", end+1, &deletion)...))
	records = slices.Repeat(records, 2)
	random.Shuffle(len(records), func(i, j int) { records[i], records[j] = records[j], records[i] })
	dir, err := run(t, Job{Members: members, Replay: replayOf(t, archive.Period{From: writes / 4, To: end}, records), Wants: func(p ring.Partition) bool { return p != 3 }})
	must(t, err)
	merged := open(t, dir)
	for key := range keys {
		_, want := original.load(slotOf(key), fmt.Sprint(key))
		if slotOf(key)/partitionSlots == 3 {
			want = new(object.KeyState)
		}
		if _, got := merged.load(slotOf(key), fmt.Sprint(key)); describe(got) != describe(want) {
			t.Errorf("key %d is %.80q; want %.80q", key, describe(got), describe(want))
		}
	}
	if merged.Ceiling() <= end {
		t.Errorf("the ceiling is %d", merged.Ceiling())
	}
}
