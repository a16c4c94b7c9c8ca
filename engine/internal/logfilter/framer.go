package logfilter

import (
	"encoding/binary"

	"github.com/rondokv/rondo/engine/internal/blocksum"
)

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
