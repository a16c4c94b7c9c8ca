package logfilter

import (
	"encoding/binary"
	"errors"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/batchrepr"
)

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
