package archive

import (
	"testing"

	"github.com/rondokv/rondo/cluster/outbox"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// A transaction may read writes that are later than its stamps, so only its cut places it in time.
func TestEntriesOfATransactionShareItsCut(t *testing.T) {
	const first, cut, parts = 10, 20, 3
	records := map[outbox.ID]outbox.Rows{}
	for i := range parts {
		stamp := object.Stamp{HLC: first, Node: 1}.Tick(i)
		w := outbox.RowsWrite(&wire.Write{Stamp: stamp, Last: first + parts, Commit: new(wire.Commit), Record: &wire.Record{Stamp: stamp, Owner: 2, Parts: parts, Cut: cut}})
		rows, err := outbox.ParseRows(w.Row[1:])
		if err != nil {
			t.Fatal(err)
		}
		_, _, id := outbox.ParseKey(w.Key)
		records[id] = rows
	}
	for end := object.HLC(first); end <= cut; end++ {
		s := Selection{Period: Period{To: end}}
		for id, rows := range records {
			s.Count(id, rows)
		}
		for id, rows := range records {
			if got := s.Takes(id, rows); got != (end == cut) {
				t.Errorf("a restore up to %d takes the entry %d: %t", end, id.HLC, got)
			}
		}
	}
}
