package engine

import (
	"testing"
	"time"

	"github.com/rondokv/rondo/engine/enginetest"
	"github.com/rondokv/rondo/engine/internal/compaction"
	"github.com/rondokv/rondo/engine/object"
)

func TestWritesInOrderLeaveFewSublevels(t *testing.T) {
	s := mustOpen(t, t.TempDir(), Options{DiskReserve: -1})
	defer func() { noError(t, s.Close()) }()
	for slot := range compaction.StaircaseSteps + 2 {
		mustApply(t, s, object.Write{Key: dataKey(slot, 0), Row: enginetest.Row("v")}, object.Write{Key: dataKey(slot+1, 0), Row: enginetest.Row("v")})
		noError(t, s.flush(1))
	}
	for end := time.Now().Add(time.Minute); s.db.Metrics().Levels[0].Sublevels >= compaction.StaircaseSteps; <-time.After(10 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatalf("level 0 keeps %d sublevels", s.db.Metrics().Levels[0].Sublevels)
		}
	}
}
