package engine

import (
	"testing"
	"time"

	"github.com/rondokv/rondo/engine/enginetest"
	"github.com/rondokv/rondo/engine/object"
)

func TestTablesEndWithTheirStripe(t *testing.T) {
	s := mustOpen(t, t.TempDir(), Options{DiskReserve: -1})
	defer func() { noError(t, s.Close()) }()
	for n := range dataStripes {
		mustApply(t, s, object.Write{Key: dataKey(n*stripeSlots, n), Row: enginetest.Row("v")})
	}
	noError(t, s.Flush())
	tables, err := s.tables.list()
	noError(t, err)
	if len(tables) < dataStripes {
		t.Errorf("%d stripes share %d tables", dataStripes, len(tables))
	}
}

func TestCompactionLeavesSpaceForLogs(t *testing.T) {
	s := mustOpen(t, t.TempDir(), Options{DiskReserve: 8 << 20, SyncInterval: time.Hour})
	defer func() { noError(t, s.Close()) }()
	for _, value := range []string{"old", "new"} {
		mustApply(t, s, object.Write{Key: dataKey(1, 1), Row: enginetest.Row(value)})
		noError(t, s.Flush())
	}
	s.disk.free.Store(1 << 20)
	if err := s.db.Compact(t.Context(), []byte{0}, []byte{0xff}, false); err == nil {
		t.Error("a compaction has used the last eighth of the reserve")
	}
	s.disk.check()
	noError(t, s.db.Compact(t.Context(), []byte{0}, []byte{0xff}, false))
	noError(t, s.Writable())
}
