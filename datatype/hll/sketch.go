package hll

import (
	"bytes"
	"encoding/binary"
	"errors"
)

const (
	indexBits = 14
	registers = 1 << indexBits
	rankBits  = 64 - indexBits

	magic     = "HYLL"
	headerLen = 16
	countAt   = 8
	staleAt   = headerLen - 1
	staleBit  = 0x80

	encodingDense  = 0
	encodingSparse = 1

	// DenseLen is the length of a dense value in bytes. This package writes no longer value.
	DenseLen = headerLen + registers*6/8
	// maxSparseLen is Redis's default of hll-sparse-max-bytes.
	maxSparseLen = 3000

	maxSparseRank = 32
	maxRankRun    = 4
	maxShortRun   = 64
)

// ErrDamaged says that the runs of a sparse value do not cover the registers exactly.
var ErrDamaged = errors.New("hll: the value is damaged")

// Value is a string with the header of a HyperLogLog. It shares the string's bytes, and never changes them.
type Value struct{ b []byte }

// Parse checks the header of a string, and the length of a dense value. Only Sketch.Merge finds damage in a sparse value.
func Parse(b []byte) (Value, bool) {
	if len(b) < headerLen || string(b[:len(magic)]) != magic {
		return Value{}, false
	}
	v := Value{b}
	return v, b[len(magic)] == encodingSparse || v.Dense() && len(b) == DenseLen
}

// Bytes returns the string, which the caller must not change.
func (v Value) Bytes() []byte { return v.b }

// Dense reports whether the value has the dense encoding.
func (v Value) Dense() bool { return v.b[len(magic)] == encodingDense }

// Cached returns the count in the header; false if it is stale.
func (v Value) Cached() (int64, bool) {
	return int64(binary.LittleEndian.Uint64(v.b[countAt:])), v.b[staleAt]&staleBit == 0
}

// AddDense returns a copy of the value with the elements added, or nil if they change no register. It reads only the registers of the
// elements. REQUIRES: v.Dense().
func (v Value) AddDense(elements [][]byte) (changed []byte) {
	b := v.b
	for _, e := range elements {
		index, rank := place(e)
		group, shift := headerLen+index/4*3, index%4*6
		four := readGroup(b[group:])
		if uint8(four>>shift&63) >= rank {
			continue
		}
		if changed == nil {
			changed = bytes.Clone(b)
			writeHeader(changed, encodingDense)
			b = changed
		}
		writeGroup(b[group:], four&^(63<<shift)|uint32(rank)<<shift)
	}
	return changed
}

// readGroup returns four dense registers, which fill three bytes.
func readGroup(b []byte) uint32 { return uint32(b[2])<<16 | uint32(b[1])<<8 | uint32(b[0]) }

func writeGroup(b []byte, four uint32) { b[2], b[1], b[0] = byte(four>>16), byte(four>>8), byte(four) }

// writeHeader writes a header whose count is stale.
func writeHeader(b []byte, encoding byte) {
	clear(b[:headerLen])
	copy(b, magic)
	b[len(magic)], b[staleAt] = encoding, staleBit
}

// Sketch is a decoded HyperLogLog. The zero Sketch is empty.
type Sketch struct {
	ranks [registers]uint8
	dense bool // a dense value was merged; as in Redis, the result then stays dense
}

// Add adds an element, and reports whether a register has changed.
func (s *Sketch) Add(element []byte) bool {
	index, rank := place(element)
	if s.ranks[index] >= rank {
		return false
	}
	s.ranks[index] = rank
	return true
}

// Merge adds the elements of v. After ErrDamaged the sketch may have a part of them.
func (s *Sketch) Merge(v Value) error {
	body := v.b[headerLen:]
	if !v.Dense() {
		return s.mergeSparse(body)
	}
	s.dense = true
	for i := range registers / 8 {
		six, ranks := body[6*i:6*i+6], s.ranks[8*i:8*i+8]
		packed := uint64(binary.LittleEndian.Uint32(six)) | uint64(binary.LittleEndian.Uint16(six[4:]))<<32
		binary.LittleEndian.PutUint64(ranks, maxOfBytes(binary.LittleEndian.Uint64(ranks), spreadRanks(packed)))
	}
	return nil
}

// spreadRanks gives each of eight ranks of 6 bits a byte of its own.
func spreadRanks(x uint64) uint64 {
	x = x&0xffffff | x>>24<<32
	x = x&0x00000fff_00000fff | x&0x00fff000_00fff000<<4
	return x&0x003f003f_003f003f | x&0x0fc00fc0_0fc00fc0<<2
}

// maxOfBytes returns the greater of each pair of bytes. REQUIRES: no byte is above 127.
func maxOfBytes(a, b uint64) uint64 {
	const highBits = 0x80808080_80808080
	keeps := ((a | highBits) - b) & highBits // of the bytes in which a is not less than b
	keeps -= keeps >> 7
	return a&keeps | b&^keeps
}

// mergeSparse ends at the first run beyond the last register, so a long damaged value costs no more than a sound value.
func (s *Sketch) mergeSparse(runs []byte) error {
	at := 0
	for i := 0; i < len(runs); i++ {
		n, rank := int(runs[i]&63)+1, uint8(0)
		switch op := runs[i]; {
		case op&0x80 != 0:
			n, rank = int(op&3)+1, op>>2&31+1
		case op&0x40 != 0:
			if i++; i == len(runs) {
				return ErrDamaged
			}
			n = int(op&63)<<8 + int(runs[i]) + 1
		}
		if at+n > registers {
			return ErrDamaged
		}
		for j := at; rank > 0 && j < at+n; j++ {
			s.ranks[j] = max(s.ranks[j], rank)
		}
		at += n
	}
	if at != registers {
		return ErrDamaged
	}
	return nil
}

// Bytes encodes the sketch, with a stale count. The result is sparse if it fits and no dense value was merged.
func (s *Sketch) Bytes() []byte {
	if !s.dense {
		var buf [maxSparseLen + 2]byte
		if b, ok := s.appendSparse(buf[:headerLen]); ok {
			writeHeader(b, encodingSparse)
			return bytes.Clone(b)
		}
	}
	b := make([]byte, DenseLen)
	writeHeader(b, encodingDense)
	for i := range registers / 4 {
		r := s.ranks[4*i : 4*i+4]
		writeGroup(b[headerLen+3*i:], uint32(r[0])|uint32(r[1])<<6|uint32(r[2])<<12|uint32(r[3])<<18)
	}
	return b
}

// appendSparse appends the runs; false if a rank or the length is too great for a sparse value.
func (s *Sketch) appendSparse(b []byte) ([]byte, bool) {
	for at := 0; at < registers && len(b) <= maxSparseLen; {
		rank, n := s.ranks[at], s.runAt(at)
		switch {
		case rank > maxSparseRank:
			return nil, false
		case rank > 0:
			b = append(b, 0x80|(rank-1)<<2|byte(n-1))
		case n > maxShortRun:
			b = append(b, 0x40|byte((n-1)>>8), byte(n-1))
		default:
			b = append(b, byte(n-1))
		}
		at += n
	}
	return b, len(b) <= maxSparseLen
}

// runAt returns how many equal registers begin at an index. It counts all zeros, and other ranks as far as one run can hold them.
func (s *Sketch) runAt(at int) int {
	rank, end := s.ranks[at], at+1
	for rank == 0 && end+8 <= registers && binary.LittleEndian.Uint64(s.ranks[end:]) == 0 {
		end += 8
	}
	for end < registers && s.ranks[end] == rank && (rank == 0 || end-at < maxRankRun) {
		end++
	}
	return end - at
}
