package writebuffer

import (
	"encoding/binary"
	"errors"
	"sync"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/batchrepr"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/rondokv/rondo/engine/blocksum"
	"github.com/rondokv/rondo/engine/logfs"
)

// A LogFilter keeps marked batches out of Pebble's log. Pebble can switch its log off only for a whole store.
//
// It is a file system below Pebble. It takes the records that Pebble writes to a log, drops the marked ones, and frames the
// other records again. The result is an ordinary log with gaps in its sequence numbers, as an ingestion leaves them. So recovery,
// checkpoints and older releases read it as they read any log.
//
// A log consists of blocks of 32 KiB. A record is cut into chunks, which never cross a block:
//
//	crc u32 | length u16 | type u8 | log number u32 | synced u64 | payload       little-endian
//
// Package damage has the other forms of a chunk. See "The write buffer" in docs/design/storage.md.

// writeBytes is how much of a log is held back until Pebble asks for a sync.
const writeBytes = 128 << 10

// MarkUnlogged keeps a batch out of the log. Its rows are durable only after a flush. REQUIRES: the batch is empty.
func MarkUnlogged(b *pebble.Batch) error { return b.LogData([]byte{markByte}, nil) }

// LogFilter filters the logs that Pebble creates.
type LogFilter struct {
	vfs.FS
	logs    sync.Map  // name -> *file, until Pebble removes the log
	buffers sync.Pool // of *[]byte
}

// NewLogFilter returns a file system on top of base.
func NewLogFilter(base vfs.FS) *LogFilter { return &LogFilter{FS: base} }

// Create implements vfs.FS.
func (fs *LogFilter) Create(name string, c vfs.DiskWriteCategory) (vfs.File, error) {
	base, err := fs.FS.Create(name, c)
	if err != nil || c != logfs.LogCategory {
		return base, err
	}
	f := &file{File: base, buffers: &fs.buffers}
	if buffer, ok := fs.buffers.Get().(*[]byte); ok {
		f.filter.out.buffer = *buffer
	}
	fs.logs.Store(name, f)
	return f, nil
}

// ReuseForWrite implements vfs.FS. It reuses no file.
func (fs *LogFilter) ReuseForWrite(oldname, newname string, c vfs.DiskWriteCategory) (vfs.File, error) {
	_ = fs.Remove(oldname) // the next start removes a leftover
	return fs.Create(newname, c)
}

// Remove implements vfs.FS.
func (fs *LogFilter) Remove(name string) error {
	fs.logs.Delete(name)
	return fs.FS.Remove(name)
}

// Unwrap implements vfs.FS.
func (fs *LogFilter) Unwrap() vfs.FS { return fs.FS }

// Dropped returns by how many bytes Pebble overestimates the logs that it has not removed.
func (fs *LogFilter) Dropped() (bytes int64) {
	for _, f := range fs.logs.Range {
		bytes += f.(*file).dropped.Load()
	}
	return bytes
}

// file is a log. Pebble calls it from one goroutine at a time.
type file struct {
	vfs.File
	filter  filter
	buffers *sync.Pool
	dropped atomic.Int64
}

func (f *file) Write(p []byte) (int, error) {
	f.dropped.Add(int64(len(p)))
	err := f.filter.take(p)
	if err == nil && len(f.filter.out.ready()) >= writeBytes {
		err = f.flush()
	}
	return len(p), err
}

func (f *file) flush() error {
	ready := f.filter.out.ready()
	if len(ready) == 0 {
		return nil
	}
	f.dropped.Add(-int64(len(ready)))
	_, err := f.File.Write(ready)
	f.filter.out.written()
	return err
}

func (f *file) Sync() error { return f.SyncData() }

func (f *file) SyncData() error {
	err := f.flush()
	if err == nil {
		err = f.File.SyncData()
	}
	if err == nil {
		f.filter.out.noteSync()
	}
	return err
}

// SyncTo does nothing, because Pebble's offsets are not those of the file.
func (f *file) SyncTo(int64) (full bool, _ error) { return false, nil }

func (f *file) Close() error {
	err := f.flush()
	f.buffers.Put(new(f.filter.out.buffer[:0]))
	f.filter = filter{}
	return errors.Join(err, f.File.Close())
}

const (
	// markByte is the content of a marked batch's first entry. No other entry of a store has a single byte.
	markByte = 0xff
	// markEnd is where that entry ends in a record: it has a kind, a length and its content.
	markEnd = batchrepr.HeaderLen + 3
)

var errChunk = errors.New("logfilter: Pebble has written an unknown form of log")

// filter reads Pebble's chunks, and gives the unmarked records to a framer.
type filter struct {
	out   framer
	start []byte // of the current record, until it shows whether the record is marked
	fate  fate
}

type fate uint8

const (
	undecided fate = iota
	kept
	dropped
)

// take consumes one write of Pebble. That is whole chunks, and perhaps the zeros at the end of a block.
func (f *filter) take(p []byte) error {
	for len(p) >= shortHeaderLen && p[typeAt] != 0 {
		header, part := headerLen, chunkPart(p[typeAt]-firstType)
		if p[typeAt] < firstType {
			header, part = shortHeaderLen, chunkPart(p[typeAt]-firstShortType)
		}
		end := header + int(binary.LittleEndian.Uint16(p[lengthAt:]))
		switch {
		case part > lastPart || end > len(p):
			return errChunk
		case part == wholeRecord && end == shortHeaderLen:
			f.out.addEndMark(p[:end])
		default:
			f.out.log = binary.LittleEndian.Uint32(p[logAt:])
			f.add(p[header:end], part == wholeRecord || part == lastPart)
		}
		p = p[end:]
	}
	for _, b := range p {
		if b != 0 {
			return errChunk
		}
	}
	return nil
}

// add consumes the payload of a chunk.
func (f *filter) add(payload []byte, endsRecord bool) {
	if f.fate == undecided {
		n := min(len(payload), markEnd-len(f.start))
		f.start, payload = append(f.start, payload[:n]...), payload[n:]
		switch {
		case isMarked(f.start):
			f.fate = dropped
		case len(f.start) == markEnd || endsRecord:
			f.fate = kept
			f.out.begin()
			f.out.add(f.start)
		}
	}
	if f.fate == kept {
		f.out.add(payload)
		if endsRecord {
			f.out.end()
		}
	}
	if endsRecord {
		f.start, f.fate = f.start[:0], undecided
	}
}

func isMarked(start []byte) bool {
	return len(start) == markEnd && [3]byte(start[batchrepr.HeaderLen:]) == [3]byte{byte(pebble.InternalKeyKindLogData), 1, markByte}
}

// The layout of a chunk. A short header lacks the synced offset.
const (
	blockLen                          = 32 << 10
	lengthAt, typeAt, logAt, syncedAt = 4, 6, 7, 11
	headerLen, shortHeaderLen         = 19, 11
	firstType, firstShortType         = 9, 5
)

// chunkPart is a chunk's type, less the first type of its form.
type chunkPart uint8

const (
	wholeRecord chunkPart = iota
	firstPart
	middlePart
	lastPart
)

// framer cuts records into chunks.
type framer struct {
	log       uint32
	buffer    []byte // complete chunks, and then the open chunk
	complete  int    // bytes of buffer
	offset    int64  // of buffer in the file
	continues bool   // the open chunk is not the first of its record
	synced    int64  // bytes of the file
}

// begin begins a record.
func (f *framer) begin() {
	f.continues = false
	f.openChunk()
}

// add appends bytes to the record.
func (f *framer) add(p []byte) {
	for room := f.room(); len(p) > room; room = f.room() {
		f.buffer, p = append(f.buffer, p[:room]...), p[room:]
		f.closeChunk(firstPart, middlePart)
		f.openChunk()
	}
	f.buffer = append(f.buffer, p...)
}

// end ends the record.
func (f *framer) end() { f.closeChunk(wholeRecord, lastPart) }

// addEndMark appends the mark with which Pebble closes a log.
func (f *framer) addEndMark(mark []byte) {
	f.buffer = append(f.buffer, mark...)
	f.complete = len(f.buffer)
}

// room returns how many bytes are left in the block of the open chunk.
func (f *framer) room() int { return int(-(f.offset + int64(len(f.buffer))) & (blockLen - 1)) }

func (f *framer) openChunk() { f.buffer = append(f.buffer, make([]byte, headerLen)...) }

// closeChunk fills in the header. It pads a block that has no room for another header.
func (f *framer) closeChunk(ifFirst, ifLater chunkPart) {
	chunk, part := f.buffer[f.complete:], ifFirst
	if f.continues {
		part = ifLater
	}
	binary.LittleEndian.PutUint16(chunk[lengthAt:], uint16(len(chunk)-headerLen))
	chunk[typeAt] = firstType + byte(part)
	binary.LittleEndian.PutUint32(chunk[logAt:], f.log)
	binary.LittleEndian.PutUint64(chunk[syncedAt:], uint64(f.synced))
	binary.LittleEndian.PutUint32(chunk, blocksum.OfChunk(chunk[typeAt:]))
	if room := f.room(); room < headerLen {
		f.buffer = append(f.buffer, make([]byte, room)...)
	}
	f.complete, f.continues = len(f.buffer), true
}

// ready returns the bytes that may be written to the file.
func (f *framer) ready() []byte { return f.buffer[:f.complete] }

// written drops the ready bytes.
func (f *framer) written() {
	f.offset += int64(f.complete)
	f.buffer, f.complete = append(f.buffer[:0], f.buffer[f.complete:]...), 0
}

// noteSync says that all written bytes are synced. Later chunks record that, so that Pebble can tell damage from a torn end.
func (f *framer) noteSync() { f.synced = f.offset }
