package engine

import (
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/rondokv/rondo/engine/internal/layout"
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/engine/testseed"
)

// stuckFS does not remove logs until it may.
type stuckFS struct {
	vfs.FS
	tried chan string
	may   chan struct{}
}

func (f *stuckFS) Remove(name string) error {
	if filepath.Ext(name) == ".log" {
		select {
		case f.tried <- name:
		default:
		}
		<-f.may
	}
	return f.FS.Remove(name)
}

// TestSlowRemovalOfLogs: writes go on while the disk takes its time to remove an old log.
func TestSlowRemovalOfLogs(t *testing.T) {
	t.Parallel()
	fs := &stuckFS{FS: vfs.Default, tried: make(chan string, 1), may: make(chan struct{})}
	dir := t.TempDir()
	s := mustOpen(t, dir, small(Options{FS: fs, SyncInterval: 20 * time.Millisecond})) // a tick begins the removal
	write := func() { mustApply(t, s, object.Write{Key: []byte("x"), Row: make([]byte, 500<<10)}) }
	written := make(chan struct{})
	go func() {
		defer close(written)
		var removed string
		for removed == "" {
			write()
			select {
			case removed = <-fs.tried:
			default:
			}
		}
		for range testseed.Size(40, 20) { // several logs more
			write()
		}
	}()
	select {
	case <-written:
	case <-time.After(time.Minute):
		t.Error("writes wait for the removal of a log")
	}
	close(fs.may)
	<-written
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	logs, err := layout.ListLogs(fs, s.rowsPath())
	if needed := s.fs.Kept().Numbers(); err != nil || slices.ContainsFunc(logs, func(l layout.LogFile) bool { return !slices.Contains(needed, l.Num) }) {
		t.Errorf("the logs %v are left (%v), but only %v are needed", logs, err, needed)
	}
}
