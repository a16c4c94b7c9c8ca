package engine

import (
	"path/filepath"
	"testing"
	"time"

	"github.com/rondokv/rondo/engine/enginetest"
	"github.com/rondokv/rondo/engine/object"
)

func TestFlushedLogsAreRemoved(t *testing.T) {
	dir := t.TempDir()
	s := mustOpen(t, dir, Options{DiskReserve: -1, SyncInterval: 10 * time.Millisecond})
	defer func() { noError(t, s.Close()) }()
	for n := range 3 {
		mustApply(t, s, object.Write{Key: dataKey(1, n), Row: enginetest.Row("v")})
		noError(t, s.Flush())
	}
	for end := time.Now().Add(time.Minute); ; <-time.After(10 * time.Millisecond) {
		logs, err := filepath.Glob(filepath.Join(dir, "*", "*.log"))
		noError(t, err)
		if len(logs) == 1 {
			return
		}
		if time.Now().After(end) {
			t.Fatalf("the logs are %v, want one", logs)
		}
	}
}
