package engine

import (
	"bufio"
	"errors"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/rondokv/rondo/engine/pace"
)

// tableWriteBytes is how much of a table the kernel gets at once. Pebble would hand it each block by itself, which costs twice as much.
const tableWriteBytes = 256 << 10

// bufferedTable is a table that is being written.
type bufferedTable struct {
	vfs.File
	buffer *bufio.Writer
	worker pace.Worker
}

func newBufferedTable(f vfs.File, worker pace.Worker) *bufferedTable {
	return &bufferedTable{f, bufio.NewWriterSize(f, tableWriteBytes), worker}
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

func (t *bufferedTable) Close() error { return errors.Join(t.buffer.Flush(), t.File.Close()) }
