package logfs

import (
	"bufio"
	"errors"
	"sync"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/rondokv/rondo/engine/pace"
)

// tableWriteBytes is how much of a table the kernel gets at once. Pebble would hand it each block by itself, which costs twice as much.
const tableWriteBytes = 256 << 10

// bufferedTable is a table that is being written.
type bufferedTable struct {
	vfs.File
	buffer *bufio.Writer // nil after Close
	spare  *sync.Pool    // of buffers
	worker pace.Worker
}

func newBufferedTable(f vfs.File, worker pace.Worker, spare *sync.Pool) *bufferedTable {
	buffer, ok := spare.Get().(*bufio.Writer)
	if !ok {
		buffer = bufio.NewWriterSize(nil, tableWriteBytes)
	}
	buffer.Reset(f)
	return &bufferedTable{f, buffer, spare, worker}
}

// Write paces the flush or compaction, which waits for each block to be written.
func (t *bufferedTable) Write(p []byte) (int, error) {
	t.worker.Yield()
	return t.buffer.Write(p)
}

func (t *bufferedTable) Sync() error {
	if err := t.buffer.Flush(); err != nil {
		return err
	}
	return t.File.Sync()
}

func (t *bufferedTable) SyncData() error {
	if err := t.buffer.Flush(); err != nil {
		return err
	}
	return t.File.SyncData()
}

// SyncTo never reports that the whole file is synced: its end is in the buffer.
func (t *bufferedTable) SyncTo(n int64) (bool, error) {
	_, err := t.File.SyncTo(n)
	return false, err
}

func (t *bufferedTable) Close() error {
	var err error
	if t.buffer != nil {
		err = t.buffer.Flush()
		t.spare.Put(t.buffer)
		t.buffer = nil
	}
	return errors.Join(err, t.File.Close())
}
