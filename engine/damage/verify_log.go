package damage

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/rondokv/rondo/engine/blocksum"
)

// End says how the records of a file end.
type End uint8

// The ways in which a file can end.
const (
	// EndClean: at an end mark, or at the file's end between two records.
	EndClean End = iota
	// EndShort: within a record, with nothing behind but zeros: a write that was cut off.
	EndShort
	// EndForeign: bytes of another log follow, as in a reused file.
	EndForeign
	// EndBad: bytes of this log follow, but not as they were written.
	EndBad
)

func (e End) String() string {
	return [...]string{"clean", "cut off", "bytes of another log", "bad checksum or header"}[e]
}

// Log is what ScanLog found.
type Log struct {
	End  End
	At   int64 // end of the last whole record
	Upto int64 // end of the damaged chunk by its own header, at most Size
	Size int64
}

// Pebble's log format, in blocks of 32 KiB that no chunk crosses:
//
//	crc u32 | length u16 | type u8 | payload                                   types 1-4, manifests
//	crc u32 | length u16 | type u8 | log number u32 | payload                  types 5-8, and the end mark
//	crc u32 | length u16 | type u8 | log number u32 | synced u64 | payload     types 9-12, logs
//
// little endian; the crc (crc32c, masked) covers type to payload; within each four: full, first, middle, last.
const (
	scanBlock     = 32 << 10
	headerPlain   = 7
	headerLog     = 11
	headerSync    = 19
	typeFull      = 1
	typeFirst     = 2
	typeMiddle    = 3
	typeLastPlain = 4
	typeLastLog   = 8
	typeLastSync  = 12
)

func scanLog(f vfs.File, num uint64) (Log, error) {
	info, err := f.Stat()
	if err != nil {
		return Log{}, err
	}
	sc := scanner{num: uint32(num), r: bufio.NewReaderSize(io.NewSectionReader(f, 0, info.Size()), scanBlock)}
	sc.Size = info.Size()
	for {
		n, err := io.ReadFull(sc.r, sc.buf[:])
		if errors.Is(err, ErrUnreadable) {
			return Log{}, err
		}
		if sc.block(sc.buf[:n]) {
			return sc.Log, sc.err
		}
		sc.base += int64(n)
		if n < scanBlock {
			if sc.open {
				sc.End, sc.Upto = EndShort, sc.Size
			}
			return sc.Log, nil
		}
	}
}

type scanner struct {
	Log
	num  uint32
	r    *bufio.Reader
	buf  [scanBlock]byte
	base int64 // of the block
	open bool  // within a record
	err  error // of a read behind the block
}

// block walks the chunks of one block; true ends the scan.
func (s *scanner) block(b []byte) bool {
	for at := 0; ; {
		rest := b[at:]
		if len(rest) == 0 || len(b) == scanBlock && len(rest) < headerSync && allZero(rest) {
			return false
		}
		n, end, done := s.chunk(rest, len(b) == scanBlock)
		if done {
			if end != EndClean || s.open {
				s.End, s.Upto = end, min(s.Size, s.base+int64(at+max(n, 0)))
			}
			return true
		}
		at += n
		if !s.open {
			s.At = s.base + int64(at)
		}
	}
}

// chunk checks the chunk at the beginning of rest. It returns its length, or done and the reason.
func (s *scanner) chunk(rest []byte, whole bool) (n int, end End, done bool) {
	if len(rest) < headerPlain {
		if whole { // a rest of a block that is too short for a header must be zeros
			return len(rest), EndBad, true
		}
		return len(rest), EndShort, true
	}
	length, typ := int(binary.LittleEndian.Uint16(rest[4:])), rest[6]
	header := headerSync
	switch {
	case typ == 0 || typ > typeLastSync || s.num == 0 && typ > typeLastPlain || s.num != 0 && typ <= typeLastPlain:
		if allZero(rest) && s.zerosFollow() {
			return len(rest), EndShort, true
		}
		return len(rest), EndBad, true
	case typ <= typeLastPlain:
		header = headerPlain
	case typ <= typeLastLog:
		header = headerLog
	}
	if len(rest) < header {
		return len(rest), EndShort, true
	}
	if s.num != 0 {
		if got := binary.LittleEndian.Uint32(rest[7:]); got != s.num {
			if got == s.num+1 && length == 0 && !s.open {
				return header, EndClean, true
			}
			return header, EndForeign, true
		}
	}
	n = header + length
	if n > len(rest) {
		if whole {
			return len(rest), EndBad, true
		}
		return len(rest), EndShort, true
	}
	if blocksum.OfChunk(rest[6:n]) != binary.LittleEndian.Uint32(rest) {
		return n, EndBad, true
	}
	pos := (typ-1)%4 + 1
	if (pos == typeFull || pos == typeFirst) == s.open {
		return n, EndBad, true
	}
	s.open = pos == typeFirst || pos == typeMiddle
	return n, EndClean, false
}

// zerosFollow reports whether the rest of the file is zeros.
func (s *scanner) zerosFollow() bool {
	var b [4096]byte
	for {
		n, err := s.r.Read(b[:])
		if !allZero(b[:n]) {
			return false
		}
		if errors.Is(err, ErrUnreadable) {
			s.err = err
		}
		if err != nil {
			return true
		}
	}
}

func allZero(b []byte) bool {
	for _, c := range b {
		if c != 0 {
			return false
		}
	}
	return true
}

// ScanLog reads a log (num is its number) or a manifest (num is 0) up to its last whole record.
func ScanLog(fs vfs.FS, name string, num uint64) (Log, error) {
	f, err := OpenUncached(fs, name)
	if err != nil {
		return Log{}, fmt.Errorf("engine: open %s: %w", name, err)
	}
	sc, err := scanLog(f, num)
	if err = errors.Join(err, f.Close()); err != nil {
		return Log{}, fmt.Errorf("engine: read %s: %w", name, err)
	}
	return sc, nil
}
