package logfs

import (
	"errors"
	"runtime"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// failOnce is a file whose first sync fails, as the kernel tells of it: once.
type failOnce struct {
	vfs.File
	syncs   atomic.Int32
	entered chan struct{}
	release chan struct{}
}

func (f *failOnce) SyncData() error {
	if f.syncs.Add(1) > 1 {
		return nil
	}
	close(f.entered)
	<-f.release
	return syscall.EIO
}

// TestSyncsOfOneLog: of two that sync one log at a time, both hear that it failed.
func TestSyncsOfOneLog(t *testing.T) {
	fs := New(Options{Base: vfs.NewMem(), Latch: NewLatch(func(error) {})})
	f := &failOnce{entered: make(chan struct{}), release: make(chan struct{})}
	w := &walFile{File: f, fs: fs, name: "log", named: true}
	w.written.Store(1)
	errs := make(chan error, 2)
	sync := func() { errs <- w.syncNow() }
	go sync()
	<-f.entered
	go sync()
	for range 10_000 { // time for the second one to succeed beside the first
		runtime.Gosched()
	}
	close(f.release)
	for range 2 {
		if err := <-errs; !errors.Is(err, syscall.EIO) {
			t.Errorf("a sync returned %v", err)
		}
	}
}
